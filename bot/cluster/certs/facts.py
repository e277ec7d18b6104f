"""MERGED

The TLS certificates of a node: the cluster's CA, the node's own, and the one that pveproxy shows.

The TLS certificates of a node as text, to be kept elsewhere: no key is among them.

The certificate of one node as another one has it: all members share /etc/pve.

The certificate that one host serves to another: what a node that joins sees at a member's API.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import ClassVar, Self

from cryptography import x509
from cryptography.exceptions import InvalidSignature, UnsupportedAlgorithm
from cryptography.hazmat.primitives import hashes
from cryptography.x509.oid import NameOID

from bot.core.action import CommandResult, ParseError
from bot.core.names import NodeName

CA = "pve-root-ca.pem"
NODE = "pve-ssl.pem"
CUSTOM = "pveproxy-ssl.pem"
_FILES = (f"/etc/pve/{CA}", f"/etc/pve/local/{NODE}", f"/etc/pve/local/{CUSTOM}")
_HEADER = re.compile(r"^==> (\S+) <==\n", re.MULTILINE)
_PEM = re.compile(r"-----BEGIN CERTIFICATE-----.+?-----END CERTIFICATE-----", re.DOTALL)
_US = 1_000_000
_ABSENT = ("No such file", "Transport endpoint is not connected")  # the latter: the mount outlived pmxcfs


@dataclass(frozen=True)
class Certificate:
    """One file's first certificate. Times: Unix, microseconds. *fingerprint*: SHA-256, as Proxmox VE writes it."""

    file: str
    subject: str
    issuer: str
    not_before_us: int
    not_after_us: int
    fingerprint: str
    names: tuple[str, ...]


@dataclass(frozen=True)
class Certificates:
    """*asked_at_us*: when the bot asked, by its own clock. *signed*: whether the node's own is really signed by the CA that is
    there; None: one of them is not, or it cannot be told.
    *broken_ca*: why the CA's file holds no certificate, which only a new one mends; "" where it does, or is missing.
    """

    # head and not cat: it names each file before its content, and a missing one does not hide the others.
    ARGV: ClassVar[tuple[str, ...]] = ("head", "-v", "-c", "65536", *_FILES)

    by_file: dict[str, Certificate]
    asked_at_us: int
    signed: bool | None = None
    broken_ca: str = ""

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        """Raise `Unreadable` for a file but the CA's that holds no certificate; one that does not exist is left out."""
        if output.exit != 0 and not any(reason in output.stderr for reason in _ABSENT):
            raise ParseError(output.stderr.strip() or f"exit code {output.exit}")
        contents = _split_files(output.stdout)
        broken_ca = _ca_error(*contents[CA]) if CA in contents else ""
        sound = {file: at for file, at in contents.items() if file != CA or not broken_ca}
        loaded = {file: _load_pem(path, content) for file, (path, content) in sound.items()}
        by_file = {file: _read_certificate(file, contents[file][0], each) for file, each in loaded.items()}
        return cls(by_file, output.sent_at_us, _is_signed(loaded), broken_ca)

    @property
    def served(self) -> Certificate | None:
        """What pveproxy shows on port 8006, and whose fingerprint a join needs (get_node_fingerprint, Cluster.pm)."""
        return self.by_file.get(CUSTOM) or self.by_file.get(NODE)

    def days_left(self, certificate: Certificate) -> int:
        """Whole days until it expires, negative once it has."""
        return (certificate.not_after_us - self.asked_at_us) // (86_400 * _US)


def _is_signed(loaded: Mapping[str, x509.Certificate]) -> bool | None:
    """A name proves nothing: all CAs of Proxmox VE have the same one but for a number."""
    if not {CA, NODE} <= loaded.keys():
        return None
    try:
        loaded[NODE].verify_directly_issued_by(loaded[CA])
    except UnsupportedAlgorithm:  # by this library, which says nothing of the signature
        return None
    except (ValueError, TypeError, InvalidSignature):
        return False
    return True


def _split_files(text: str) -> dict[str, tuple[str, str]]:
    """By file: its path and what it holds."""
    before, *parts = _HEADER.split(text)
    if before.strip():
        raise ParseError(f"line 1: {before[:80]!r}")
    return {path.rsplit("/", 1)[-1]: (path, content) for path, content in zip(parts[::2], parts[1::2], strict=True)}


def _ca_error(path: str, content: str) -> str:
    try:
        _read_certificate(CA, path, _load_pem(path, content))
    except ParseError as why:
        return str(why)
    return ""


def _load_pem(path: str, content: str) -> x509.Certificate:
    pem = _PEM.search(content)
    if not pem:
        raise ParseError(f"{path} holds no certificate: {content[:60]!r}")
    try:
        return x509.load_pem_x509_certificate(pem[0].encode())
    except ValueError as error:
        raise ParseError(f"{path}: {error}") from error


def _read_certificate(file: str, path: str, read: x509.Certificate) -> Certificate:
    try:
        return _extract_fields(file, read)
    except ValueError as error:  # some parts are only parsed when they are asked for
        raise ParseError(f"{path}: {error}") from error


def _extract_fields(file: str, read: x509.Certificate) -> Certificate:
    return Certificate(
        file=file,
        subject=_common_name(read.subject),
        issuer=_common_name(read.issuer),
        not_before_us=int(read.not_valid_before_utc.timestamp()) * _US,
        not_after_us=int(read.not_valid_after_utc.timestamp()) * _US,
        fingerprint=read.fingerprint(hashes.SHA256()).hex(":").upper(),
        names=_alternative_names(read),
    )


def _common_name(name: x509.Name) -> str:
    found = name.get_attributes_for_oid(NameOID.COMMON_NAME)
    return str(found[0].value) if found else name.rfc4514_string()


def _alternative_names(read: x509.Certificate) -> tuple[str, ...]:
    try:
        names = read.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    except x509.ExtensionNotFound:
        return ()
    return tuple(str(name.value) for name in names)


_FILE_SECTION = re.compile(r"^==> \S*/(\S+) <==\n(.*?)(?=^==> |\Z)", re.MULTILINE | re.DOTALL)
_STRICT_PEM = re.compile(r"-----BEGIN CERTIFICATE-----\n[A-Za-z0-9+/=\n]+-----END CERTIFICATE-----\n?")


@dataclass(frozen=True)
class CertificateTexts:
    """*by_file*: all certificates of a file, its chain too, and nothing else that may stand there."""

    ARGV: ClassVar[tuple[str, ...]] = Certificates.ARGV

    by_file: Mapping[str, str]

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        """Raise `Unreadable` where `Certificates` does: a file that holds none."""
        Certificates.parse(output)
        found = {file: "".join(_STRICT_PEM.findall(text)) for file, text in _FILE_SECTION.findall(output.stdout)}
        return cls({file: text for file, text in found.items() if text})


@dataclass(frozen=True)
class PeerCertificate:
    """*fingerprint* of what its pveproxy shows; "" where this copy of /etc/pve has none."""

    fingerprint: str

    @staticmethod
    def argv(node: NodeName) -> tuple[str, ...]:
        return ("head", "-v", "-c", "65536", *(f"/etc/pve/nodes/{node}/{file}" for file in (NODE, CUSTOM)))

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        served = Certificates.parse(output).served
        return cls(served.fingerprint if served else "")


PORT = 8006
CONNECT_TIMEOUT_S = 8  # within what a question may take, so that a silent port is an answer
_SERVED_PEM = re.compile(r"-----BEGIN CERTIFICATE-----.+?-----END CERTIFICATE-----", re.DOTALL)


@dataclass(frozen=True)
class ServedCertificate:
    """*fingerprint*: SHA-256 as Proxmox VE writes it; "" where nothing was served, and *why* says what came instead."""

    fingerprint: str
    why: str = ""

    @staticmethod
    def argv(address: str) -> tuple[str, ...]:
        at = f"[{address}]:{PORT}" if ":" in address else f"{address}:{PORT}"
        return ("timeout", str(CONNECT_TIMEOUT_S), "openssl", "s_client", "-connect", at)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        """The exit code says nothing of the certificate: it is 0 also where nobody trusts it."""
        pem = _SERVED_PEM.search(output.stdout)
        if pem is None:
            return cls("", _first_line(output))
        try:
            read = x509.load_pem_x509_certificate(pem[0].encode())
        except ValueError as error:
            raise ParseError(f"no certificate: {error}") from error
        return cls(read.fingerprint(hashes.SHA256()).hex(":").upper())


def _first_line(output: CommandResult) -> str:
    return (output.stderr.strip() or f"exit {output.exit}").splitlines()[0][:200]
