"""The report of `corosync show`: the file, the effective timeouts and differences between nodes."""

from collections.abc import Iterator
from dataclasses import dataclass, replace

from bot.cluster.conf.files import ConfCopies, LocalConf, SharedConf, check_copies, config_version
from bot.cluster.conf.model import digest
from bot.cluster.conf.parser import mask_secret_key
from bot.cluster.corosync.cmap import LoadedTotem, RunningConfig
from bot.cluster.parsing.results import exclude_nodes, no_answer_finding
from bot.core.action import Cell, CodeBlock, Finding, Json, NoArgs, PerNode, Report, Severity, Subject, Table
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, suggest, verbatim
from bot.core.names import NodeName
from bot.core.wording.counts import all_nodes
from bot.core.wording.suggestion import Suggestion

_TIMEOUTS_MS = ("token", "consensus", "join")
_COUNTS = ("token_retransmits_before_loss_const", "max_messages")


@dataclass(frozen=True)
class Facts:
    shared: PerNode[SharedConf]
    local: PerNode[LocalConf]
    loaded: PerNode[LoadedTotem]
    running: PerNode[RunningConfig]


def report(_args: NoArgs, facts: Facts, _after: Facts) -> Report:
    copies = ConfCopies(facts.shared, facts.local)
    findings = tuple(_findings(copies, facts))
    level = _level(copies, findings)
    return Report(
        level=level,
        headline=_headline(copies, level),
        findings=findings,
        tables=(_timeouts_table(facts), _nodes_table(copies, facts)) if copies.texts else (),
        code=tuple(_file_listing(copies, name, text) for name, text in copies.texts.items()),
        next=(suggest("corosync lint"), suggest("corosync log")) if copies.texts else (),
        data=_data(copies, facts),
    )


def _headline(copies: ConfCopies, level: Severity) -> Text:
    if not copies.answering:
        return NO_RESPONSE
    if not copies.texts:
        return NO_FILE
    version = config_version(next(iter(copies.texts.values())))
    shown = "?" if version is None else version
    members = sum(bool(copy.text) for copy in copies.shared.by_node.values())  # a spare host has no copy
    if level is Severity.GOOD:
        return SAME.format(version=shown, nodes=all_nodes(members))
    return NOT_SAME.format(version=shown)


def _level(copies: ConfCopies, findings: tuple[Finding, ...]) -> Severity:
    if not copies.answering:
        return Severity.UNKNOWN
    if any(finding.level is Severity.BAD for finding in findings):
        return Severity.BAD
    if findings:
        return Severity.WARNING
    return Severity.GOOD if copies.texts else Severity.NOTE


def _findings(copies: ConfCopies, facts: Facts) -> Iterator[Finding]:
    yield from check_copies(copies)
    for node, loaded in facts.loaded.by_node.items():
        if loaded.version is None and _version_on_disk(facts.local, node) is not None:
            yield Finding(
                Severity.BAD, STOPPED.format(node=node), STOPPED_FIX.format(node=node), subject=Subject((node,))
            )
    for finding in check_conf_loaded(
        facts.loaded, facts.local
    ):  # whether a reload can help depends on the log and the ring
        yield replace(finding, fix=DIAGNOSE_FIX.format(**finding.text.values))
    yield from _check_timeouts(facts)
    absent = copies.absent_hosts
    for node, reason in {
        **facts.running.errors,
        **facts.loaded.errors,
        **facts.local.errors,
        **facts.shared.errors,
    }.items():
        if node not in absent:
            yield no_answer_finding(node, reason)


def check_conf_loaded(loaded: PerNode[LoadedTotem], local: PerNode[LocalConf]) -> Iterator[Finding]:
    """Report nodes whose loaded config_version differs from the one on disk."""
    for node, running in loaded.by_node.items():
        on_disk = _version_on_disk(local, node)
        if running.version is not None and on_disk is not None and running.version != on_disk:
            values = {"node": node, "loaded": running.version, "disk": on_disk}
            yield Finding(Severity.BAD, NOT_LOADED.format(**values), NOT_LOADED_FIX, subject=Subject((node,)))


def _version_on_disk(local: PerNode[LocalConf], node: NodeName) -> int | None:
    file = local.by_node.get(node)
    return config_version(file.text) if file else None


def _check_timeouts(facts: Facts) -> Iterator[Finding]:
    for key in ("token", "consensus"):
        by_node = {n: r.totem.get(key) for n, r in facts.running.by_node.items() if r.totem is not None}
        if len(set(by_node.values())) > 1:
            shown = ", ".join(f"{node} {value}" for node, value in by_node.items())
            yield Finding(Severity.BAD, TIMEOUTS_DIFFER.format(key=key, shown=shown), TIMEOUTS_DIFFER_FIX)


def _timeouts_table(facts: Facts) -> Table:
    running = {node: run.totem for node, run in facts.running.by_node.items() if run.totem is not None}
    named = {**{key: f"{key} (ms)" for key in _TIMEOUTS_MS}, **{key: key for key in _COUNTS}}
    rows = tuple((name, *(str(totem.get(key, "?")) for totem in running.values())) for key, name in named.items())
    return Table((KEY, *(verbatim(node) for node in running)), rows, IN_FORCE)


def _nodes_table(copies: ConfCopies, facts: Facts) -> Table:
    unread = exclude_nodes(facts.shared, *copies.absent_hosts).errors
    rows = tuple(_row(node, facts) for node in dict.fromkeys([*copies.answering, *unread]))
    return Table((NODE, SHARED, LOCAL, LOADED), rows, COPIES)


def _row(node: NodeName, facts: Facts) -> tuple[Cell, ...]:
    shared, local = facts.shared.by_node.get(node), facts.local.by_node.get(node)
    loaded = facts.loaded.by_node.get(node)
    return (
        node,
        NOT_CHECKED if shared is None else _copy_cell(shared.text),
        NOT_CHECKED if local is None else _copy_cell(local.text),
        NOT_CHECKED if loaded is None else NOT_RUNNING if loaded.version is None else str(loaded.version),
    )


def _copy_cell(text: str | None) -> Cell:
    if text is None:
        return NONE
    version = config_version(text)
    return f"{'?' if version is None else version} ({digest(text)[:8]})"


def _file_listing(copies: ConfCopies, name: str, text: str) -> CodeBlock:
    return CodeBlock(FILE.format(nodes=", ".join(copies.nodes_with(name))), mask_secret_key(text))


def _data(copies: ConfCopies, facts: Facts) -> dict[str, Json]:
    return {
        "files": [_file_data(copies, name, text) for name, text in copies.texts.items()],
        "nodes": {node: _node_data(node, facts) for node in copies.answering},
        "silent": {node: reason.render("en") for node, reason in facts.shared.errors.items()},
    }


def _file_data(copies: ConfCopies, name: str, text: str) -> dict[str, Json]:
    return {
        "digest": name,
        "version": config_version(text),
        "nodes": list(copies.nodes_with(name)),
        "text": mask_secret_key(text),
    }


def _node_data(node: NodeName, facts: Facts) -> dict[str, Json]:
    shared, local = facts.shared.by_node.get(node), facts.local.by_node.get(node)
    loaded, running = facts.loaded.by_node.get(node), facts.running.by_node.get(node)
    totem = running.totem if running and running.totem is not None else None
    return {
        "etc_pve": digest(shared.text) if shared and shared.text is not None else None,
        "etc_corosync": digest(local.text) if local and local.text is not None else None,
        "loaded_version": loaded.version if loaded else None,
        "totem": None if totem is None else dict(totem),
    }


NO_RESPONSE = Text("No node responded: cannot read corosync.conf")
NO_FILE = Text("No /etc/pve/corosync.conf on any node: the nodes are standalone, or pmxcfs is not running")
SAME = Text("corosync.conf version {version}: the same on {nodes}, and loaded")
NOT_SAME = Text("corosync.conf version {version}: different, not loaded or unknown on some nodes")
STOPPED = Text(
    "corosync is not running on {node}", code="corosync.no-running-config", traits=FindingTrait.OUTAGE_IF_PROBLEM
)
STOPPED_FIX = Text("See why with {suggestion}").suggest("corosync log {node}")
NOT_LOADED = Text(
    "{node} runs config version {loaded} but has {disk} on disk: the reload failed or was skipped",
    code="corosync.config-not-loaded",
    traits=FindingTrait.ABOUT_MEMBERSHIP | FindingTrait.OUTAGE_IF_PROBLEM,
)
DIAGNOSE_FIX = Text("Find out whether a reload is enough or a restart is needed: {suggestion}").suggest(
    "diagnose corosync {node}"
)
NOT_LOADED_FIX = (
    Text("Reload the config: {suggestion}. Before any restart, run {corosync_command}")
    .suggest("corosync reload")
    .format(corosync_command=Suggestion("corosync lint", has_button=False))
)
TIMEOUTS_DIFFER = Text(
    "{key} is not the same on all nodes: {shown}",
    code="corosync.timeouts-differ",
    traits=FindingTrait.OUTAGE_IF_PROBLEM,
)
TIMEOUTS_DIFFER_FIX = Text(
    "Once all nodes are members, disarm HA if it is armed, then restart corosync on the differing node"
)
KEY = Text("Setting")
IN_FORCE = Text("Runtime values")
COPIES = Text("Copies of the file: version (digest)")
NODE = Text("Node")
SHARED = verbatim("/etc/pve")
LOCAL = verbatim("/etc/corosync")
LOADED = Text("Loaded")
NOT_CHECKED = Text("not checked")
NOT_RUNNING = Text("stopped")
NONE = Text("none", context="feminine")
FILE = Text("/etc/pve/corosync.conf on {nodes}")
