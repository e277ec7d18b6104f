"""MERGED

Which accounts with an ACME authority a cluster has.

Which challenge plugins for ACME a cluster has, and of which provider; never what they know.

For which names a node's own certificate is ordered: what its file of settings says of ACME.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from hashlib import sha256
from typing import ClassVar, Self

from bot.core.action import CommandResult, ParseError

_ACME_DIR = "/etc/pve/priv/acme"
_PLUGINS_NAME = "plugins.cfg"


@dataclass(frozen=True)
class AcmeAccounts:
    """*names*, sorted. A file of an account holds its key: its name is all that is asked for."""

    ARGV: ClassVar[tuple[str, ...]] = ("find", _ACME_DIR, "-mindepth", "1", "-maxdepth", "1", "-type", "f")

    names: tuple[str, ...]

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit == 1 and "No such file or directory" in output.stderr:
            return cls(())
        lines = output.stdout.splitlines()
        if output.exit != 0 or not all(line.startswith(f"{_ACME_DIR}/") for line in lines):
            raise ParseError(f"exit {output.exit}, line 1: {(output.stderr or output.stdout).strip()[:200]!r}")
        names = (line.removeprefix(f"{_ACME_DIR}/") for line in lines)
        # A deactivated one is renamed, and a file that is being written has a dot (ACMEAccount.pm, Tools.pm).
        return cls(
            tuple(sorted(name for name in names if name != _PLUGINS_NAME and name[0] not in "_." and "." not in name))
        )


STANDALONE = "standalone"  # is always there (PVE::ACME::Challenge)
_PLUGINS_PATH = "/etc/pve/priv/acme/plugins.cfg"
_SECTION_HEADER = re.compile(r"(\S+): (\S+)")
_API = re.compile(r"\s+api\s+(\S+)")


@dataclass(frozen=True)
class AcmePlugins:
    """*api_of*: the DNS provider by the plugin's id, as acme.sh calls it; "" for one that needs none."""

    # All but the setting `data` of each section, one line, where the provider's tokens are; a plugin may be named so too.
    ARGV: ClassVar[tuple[str, ...]] = ("grep", "-v", "-E", "^[[:space:]]+data[[:space:]]", _PLUGINS_PATH)

    api_of: Mapping[str, str]

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        # 1: no line is left; 2: no file (grep(1)).
        if output.exit not in {0, 1} and "No such file or directory" not in output.stderr:
            raise ParseError(f"exit {output.exit}: {output.stderr.strip()[:200]!r}")
        found, at = {STANDALONE: ""}, STANDALONE
        for number, line in enumerate(output.stdout.splitlines(), 1):
            head, api = _SECTION_HEADER.fullmatch(line), _API.fullmatch(line)
            if head:
                at = head[2]
                found[at] = ""
            elif api:
                found[at] = api[1]
            elif line.strip() and not line[0].isspace():
                raise ParseError(f"line {number}: {line[:80]!r}")
        return cls(found)


CONFIG = "/etc/pve/local/config"
DIGEST_COMMAND = f"cat {CONFIG} 2>/dev/null | sha256sum | cut -c -64"
"""What prints the digest of the file on the node, as text for a guard."""
SLOTS = 6  # acmedomain0 to acmedomain5 (NodeConfig.pm)
DEFAULT_ACCOUNT = "default"
_LINE = re.compile(r"([a-z][\w-]*): (.*)")
_SLOT = re.compile(r"acmedomain[0-9]")


@dataclass(frozen=True)
class NodeAcme:
    """*plugin_of*: the plugin by the domain, in the order of the file. *slots*: the settings that name one.

    *alias_of*: where another domain proves one by DNS, by that one. *written*: the values of `acme` and of the slots as they stand there.
    *digest*: SHA-256 of the file, in hexadecimal.
    """

    ARGV: ClassVar[tuple[str, ...]] = ("cat", CONFIG)

    account: str
    plugin_of: Mapping[str, str]
    slots: tuple[str, ...]
    digest: str
    alias_of: Mapping[str, str] = field(default_factory=dict)
    written: Mapping[str, str] = field(default_factory=dict)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit != 0 and "No such file or directory" not in output.stderr:
            raise ParseError(f"exit {output.exit}: {output.stderr.strip()[:200]!r}")
        known = dict(_parse_settings(output.stdout))
        acme = _parse_property_string(known.get("acme", ""), "account")
        old = {domain: STANDALONE for domain in acme.get("domains", "").split(";") if domain}
        slots = tuple(sorted(filter(_SLOT.fullmatch, known)))
        named = [_parse_property_string(known[slot], "domain") for slot in slots]
        new = {one.get("domain", "").lower(): one.get("plugin", STANDALONE) for one in named}
        alias = {one.get("domain", "").lower(): one["alias"] for one in named if one.get("alias")}
        written = {key: known[key] for key in ("acme", *slots) if key in known}
        digest = sha256(output.stdout.encode()).hexdigest()
        return cls(acme.get("account", DEFAULT_ACCOUNT), {**old, **new}, slots, digest, alias, written)


def _parse_settings(text: str) -> Iterator[tuple[str, str]]:
    """Lines that begin with # are the node's notes."""
    for number, line in enumerate(text.splitlines(), 1):
        if line.strip() and not line.startswith("#"):
            found = _LINE.fullmatch(line)
            if found is None:
                raise ParseError(f"line {number}: {line[:80]!r}")
            yield found[1], found[2]


def _parse_property_string(value: str, default: str) -> dict[str, str]:
    """`a=b,c=d`; a part without a name is the *default* one's (JSONSchema.pm)."""
    pairs = (part.partition("=") for part in value.split(",") if part)
    return {key if equals else default: right if equals else key for key, equals, right in pairs}
