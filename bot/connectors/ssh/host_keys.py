"""Host key verification against known_hosts and pinned fingerprints. There is no trust on first use."""

import hmac
from base64 import b64decode, b64encode
from binascii import Error as NotBase64
from collections.abc import Sequence
from dataclasses import dataclass, field
from hashlib import sha256

from bot.config.user_files import read_text
from bot.connectors.ssh.certificates import UNSUPPORTED, UNTRUSTED, SshCertificate, key_type, matches_pattern, plain_key
from bot.connectors.ssh.login import Login
from bot.connectors.ssh.messages import KNOWN_HOSTS_UNREADABLE, init_command, unreachable_error
from bot.connectors.ssh.transport import CERTIFICATE_SUFFIX
from bot.core.action import NodeUnreachableError
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.units import SECOND_US
from bot.services.clock import system_time_us

RSA_SIGNATURES = ("rsa-sha2-512", "rsa-sha2-256")  # signature algorithms for ssh-rsa keys (RFC 8332)


@dataclass(frozen=True)
class HostKey:
    """A public host key. `type` is its name in known_hosts, such as `ssh-ed25519`."""

    type: str
    blob: bytes
    certificate: bytes = field(default=b"", compare=False)

    @property
    def algorithms(self) -> tuple[str, ...]:
        """The host key algorithms that make a server present a plain key of this type."""
        return RSA_SIGNATURES if self.type == "ssh-rsa" else (self.type,)

    @property
    def authority(self) -> HostKey | None:
        """The signer that the certificate names, not yet verified."""
        certificate = SshCertificate.parse(self.certificate)
        return _host_key(certificate.authority) if certificate else None

    @property
    def fingerprint(self) -> str:
        """The fingerprint in the format of `ssh-keygen -l`."""
        return "SHA256:" + b64encode(sha256(self.blob).digest()).decode().rstrip("=")

    @property
    def kind(self) -> str:
        """The type as ssh-keygen's and ssh-keyscan's `-t` take it, and as in the name of the key's file."""
        return self.type.removeprefix("ssh-").partition("-")[0]

    @property
    def console_command(self) -> str:
        """The command that prints `fingerprint` on the host. Each type of key has another."""
        return f"ssh-keygen -lf /etc/ssh/ssh_host_{self.kind}_key.pub"


@dataclass(frozen=True)
class TrustedHostKeys:
    """The trusted and revoked keys and authorities for one host."""

    keys: frozenset[HostKey] = frozenset()
    pinned: frozenset[str] = frozenset()
    revoked: frozenset[HostKey] = frozenset()
    authorities: frozenset[HostKey] = frozenset()
    host: str = ""  # the principal that a certificate must list

    @property
    def fingerprints(self) -> tuple[str, ...]:
        return tuple(sorted({key.fingerprint for key in self.keys} | self.pinned))

    @property
    def algorithms(self) -> set[str]:
        """The algorithms that make a server present one of `keys`."""
        names: set[str] = set()
        for key in self.keys:
            names.update(key.algorithms)
        return names

    def accepts(self, offered: HostKey) -> bool:
        if self.is_revoked(offered):
            return False
        return offered.fingerprint in self.fingerprints or self.certificate_problem(offered) is None

    def is_revoked(self, offered: HostKey) -> bool:
        return offered in self.revoked or offered.authority in self.revoked

    def certificate_problem(self, offered: HostKey) -> Text | None:
        """Return None only if a trusted authority certifies `offered` for this host now."""
        certificate = SshCertificate.parse(offered.certificate)
        if certificate is None or certificate.key != offered.blob:
            return UNSUPPORTED
        if (authority := _host_key(certificate.authority)) not in self.authorities:
            return UNTRUSTED.format(authority=authority.fingerprint)
        return certificate.host_problem(self.host, system_time_us() / SECOND_US)

    def preferred(self, types: Sequence[str]) -> tuple[str, ...]:
        """Order the algorithms to get a verifiable key: certificates if an authority is known, then known keys."""
        known = self.algorithms
        certified = {name for name in types if self.authorities and name.endswith(CERTIFICATE_SUFFIX)}
        return tuple(sorted(types, key=lambda name: (name not in certified, name not in known)))


def load_trusted_keys(login: Login) -> TrustedHostKeys:
    """Read known_hosts, or raise `NodeUnreachableError`. The file may be absent if fingerprints are pinned."""
    if login.known_hosts is None:
        return TrustedHostKeys(pinned=login.fingerprints)
    try:
        text = read_text(login.known_hosts, errors="replace")
    except OSError as error:
        if isinstance(error, FileNotFoundError) and login.fingerprints:
            return TrustedHostKeys(pinned=login.fingerprints)
        raise unreachable_error(KNOWN_HOSTS_UNREADABLE, login, error=error.strerror) from error
    return read_known_hosts(text, login.host, login.port, login.fingerprints)


def read_known_hosts(text: str, host: str, port: int, pinned: frozenset[str] = frozenset()) -> TrustedHostKeys:
    """Return a host's keys, skipping malformed lines as ssh does (sshd(8), SSH_KNOWN_HOSTS FILE FORMAT)."""
    name = host_pattern(host.lower(), port)
    keys_by_marker: dict[str, set[HostKey]] = {"": set(), "@revoked": set(), "@cert-authority": set()}
    for line in text.splitlines():
        marker, patterns, key = _parse_line(line)
        if key is None or marker not in keys_by_marker:
            continue
        # An authority or revocation without a port applies to every port.
        if _matches(patterns, name) or (marker and _matches(patterns, host.lower())):
            keys_by_marker[marker].add(_host_key(plain_key(key.blob)) if marker == "@revoked" else key)
    return TrustedHostKeys(
        frozenset(keys_by_marker[""]),
        pinned,
        frozenset(keys_by_marker["@revoked"]),
        frozenset(keys_by_marker["@cert-authority"]),
        host,
    )


def host_pattern(host: str, port: int) -> str:
    return host if port == 22 else f"[{host}]:{port}"


def without_host(text: str, host: str, port: int) -> str:
    """Remove a host's keys from known_hosts. A line that also covers other hosts stays valid for them."""
    name = host_pattern(host.lower(), port)
    kept = []
    for line in text.splitlines(keepends=True):
        marker, patterns, key = _parse_line(line)
        if key is None or marker or not _matches(patterns, name):
            kept.append(line)
        elif not patterns.startswith("|1|"):
            others = ",".join(word for word in patterns.split(",") if word.lower() != name)
            if not others:
                continue
            if _matches(others, name):  # through a wildcard
                others += f",!{name}"
            kept.append(line.replace(patterns, others, 1))
    return "".join(kept)


def check_host_key(login: Login, known: TrustedHostKeys, offered: HostKey) -> NodeUnreachableError | None:
    """Return the error for an untrusted key, or None."""
    if known.accepts(offered):
        return None
    values = {
        "offered": offered.fingerprint,
        "type": offered.type,
        "console": offered.console_command,
        "accept": _trust_instruction(login, offered),
    }
    if offered in known.revoked:
        return unreachable_error(REVOKED, login, **values)
    authority = offered.authority
    if authority and authority in known.revoked:
        return unreachable_error(AUTHORITY_REVOKED, login, authority=authority.fingerprint)
    if offered.certificate and known.authorities:
        return unreachable_error(CERTIFICATE_INVALID, login, problem=known.certificate_problem(offered), **values)
    if known.fingerprints:
        return unreachable_error(CHANGED, login, expected=", ".join(known.fingerprints), **values)
    return unreachable_error(UNKNOWN, login, **values)


def _host_key(blob: bytes) -> HostKey:
    return HostKey(key_type(blob), blob)


def _trust_instruction(login: Login, offered: HostKey) -> Text:
    if login.known_hosts and (command := init_command(login)):
        return RUN_INIT.format(command=command)
    if login.known_hosts is None or login.fingerprints or login.jump:  # ssh-keyscan cannot use a jump host
        return PIN.format(fingerprint=offered.fingerprint)
    scan = f"ssh-keyscan -t {offered.kind} -p {login.port} {login.host} >> {login.known_hosts}"
    return SCAN.format(command=scan)


def _parse_line(line: str) -> tuple[str, str, HostKey | None]:
    words = line.split()
    marker = words.pop(0) if words and words[0].startswith("@") else ""
    if len(words) < 3 or words[0].startswith("#"):
        return marker, "", None
    try:
        return marker, words[0], HostKey(words[1], b64decode(words[2], validate=True))
    except NotBase64:
        return marker, "", None


def _matches(patterns: str, name: str) -> bool:
    if patterns.startswith("|1|"):
        return _hash_matches(patterns, name)
    words = patterns.lower().split(",")
    if any(word.startswith("!") and matches_pattern(word[1:], name) for word in words):
        return False
    return any(matches_pattern(word, name) for word in words)


def _hash_matches(pattern: str, name: str) -> bool:
    try:
        _, _, salt, digest = pattern.split("|")
        mac = hmac.digest(b64decode(salt), name.encode(), "sha1")  # HashKnownHosts, ssh_config(5)
        return hmac.compare_digest(mac, b64decode(digest))
    except ValueError:  # NotBase64 is one too
        return False


RUN_INIT = Text("run on the bot's host: `{command}`")
PIN = Text('pin that key in the config: `fingerprints = ["{fingerprint}"]`')
SCAN = Text("remove any old key and accept the new one with: `{command}`")
UNKNOWN = Text(
    "The host key of {host} port {port} is unknown, so nothing was sent. It offers {offered} ({type}). "
    "Compare it on the node's console (`{console}`), then {accept}",
    code="ssh.host-key-unknown",
    traits=FindingTrait.SSH_ANSWERED | FindingTrait.HOST_KEY_REJECTED,
)
CHANGED = Text(
    "The host key of {host} port {port} has changed, so nothing was sent. Expected {expected}, offered "
    "{offered} ({type}). This could be a man-in-the-middle attack. Check the key on the node's console "
    "(`{console}`). Only if it matches, {accept}",
    code="ssh.host-key-changed",
    traits=FindingTrait.SSH_ANSWERED | FindingTrait.HOST_KEY_REJECTED,
)
REVOKED = Text(
    "The host key {offered} ({type}) of {host} port {port} is marked @revoked in {known_hosts}, so nothing was sent. "
    "Give the node a new host key, then {accept}",
    code="ssh.host-key-revoked",
    traits=FindingTrait.SSH_ANSWERED | FindingTrait.HOST_KEY_REJECTED,
)
AUTHORITY_REVOKED = Text(
    "The host certificate of {host} port {port} is signed by {authority}, which is marked @revoked in {known_hosts}. "
    "Nothing was sent. Sign the host key with a trusted authority",
    code="ssh.host-authority-revoked",
    traits=FindingTrait.SSH_INCONCLUSIVE,
)
CERTIFICATE_INVALID = Text(
    "The host certificate of {host} port {port} {problem}. Nothing was sent. Compare its key {offered} on the "
    "host's console (`{console}`), then issue a new certificate with `ssh-keygen -s CA -h -I NAME -n {host} KEY.pub`",
    code="ssh.host-certificate-invalid",
    traits=FindingTrait.SSH_INCONCLUSIVE,
)
