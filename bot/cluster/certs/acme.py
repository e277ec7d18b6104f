"""ACME accounts, challenge plugins and per-node domain settings. Secrets are never read."""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from hashlib import sha256
from typing import ClassVar, Self

from bot.cluster.parsing import filters
from bot.cluster.parsing.masks import COMMENT_LINE, values_except
from bot.cluster.parsing.property_string import parse_properties
from bot.core.action import CommandResult, ParseError
from bot.core.masks import NO_SECRETS, Masks

_ACME_DIR = "/etc/pve/priv/acme"
_PLUGINS_NAME = "plugins.cfg"

STANDALONE = "standalone"  # built in (PVE::ACME::Challenge)
_PLUGINS_PATH = "/etc/pve/priv/acme/plugins.cfg"
_SECTION_HEADER = re.compile(r"(\S+): (\S+)")
_API = re.compile(r"\s+api\s+(\S+)")

CONFIG = "/etc/pve/local/config"
DIGEST_COMMAND = f"cat {CONFIG} 2>/dev/null | sha256sum | cut -c -64"
"""The shell command with which a guard recomputes `NodeAcme.digest`."""
SLOTS = 6  # acmedomain0 to acmedomain5 (NodeConfig.pm)
DEFAULT_ACCOUNT = "default"
_LINE = re.compile(r"([a-z][\w-]*): (.*)")
_SLOT = re.compile(r"acmedomain[0-9]")


@dataclass(frozen=True)
class AcmeAccounts:
    """The cluster's ACME account names, sorted. The files hold private keys, so they are only listed."""

    ARGV: ClassVar[tuple[str, ...]] = ("find", _ACME_DIR, "-mindepth", "1", "-maxdepth", "1", "-type", "f")
    MASKS: ClassVar[Masks] = NO_SECRETS

    names: tuple[str, ...]

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit == 1 and "No such file or directory" in output.stderr:
            return cls(())
        lines = output.stdout.splitlines()
        if output.exit != 0 or not all(line.startswith(f"{_ACME_DIR}/") for line in lines):
            raise ParseError(f"exit {output.exit}, line 1: {(output.stderr or output.stdout).strip()[:200]!r}")
        names = (line.removeprefix(f"{_ACME_DIR}/") for line in lines)
        # Deactivated accounts are renamed, and temporary files contain a dot (ACMEAccount.pm, Tools.pm).
        return cls(
            tuple(sorted(name for name in names if name != _PLUGINS_NAME and name[0] not in "_." and "." not in name))
        )


@dataclass(frozen=True)
class AcmePlugins:
    """The cluster's ACME challenge plugins.

    Attributes:
        api_of: The acme.sh DNS provider by plugin ID; "" for a plugin that needs none.
    """

    # Omit the `data` lines, which hold provider tokens. Matching the indent spares a plugin named "data".
    ARGV: ClassVar[tuple[str, ...]] = ("grep", "-v", "-E", "^[[:space:]]+data[[:space:]]", _PLUGINS_PATH)
    MASKS: ClassVar[Masks] = Masks(hidden=(COMMENT_LINE, values_except("api")))
    RECORDED: ClassVar[filters.Filter] = filters.sections(filters.whole("api"))

    api_of: Mapping[str, str]

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        # Exit 1: no lines selected; exit 2: no file (grep(1)).
        if output.exit not in {0, 1} and "No such file or directory" not in output.stderr:
            raise ParseError(f"exit {output.exit}: {output.stderr.strip()[:200]!r}")
        api_by_plugin, plugin_id = {STANDALONE: ""}, STANDALONE
        for number, line in enumerate(output.stdout.splitlines(), 1):
            head, api = _SECTION_HEADER.fullmatch(line), _API.fullmatch(line)
            if head:
                plugin_id = head[2]
                api_by_plugin[plugin_id] = ""
            elif api:
                api_by_plugin[plugin_id] = api[1]
            elif line.strip() and not line[0].isspace():
                raise ParseError(f"line {number}: {line[:80]!r}")
        return cls(api_by_plugin)


@dataclass(frozen=True)
class NodeAcme:
    """The ACME settings in a node's config file.

    Attributes:
        plugin_of: The challenge plugin by domain, in file order.
        slots: The `acmedomainN` keys in use.
        digest: The file's SHA-256, in hexadecimal.
        alias_of: The DNS validation alias by domain.
        written: The raw values of `acme` and of the slots.
    """

    ARGV: ClassVar[tuple[str, ...]] = ("cat", CONFIG)
    MASKS: ClassVar[Masks] = Masks(hidden=(COMMENT_LINE, r"^(?!acme(?:domain\d+)?:)[\w-]+:[ \t]*+\K.+"))
    RECORDED: ClassVar[filters.Filter] = filters.each_line(
        filters.setting({"acme": ("", "account", "domains"), "acmedomain#": ("", "alias", "domain", "plugin")})
    )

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
        settings = dict(_parse_settings(output.stdout))
        acme = parse_properties(settings.get("acme", ""), "account")
        old = {domain: STANDALONE for domain in acme.get("domains", "").split(";") if domain}
        slots = tuple(sorted(filter(_SLOT.fullmatch, settings)))
        entries = [parse_properties(settings[slot], "domain") for slot in slots]
        new = {entry.get("domain", "").lower(): entry.get("plugin", STANDALONE) for entry in entries}
        alias = {entry.get("domain", "").lower(): entry["alias"] for entry in entries if entry.get("alias")}
        written = {key: settings[key] for key in ("acme", *slots) if key in settings}
        digest = sha256(output.stdout.encode()).hexdigest()
        return cls(acme.get("account", DEFAULT_ACCOUNT), {**old, **new}, slots, digest, alias, written)


def _parse_settings(text: str) -> Iterator[tuple[str, str]]:
    """Yield each key and value. Lines that start with # are the node's notes."""
    for number, line in enumerate(text.splitlines(), 1):
        if line.strip() and not line.startswith("#"):
            match = _LINE.fullmatch(line)
            if match is None:
                raise ParseError(f"line {number}: {line[:80]!r}")
            yield match[1], match[2]
