"""Choose the keys and user certificates to log in with, from a key file or from ssh-agent."""

from base64 import b64decode
from collections.abc import Sequence
from copy import copy
from io import StringIO
from pathlib import Path

import paramiko
from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa
from paramiko.pkey import PublicBlob

from bot.config.user_files import encoding_of, read_text
from bot.connectors.ssh import agent, messages
from bot.connectors.ssh.certificates import SshCertificate, key_type, plain_key
from bot.connectors.ssh.login import Login
from bot.connectors.ssh.messages import unreachable_error
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.units import SECOND_US
from bot.services.clock import system_time_us


def load_identities(login: Login) -> list[paramiko.PKey]:
    """Return at least one identity, in the order to try. Raise `NodeUnreachableError` if there is none."""
    keys = list(_agent_keys(login)) if login.agent else [_private_key(login)]
    certificate = SshCertificate.parse(_read_public(Path(f"{_key_path(login)}-cert.pub")))
    if certificate and (owner := next((key for key in keys if key.asbytes() == certificate.key), None)):
        certified = copy(owner)
        certified.public_blob = PublicBlob(key_type(certificate.blob), certificate.blob)
        keys.insert(0, certified)
    # An expired certificate is still tried last: the server's clock decides.
    return sorted(keys, key=lambda key: (certificate_problem(key) is not None, key.public_blob is None))


def certificate_problem(key: paramiko.PKey) -> Text | None:
    certificate = SshCertificate.parse(key.public_blob.key_blob) if key.public_blob else None
    return certificate.validity_problem(system_time_us() / SECOND_US) if certificate else None


def _agent_keys(login: Login) -> Sequence[paramiko.PKey]:
    keys = agent.list_keys(login)
    if not keys:
        raise unreachable_error(AGENT_EMPTY, login)
    if login.any_agent_key:
        return keys
    wanted = plain_key(_read_public(login.key) or _read_public(Path(f"{login.key}.pub")))
    if not wanted:
        raise unreachable_error(NO_PUBLIC_KEY, login)
    if matching := [key for key in keys if key.asbytes() == wanted]:
        return matching
    raise unreachable_error(NOT_IN_AGENT, login)


def _key_path(login: Login) -> str:
    path = str(login.key).removesuffix("-cert.pub")
    return path.removesuffix(".pub") if login.agent else path


def _read_public(path: Path) -> bytes:
    """Return the public key or certificate in `path`, or nothing if it holds neither."""
    try:
        type_, encoded, *_ = read_text(path, errors="replace").split()
        blob = b64decode(encoded, validate=True)
    except OSError, ValueError:
        return b""
    return blob if key_type(blob) == type_ else b""


_WITH_BOM = frozenset({"utf-8-sig", "utf-16", "utf-32"})  # ssh refuses such a private key too


def _private_key(login: Login) -> paramiko.PKey:
    try:
        content = Path(_key_path(login)).read_bytes()
        if encoding_of(content) in _WITH_BOM:
            raise unreachable_error(messages.KEY_UNUSABLE, login, error=BOM_NOT_ALLOWED)
        return _parse_private_key(content)
    except OSError as error:
        raise unreachable_error(messages.KEY_UNUSABLE, login, error=error.strerror) from error
    except TypeError as error:  # cryptography's error for a missing password
        raise unreachable_error(messages.KEY_UNUSABLE, login, error=ENCRYPTED) from error
    except (paramiko.SSHException, ValueError, UnsupportedAlgorithm) as error:
        # cryptography 43 reports an encrypted OpenSSH key as a ValueError.
        reason = ENCRYPTED if "password-protected" in str(error) else UNKNOWN_FORMAT
        raise unreachable_error(messages.KEY_UNUSABLE, login, error=reason) from error


def _parse_private_key(content: bytes) -> paramiko.PKey:
    """Accept the OpenSSH, PEM and PKCS#8 formats. paramiko alone does not read PKCS#8."""
    is_openssh = b"BEGIN OPENSSH PRIVATE KEY" in content
    key = (serialization.load_ssh_private_key if is_openssh else serialization.load_pem_private_key)(content, None)
    if isinstance(key, rsa.RSAPrivateKey):
        return paramiko.RSAKey(key=key)
    if isinstance(key, ec.EllipticCurvePrivateKey) and key.curve.name in {"secp256r1", "secp384r1", "secp521r1"}:
        return paramiko.ECDSAKey(vals=(key, key.public_key()))
    if isinstance(key, ed25519.Ed25519PrivateKey):
        converted = key.private_bytes(
            serialization.Encoding.PEM, serialization.PrivateFormat.OpenSSH, serialization.NoEncryption()
        )
        return paramiko.Ed25519Key.from_private_key(StringIO(converted.decode()))
    raise UnsupportedAlgorithm(type(key).__name__)


BOM_NOT_ALLOWED = Text("the file starts with a byte-order mark (BOM); save it as UTF-8 without BOM")
ENCRYPTED = Text("protected by a passphrase")
UNKNOWN_FORMAT = Text("not an Ed25519, ECDSA or RSA private key")
AGENT_EMPTY = Text(
    "ssh-agent has no keys or is locked: add the bot's key with `ssh-add`",
    code="ssh.agent-empty",
    traits=FindingTrait.SSH_INCONCLUSIVE,
)
NO_PUBLIC_KEY = Text(
    "Cannot read a public key for {key}. With agent = true, set key to the .pub file of a key in ssh-agent",
    code="ssh.public-key-unreadable",
    traits=FindingTrait.SSH_INCONCLUSIVE,
)
NOT_IN_AGENT = Text(
    "ssh-agent does not hold the key {key}: add it with `ssh-add`",
    code="ssh.agent-key-missing",
    traits=FindingTrait.SSH_INCONCLUSIVE,
)
