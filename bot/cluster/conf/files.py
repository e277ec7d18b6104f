"""The two copies of corosync.conf on each node, and checks that all copies match."""

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from typing import ClassVar, Self

from bot.cluster.conf.diff import changed_keys
from bot.cluster.conf.model import CorosyncConf, digest
from bot.cluster.conf.parser import ConfSyntaxError, parse
from bot.cluster.conf.recorded import filter_conf
from bot.cluster.parsing import filters
from bot.cluster.parsing.masks import COROSYNC_CONF
from bot.cluster.parsing.results import absent_hosts
from bot.core.action import CommandResult, Finding, ParseError, PerNode, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, verbatim
from bot.core.masks import Masks
from bot.core.names import NodeName


@dataclass(frozen=True)
class _ConfFile:
    text: str | None

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit == 0 and not output.truncated:
            return cls(output.stdout)
        if "No such file or directory" in output.stderr:
            return cls(None)
        raise ParseError(output.stderr.strip() or f"exit code {output.exit}, the file is not whole")


@dataclass(frozen=True)
class SharedConf(_ConfFile):
    """The copy in /etc/pve. `text` is None if the node is standalone or pmxcfs is not running."""

    ARGV: ClassVar[tuple[str, ...]] = ("cat", "/etc/pve/corosync.conf")
    MASKS: ClassVar[Masks] = COROSYNC_CONF
    RECORDED: ClassVar[filters.Filter] = filter_conf


@dataclass(frozen=True)
class LocalConf(_ConfFile):
    """The copy that corosync reads. `text` is None if it does not exist."""

    ARGV: ClassVar[tuple[str, ...]] = ("cat", "/etc/corosync/corosync.conf")
    MASKS: ClassVar[Masks] = COROSYNC_CONF
    RECORDED: ClassVar[filters.Filter] = filter_conf


@dataclass(frozen=True)
class ConfCopies:
    """Both copies from every responding node."""

    shared: PerNode[SharedConf]
    local: PerNode[LocalConf]

    @property
    def texts(self) -> dict[str, str]:
        """The distinct /etc/pve copies by digest, most common first."""
        texts = [file.text for file in self.shared.by_node.values() if file.text is not None]
        return {digest(text): text for text in sorted(texts, key=texts.count, reverse=True)}

    def nodes_with(self, name: str) -> tuple[NodeName, ...]:
        files = self.shared.by_node.items()
        return tuple(node for node, file in files if file.text is not None and digest(file.text) == name)

    @property
    def answering(self) -> tuple[NodeName, ...]:
        return tuple(dict.fromkeys([*self.shared.by_node, *self.local.by_node]))

    @property
    def absent_hosts(self) -> set[NodeName]:
        """The silent hosts that no copy in /etc/pve lists."""
        listed: set[NodeName] = set()
        for text in self.texts.values() if self.shared.errors else ():
            with suppress(ParseError):
                listed.update(CorosyncConf.from_text(text).nodes)
        return absent_hosts(self.shared, listed)


def config_version(text: str | None) -> int | None:
    """Return the config_version of `text`, or None if it is missing or unreadable."""
    try:
        setting = parse(text).last("totem", "config_version") if text is not None else None
    except ConfSyntaxError:
        return None
    return setting.int_value if setting else None


def check_copies(copies: ConfCopies) -> Iterator[Finding]:
    """Report copies that are missing, or that differ between nodes or within one node."""
    if len(copies.texts) > 1:
        kinds = "; ".join(f"{name[:8]}: {', '.join(copies.nodes_with(name))}" for name in copies.texts)
        yield Finding(Severity.BAD, NODES_DIFFER.format(kinds=kinds), NODES_DIFFER_FIX)
    for node in copies.answering:
        yield from _check_node(node, copies)


def _check_node(node: NodeName, copies: ConfCopies) -> Iterator[Finding]:
    shared, local = copies.shared.by_node.get(node), copies.local.by_node.get(node)
    if shared is None or local is None or (shared.text is None and local.text is None):
        return
    if shared.text is None:
        yield Finding(
            Severity.BAD, NO_SHARED.format(node=node), START_PMXCFS.format(node=node), subject=Subject((node,))
        )
    elif local.text is None:
        yield Finding(
            Severity.BAD, NO_LOCAL.format(node=node), NO_LOCAL_FIX.format(node=node), subject=Subject((node,))
        )
    elif shared.text != local.text and config_version(shared.text) == config_version(local.text) is not None:
        text = SAME_VERSION.format(
            node=node, version=config_version(local.text), keys=_format_keys(shared.text, local.text)
        )
        yield Finding(
            Severity.BAD,
            text.with_code(DIFFERENT_COPIES.code),
            SAME_VERSION_FIX.format(node=node),
            subject=Subject((node,)),
        )
    elif shared.text != local.text:
        versions = {"shared": _format_version(shared.text), "local": _format_version(local.text)}
        yield Finding(
            Severity.BAD,
            DIFFERENT_COPIES.format(node=node, **versions),
            DIFFERENT_COPIES_FIX.format(node=node),
            subject=Subject((node,)),
        )


def _format_keys(old: str, new: str) -> Text:
    """Name the keys that differ, but not their values: one of them may be the secret key."""
    keys = [".".join(path) for path in changed_keys(parse(old), parse(new))]
    return verbatim(", ".join(keys)) if keys else NO_KEYS


def _format_version(text: str) -> Text:
    version = config_version(text)
    return VERSION.format(version=version) if version is not None else verbatim("?")


VERSION = Text("version {version}")
NODES_DIFFER = Text("The nodes do not have the same /etc/pve/corosync.conf ({kinds})", code="conf.nodes-differ")
NODES_DIFFER_FIX = Text(
    "Identify the quorate partition: {suggestion}. Restarting a node with an outdated file can disrupt the others"
).suggest("status")
NO_SHARED = Text(
    "{node} has no /etc/pve/corosync.conf, only the local copy: pmxcfs is not running",
    code="conf.shared-copy-missing",
    traits=FindingTrait.CAUSED_BY_SHUTDOWN,
)
START_PMXCFS = Text("For the cause and its repair: {suggestion}").suggest("diagnose corosync {node}")
NO_LOCAL = Text(
    "{node} has no /etc/corosync/corosync.conf: corosync cannot start there", code="conf.local-copy-missing"
)
NO_LOCAL_FIX = Text(
    "While other members have quorum, run `{suggestion}`. A restart of pve-cluster also recreates the file"
).suggest("corosync restore --node {node}", has_button=False)
DIFFERENT_COPIES = Text("{node}: /etc/pve has {shared}, /etc/corosync has {local}", code="conf.copies-differ")
SAME_VERSION = Text(
    "{node}: /etc/corosync/corosync.conf differs from the copy in /etc/pve although both are version {version}: {keys}"
)
NO_KEYS = Text("only comments, order or spacing")
SAME_VERSION_FIX = Text(
    "The local file was edited without raising config_version. Run `{suggestion}` (in a shell: cp "
    "/etc/pve/corosync.conf /etc/corosync/corosync.conf). If the change is wanted, make it for all nodes "
    "afterwards with `corosync edit`"
).suggest("corosync restore --node {node}", has_button=False)
DIFFERENT_COPIES_FIX = Text(
    "Compare both files on {node}; pmxcfs ignores a file whose config_version is lower than the local one"
)
