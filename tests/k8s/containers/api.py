"""This module fakes the Kubernetes API, which a Docker network lacks. It stores the pods' labels.

It uses TLS and a token, as a cluster does, so the worker's real configuration is tested. It allows only
what k8s/rbac.yaml allows.
"""

import json
import shutil
import ssl
import sys
import threading
from http.server import BaseHTTPRequestHandler
from socketserver import ThreadingTCPServer

from tests.k8s.containers import certificates
from tests.k8s.manifests import K8S, find, read
from tests.prerequisites import require_program

TOKEN = "of-the-service-account"
# Where Kubernetes mounts it, and the client looks for it.
MOUNTED_AT = "/var/run/secrets/kubernetes.io/serviceaccount"
_VERBS = {"GET": "get", "PATCH": "patch", "PUT": "update", "DELETE": "delete", "POST": "create"}


class Api(ThreadingTCPServer):  # an HTTPServer looks up its host name, which can take half a minute on macOS
    """A fake API server that listens on ``address`` until :meth:`close` is called.

    Args:
        folder: Where to write the service account's token and CA certificate.
        kind: The kind of certificates, a key of :data:`certificates.KINDS`.

    Attributes:
        labels: The labels of each pod that has changed its labels.
        patches: The (path, media type, body) of each accepted request.
        denied: The requests that were refused.
        allowed: The (resource, verb) pairs that k8s/rbac.yaml allows.
    """

    daemon_threads = True

    def __init__(self, address, folder, kind="complete", address_in_certificate=None):
        require_program("openssl")  # before there is a socket to close
        super().__init__((address, 0), _Handler)
        self.labels = {}
        self.patches = []
        self.denied = []
        (rule,) = find(read(K8S / "rbac.yaml"), "Role")["rules"]
        self.allowed = {(resource, verb) for resource in rule["resources"] for verb in rule["verbs"]}
        self.folder = folder
        self._secure(address_in_certificate or address, kind)
        self._thread = threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True)  # stops soon
        self._thread.start()

    def handle_error(self, request, client_address):
        """Print no traceback if a client refuses the certificate, which some tests expect."""
        if not isinstance(sys.exception(), ssl.SSLError | ConnectionError):
            super().handle_error(request, client_address)

    def _secure(self, address, kind):
        ca, certificate, key = certificates.make(self.folder.parent / "certificates", address, kind)
        shutil.copy(ca, self.folder / "ca.crt")
        (self.folder / "token").write_text(TOKEN)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate, key)
        self.socket = context.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)

    @property
    def environment(self):
        """The variables that Kubernetes sets in every container to locate the API."""
        host, port = self.server_address[:2]
        return {"KUBERNETES_SERVICE_HOST": str(host), "KUBERNETES_SERVICE_PORT": str(port)}

    def with_role_master(self):
        """Return the names of the pods that master-service would select."""
        return {name for name, labels in self.labels.items() if labels.get("role") == "master"}

    def close(self):
        self.shutdown()
        self.server_close()
        self._thread.join(10)


class _Handler(BaseHTTPRequestHandler):
    server: Api

    def do_PATCH(self):
        self._answer("PATCH")

    def do_GET(self):
        self._answer("GET")

    def do_PUT(self):
        self._answer("PUT")

    def do_DELETE(self):
        self._answer("DELETE")

    def _answer(self, method):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        # /api/v1/namespaces/<namespace>/<resource>/<name>
        _, _, _, _, _, resource, name = (self.path + "///").split("/")[:7]
        allowed = (resource, _VERBS[method]) in self.server.allowed
        if not allowed or self.headers.get("Authorization", "").lower() != f"bearer {TOKEN}":
            self.server.denied.append(f"{method} {self.path}")
            self._send(403, {"message": f"{resource} is forbidden: cannot {_VERBS[method]} it"})
            return
        change = json.loads(body)
        changes = change["metadata"]["labels"]
        self.server.patches.append((self.path, self.headers["Content-Type"], change))
        self.server.labels.setdefault(name, {}).update(changes)
        self._send(200)

    def _send(self, status, answer=None):
        body = json.dumps(answer or {}).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, format, *args):  # noqa: A002 (http.server's name)
        del format, args
