"""This module uses openssl to create a CA and a server certificate like those of real clusters."""

import subprocess

from tests.prerequisites import require_program

# Key usage and key identifier of each kind's CA; a leaf's authority key identifier is its CA's, where there
# is one. RFC 5280 asks for all of them; the CAs of MicroK8s, EKS, old GKE and hand-made clusters lack some.
KINDS = {
    "complete": ("keyUsage=critical,keyCertSign", "hash"),
    "a CA without key usage": ("", "hash"),
    "a leaf without its authority's key identifier": ("keyUsage=critical,keyCertSign", "none"),
}


def make(folder, address, kind="complete"):
    """Return the paths of a new CA certificate, server certificate and server key.

    The server certificate is valid for two days and for the IP address ``address``.
    """
    require_program("openssl")
    folder.mkdir(parents=True, exist_ok=True)
    usage, identifier = KINDS[kind]
    key_identifier = f"subjectKeyIdentifier={identifier}"
    if identifier == "none" and _run("openssl", "version").startswith(b"LibreSSL"):
        key_identifier = ""  # Apple's LibreSSL does not know "none", and adds no identifier by default
    ca, leaf = folder / "ca", folder / "leaf"
    ca.with_suffix(".cnf").write_text(
        f"[req]\ndistinguished_name=name\nprompt=no\n[name]\nCN=kubernetes-ca\n"
        f"[ext]\nbasicConstraints=critical,CA:TRUE\n{usage}\n{key_identifier}\n"
    )
    leaf.with_suffix(".cnf").write_text(f"subjectAltName=IP:{address}\n")
    new = ["openssl", "req", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes"]
    new += ["-pkeyopt", "ec_param_enc:named_curve"]  # Python rejects LibreSSL's default, explicit parameters
    _run(*new, "-x509", "-days", "2", "-config", f"{ca}.cnf", "-extensions", "ext",
         "-keyout", f"{ca}.key", "-out", f"{ca}.crt")  # fmt: skip
    _run(*new, "-subj", "/CN=kubernetes", "-keyout", f"{leaf}.key", "-out", f"{leaf}.csr")
    _run("openssl", "x509", "-req", "-in", f"{leaf}.csr", "-CA", f"{ca}.crt", "-CAkey", f"{ca}.key",
         "-set_serial", "1", "-days", "2", "-extfile", f"{leaf}.cnf", "-out", f"{leaf}.crt")  # fmt: skip
    return ca.with_suffix(".crt"), leaf.with_suffix(".crt"), leaf.with_suffix(".key")


def _run(*command):
    return subprocess.run(command, check=True, capture_output=True, timeout=60).stdout
