"""diagnose corosync NODE: why corosync or the cluster file system does not run there, what its file and its log say."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from bot.action import Finding, Level
from bot.actions.diagnose.evidence import ORDER, seen
from bot.actions.diagnose.facts import Facts
from bot.cluster import conf_copies, corosync_show, pmxcfs_log
from bot.cluster.corosync_lint import lint
from bot.cluster.corosync_log_report import findings as log_findings
from bot.cluster.corosync_messages import known
from bot.cluster.journal import LogLine
from bot.cluster.services import COROSYNC, PMXCFS, Service
from bot.cluster.views import START_PMXCFS
from bot.moments import moment
from bot.names import NodeName
from bot.text import Text

_LAST = 40  # lines of the log in which the reason of its end is looked for


def look(facts: Facts) -> Iterator[Finding]:
    for node in facts.nodes:
        yield from _file_system(facts, node)
        yield from _stopped(facts, node)
    yield from conf_copies.findings(facts.copies)
    yield from corosync_show.not_loaded(facts.loaded, facts.local)
    yield from _flaws(facts)


def logged(facts: Facts) -> Iterator[Finding]:
    """What the log tells of the last days, each kind of message once. Where corosync runs again, it is over: a warning."""
    kinds: dict[str, list[Finding]] = {}
    for node, log in facts.log.by_node.items():
        for found in log_findings({node: log}):
            kinds.setdefault(str(found.text.values["meaning"]), []).append(_calmed(facts, node, found))
    for several in kinds.values():
        worst = min(several, key=lambda found: ORDER.index(found.level))
        said = replace(worst, text=LOGGED.fill(meaning=worst.text.values["meaning"]))
        yield seen(said, *(TIMES.fill(**one.text.values) for one in several))


def _calmed(facts: Facts, node: NodeName, found: Finding) -> Finding:
    return replace(found, level=Level.WARNING) if facts.runs(node) and found.level is Level.BAD else found


def _stopped(facts: Facts, node: NodeName) -> Iterator[Finding]:
    """By corosync's own word, where the node is one of a cluster; systemd's says how it ended."""
    file = facts.local.by_node.get(node)
    quorum = facts.quorum.by_node.get(node)
    if quorum is None or quorum.view or (file and file.text is None):
        return
    service = _service(facts, node, COROSYNC)
    reason = _reason(facts, node)
    cure, start = _cure(facts, node, service, reason), START.fill(node=node)
    found = Finding(
        Level.BAD, STOPPED.fill(node=node), cure, ask=f"corosync start --node {node}" if cure == start else ""
    )
    yield seen(found, *_by_systemd(node, COROSYNC, service), *([reason[1]] if reason else []))


def _cure(facts: Facts, node: NodeName, service: Service | None, reason: tuple[Text, Text] | None) -> Text:
    if service and service.load == "masked":
        return UNMASK.fill(node=node)
    file = facts.local.by_node.get(node)
    broken = next((f for f in lint(file.text, node) if f.stops), None) if file and file.text else None
    if broken:
        return FILE_FIRST.fill(node=node, what=broken.what, line=broken.line)
    return reason[0] if reason else START.fill(node=node)


def _reason(facts: Facts, node: NodeName) -> tuple[Text, Text] | None:
    """Of its last lines the worst that is known: what to do about it, and what it was."""
    log = facts.log.by_node.get(node)
    lines = [(known(line.text), line) for line in (log.lines[-_LAST:] if log else ())]
    told = [(meant, line) for meant, line in lines if meant and meant.level is Level.BAD]
    if not told:
        return None
    meant, line = told[0]
    return meant.fix, _quoted(node, line, meant.meaning)


def _quoted(node: NodeName, line: LogLine, meaning: Text) -> Text:
    return LINE.fill(node=node, at=moment(line.at_us), line=line.text[:200], meaning=meaning)


def _file_system(facts: Facts, node: NodeName) -> Iterator[Finding]:
    members = facts.members.by_node.get(node)
    if members is None or members.mounted:
        return
    log = facts.pmxcfs.by_node.get(node)
    told = [(pmxcfs_log.known(line.text), line) for line in (log.lines if log else ())]
    meant = [(known, line) for known, line in told if known]
    fix = meant[-1][0].fix if meant else START_PMXCFS.fill(node=node)
    reasons = [_quoted(node, line, known.meaning) for known, line in meant[-1:]]
    found = Finding(Level.BAD, NO_PMXCFS.fill(node=node), fix)
    yield seen(found, *_by_systemd(node, PMXCFS, _service(facts, node, PMXCFS)), *reasons)


def _service(facts: Facts, node: NodeName, unit: str) -> Service | None:
    found = facts.services.by_node.get(node)
    return found.by_name[unit] if found else None


def _by_systemd(node: NodeName, unit: str, service: Service | None) -> list[Text]:
    if service is None:
        return []
    values = {"load": service.load, "active": service.active, "result": service.result, "status": service.status}
    return [BY_SYSTEMD.fill(node=node, unit=unit, **values)]


def _flaws(facts: Facts) -> Iterator[Finding]:
    """Of the file that corosync reads on each node; one that all have is told once."""
    for node, file in facts.local.by_node.items():
        for flaw in lint(file.text, node) if file.text else ():
            if flaw.level in {Level.BAD, Level.WARNING}:
                nodes = [n for n, other in facts.local.by_node.items() if other.text == file.text]
                where = ", ".join(nodes) if flaw.rule != "local-node" else node
                text = FLAW.fill(nodes=where, line=flaw.line or "–", what=flaw.what)
                yield Finding(flaw.level, text, flaw.fix, ask=_mending(facts, file.text))


def _mending(facts: Facts, text: str | None) -> str:
    """The form writes the cluster's file; one that only a node's own corosync reads is not mended there."""
    return "corosync edit" if text in facts.copies.texts.values() else "corosync lint"


STOPPED = Text(
    code="corosync.not-running",
    en="corosync does not run on {node}: it has no quorum and takes no part in the cluster",
    fr="corosync ne tourne pas sur {node} : il n'a pas de quorum et ne participe pas au cluster",
)
START = Text(
    en="Nothing in its log says that it failed: somebody stopped it. `corosync start --node {node}` (systemctl start corosync)",
    fr="Rien dans son journal ne dit qu'il a échoué : quelqu'un l'a arrêté. `corosync start --node {node}` (systemctl start corosync)",
)
UNMASK = Text(
    en="It is masked, as `expected` leaves it while votes are counted. On {node}: systemctl unmask --runtime corosync; "
    "systemctl start corosync",
    fr="Il est masqué, comme `expected` le laisse pendant le compte des voix. Sur {node} : systemctl unmask --runtime corosync ; "
    "systemctl start corosync",
)
FILE_FIRST = Text(
    en="Correct /etc/corosync/corosync.conf on {node} first, line {line}: {what}",
    fr="Corrigez d'abord /etc/corosync/corosync.conf sur {node}, ligne {line} : {what}",
)
NO_PMXCFS = Text(
    code="pmxcfs.down",
    en="The cluster file system (pmxcfs) does not run on {node}: /etc/pve is empty there, and so are guests and keys",
    fr="Le système de fichiers du cluster (pmxcfs) ne tourne pas sur {node} : /etc/pve y est vide, donc ni machines ni clés",
)
BY_SYSTEMD = Text(
    en="{node}: systemd says of {unit} {load}, {active} (result {result}, last exit {status})",
    fr="{node} : systemd dit de {unit} {load}, {active} (résultat {result}, dernière sortie {status})",
)
LINE = Text(en="{node}, {at}: “{line}”: {meaning}", fr="{node}, {at} : « {line} » : {meaning}")
FLAW = Text(
    code="conf.flaw-on-nodes",
    en="corosync.conf on {nodes}, line {line}: {what}",
    fr="corosync.conf sur {nodes}, ligne {line} : {what}",
)
LOGGED = Text(code="corosync.log-summary", en="corosync's log: {meaning}", fr="Journal de corosync : {meaning}")
TIMES = Text(en="{node}, {times}, last {last}", fr="{node}, {times}, la dernière le {last}")
