"""This module models ZooKeeper's access lists for the schemes ``world``, ``auth`` and ``digest``.

It follows ``PrepRequestProcessor.fixupACL`` and ``ZooKeeperServer.checkACL`` of ZooKeeper 3.8. A *login* is
the text ``user:digest`` that a connection gets for the password that it presents.
"""

from collections.abc import Iterable

from kazoo.exceptions import InvalidACLError, NoAuthError
from kazoo.security import ACL, ANYONE_ID_UNSAFE, OPEN_ACL_UNSAFE, Id, Permissions, make_digest_acl_credential

AccessList = tuple[ACL, ...]
Logins = tuple[str, ...]

OPEN: AccessList = tuple(OPEN_ACL_UNSAFE)
# ZooKeeper knows these schemes too, but they depend on addresses, Kerberos or certificates.
UNSUPPORTED_SCHEMES = frozenset({"ip", "sasl", "x509"})


def login_for(credential: str) -> str:
    """Return the login that a server derives from the credential ``user:password``."""
    user, _, password = credential.partition(":")
    login: str = make_digest_acl_credential(user, password)
    return login


def to_store(requested: Iterable[ACL], logins: Logins) -> AccessList:
    """Return the access list that a server stores for a request. ``auth`` stands for the sender's logins.

    Raises:
        InvalidACLError: The list is empty or malformed, or it has ``auth`` and the sender has no login.
    """
    if requested is OPEN_ACL_UNSAFE:
        return OPEN
    stored: list[ACL] = []
    for entry in dict.fromkeys(requested):
        if entry.id.scheme == "auth" and logins:
            stored += [ACL(entry.perms, Id("digest", login)) for login in logins]
        elif entry.id == ANYONE_ID_UNSAFE or (entry.id.scheme == "digest" and _is_login(entry.id.id)):
            stored.append(entry)
        else:
            raise InvalidACLError
    if not stored:
        raise InvalidACLError
    return tuple(stored)


def _is_login(text: str) -> bool:
    return text.rstrip(":").count(":") == 1


def allows(access: AccessList, permissions: int, logins: Logins) -> bool:
    """Return whether a connection with these logins has at least one of the permissions."""
    return access is OPEN or any(
        entry.perms & permissions and (entry.id == ANYONE_ID_UNSAFE or entry.id.id in logins)
        for entry in access
    )


def require(access: AccessList, permissions: int, logins: Logins) -> None:
    """Raise NoAuthError unless a connection with these logins has at least one of the permissions."""
    if not allows(access, permissions, logins):
        raise NoAuthError


def as_shown(access: AccessList, logins: Logins) -> list[ACL]:
    """Return the answer to ``get_acls``. Only a connection that may change the list sees the digests."""
    if allows(access, Permissions.ADMIN, logins):
        return list(access)
    return [
        ACL(entry.perms, Id("digest", f"{entry.id.id.partition(':')[0]}:x"))
        if entry.id.scheme == "digest"
        else entry
        for entry in access
    ]
