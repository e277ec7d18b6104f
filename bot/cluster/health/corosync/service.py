"""Explain why corosync is not running, from its systemd unit, configuration and log."""

import re
from collections.abc import Iterator

from bot.cluster.conf import files
from bot.cluster.conf.lint.engine import ENGINE_CODES, MESSAGE_MODULES, lint
from bot.cluster.corosync.log_messages import COROSYNC_MESSAGES, match_corosync_message
from bot.cluster.corosync.show import NOT_LOADED
from bot.cluster.health.corosync import network
from bot.cluster.health.declaration import InRollout, InStatus, Topic, codes_in, declare
from bot.cluster.health.evidence import log_evidence, unit_evidence, with_evidence
from bot.cluster.health.facts import Facts
from bot.cluster.health.pmxcfs import ALSO_ENABLE, explain_outage
from bot.cluster.host.services import COROSYNC, Service
from bot.cluster.parsing.journal import LogLine, lines_after
from bot.cluster.quorum.views import NO_PMXCFS
from bot.core.action import Finding, Severity, Subject
from bot.core.finding_traits import FindingTrait, declare_traits
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName

STARTING = re.compile(r"Starting [Cc]orosync|Corosync Cluster Engine .*starting up")
_EXIT = re.compile(r"exiting with status|Main process exited, code=exited")
# corosync 3.1, exec/totemconfig.c, read_keyfile
_BAD_KEY = re.compile(r"Could not (?:open|read) \S*authkey|Could only read \d+ bits")
_CRASHES = frozenset({"signal", "core-dump", "oom-kill", "watchdog"})
_LOG_TAIL_LINES = 40  # searched for the reason why corosync exited


def check(facts: Facts) -> Iterator[Finding]:
    for node in facts.nodes:
        yield from explain_outage(facts, node)
        yield from _explain_stopped(facts, node)
    yield from files.check_copies(facts.copies)
    yield from network.check_loaded_conf(facts)
    yield from _lint_findings(facts)


def check_log(facts: Facts) -> Iterator[Finding]:
    """Report each kind of recent log message once. Errors become warnings where corosync is running again."""
    return network.check_log(facts)


def _explain_stopped(facts: Facts, node: NodeName) -> Iterator[Finding]:
    """Explain why corosync is stopped on a cluster member, using systemd's result and the log."""
    file = facts.local.by_node.get(node)
    quorum = facts.quorum.by_node.get(node)
    if quorum is None or quorum.view or (file and file.text is None):
        return
    services, log = facts.services.by_node.get(node), facts.log.by_node.get(node)
    service = services.by_name[COROSYNC] if services else None
    has_crashed = service is not None and service.result in _CRASHES
    line = _fatal_line(lines_after(log.lines, STARTING)[-_LOG_TAIL_LINES:]) if log and not has_crashed else None
    fix = _start_obstacle(facts, node, service) or (_error_fix(line) if line else None)
    is_clean = service is not None and not service.is_running and not service.failed
    ask = f"corosync start --node {node}" if fix is None and (has_crashed or is_clean) else ""
    fix = fix or (CRASHED if has_crashed else START if is_clean else INSPECT)
    if facts.causes.is_disabled(node, COROSYNC):
        fix = join_texts((fix.format(node=node, only=node), ALSO_ENABLE.format(node=node, unit=COROSYNC)), ". ")
    evidence = unit_evidence(node, COROSYNC, service)
    if line:
        message = match_corosync_message(line.text)
        evidence.append(log_evidence(node, line, message.meaning if message else None))
    yield with_evidence(
        Finding(
            Severity.BAD,
            STOPPED.format(node=node),
            fix.format(node=node, only=node),
            command=ask,
            subject=Subject((node,)),
        ),
        *evidence,
    )


def has_unreadable_key(facts: Facts, node: NodeName) -> bool:
    """Return whether corosync's last start failed on its authkey."""
    log = facts.log.by_node.get(node)
    return log is not None and any(_BAD_KEY.search(line.text) for line in lines_after(log.lines, STARTING))


def _start_obstacle(facts: Facts, node: NodeName, service: Service | None) -> Text | None:
    if service and service.load == "masked":
        return UNMASK
    file = facts.local.by_node.get(node)
    broken = next((f for f in lint(file.text, node) if f.prevents_start), None) if file and file.text else None
    return FIX_CONF_FIRST.format(what=broken.what, line=broken.line) if broken else None


def _fatal_line(lines: tuple[LogLine, ...]) -> LogLine | None:
    """Find why the last run ended: a known fatal message, or else the line before the error exit."""
    if any("exiting normally" in line.text for line in lines):
        # corosync 3.1.9 also logs a normal exit when it stops itself because its config_version is old.
        meanings = {message.meaning.code: line for line in lines if (message := match_corosync_message(line.text))}
        return meanings.get("corosync.log-version-mismatch")
    end = next((index for index, line in enumerate(lines) if _EXIT.search(line.text)), None)
    fatal = [
        line for line in lines[:end] if (message := match_corosync_message(line.text)) and message.level is Severity.BAD
    ]
    if fatal:
        return fatal[-1]
    return None if end is None else lines[max(0, end - 1)]


def _error_fix(line: LogLine) -> Text:
    if _BAD_KEY.search(line.text):
        return COPY_KEY
    message = match_corosync_message(line.text)
    return message.fix if message and message.level is Severity.BAD and not _EXIT.search(line.text) else INSPECT


def _lint_findings(facts: Facts) -> Iterator[Finding]:
    """Lint each node's local corosync.conf. Identical files give identical findings, which are reported once."""
    for node, file in facts.local.by_node.items():
        for issue in lint(file.text, node) if file.text else ():
            if issue.level in {Severity.BAD, Severity.WARNING}:
                nodes = [n for n, other in facts.local.by_node.items() if other.text == file.text]
                where = tuple(nodes) if issue.rule != "local-node" else (node,)
                text = LINT_ISSUE.format(nodes=", ".join(where), line=issue.line or "–", what=issue.what).with_code(
                    issue.what.code
                )
                yield Finding(
                    issue.level, text, issue.fix, command=_fix_command(facts, file.text), subject=Subject(where)
                )


def _fix_command(facts: Facts, text: str | None) -> str:
    """Suggest `corosync edit` only if it can help: it writes the shared file, not a differing local copy."""
    is_editable = facts.views.best is not None and facts.views.best.quorate and not facts.views.missing()
    return "corosync edit" if is_editable and text in facts.copies.texts.values() else "corosync lint"


STOPPED = Text(
    "corosync is not running on {node}: the node is out of the cluster and has no quorum",
    code="corosync.not-running",
    traits=FindingTrait.ABOUT_MEMBERSHIP
    | FindingTrait.CAUSED_BY_SHUTDOWN
    | FindingTrait.OUTAGE_IF_PROBLEM
    | FindingTrait.IMPACT_PART_OF_NODE,
)
START = Text("corosync was stopped cleanly. Start it with `corosync start --node {node}` (systemctl start corosync)")
UNMASK = Text(
    "corosync is masked, possibly by `expected`. On {node}: systemctl unmask --runtime corosync; systemctl "
    "start corosync. If it was masked permanently, omit --runtime"
)
FIX_CONF_FIRST = Text("Correct /etc/corosync/corosync.conf on {node} first, line {line}: {what}")
CRASHED = Text(
    "corosync crashed or was killed. Start it with `corosync start --node {node}`, then check the kernel log for "
    "segfaults and out-of-memory kills: {log_command}"
).suggest_log("journalctl -k")
COPY_KEY = Text(
    "Copy /etc/corosync/authkey from a working member to {node} (owner root, mode 0400), then start corosync"
)
INSPECT = (
    Text("Fix the error that {log_command} shows on {node}, then start corosync. Full log: {suggestion}")
    .suggest("corosync log {only}")
    .suggest_log("systemctl status corosync")
    .format(only="")
)
LINT_ISSUE = Text("corosync.conf on {nodes}, line {line}: {what}")

_LOG_CODES = tuple(message.meaning.code for message in COROSYNC_MESSAGES)
_CONF_CODES = (*codes_in(files, *MESSAGE_MODULES), *ENGINE_CODES)
for _code in _CONF_CODES:
    declare_traits(_code, FindingTrait.ABOUT_COROSYNC_CONF | FindingTrait.IMPACT_REDUNDANCY)

_TOPIC = Topic(
    "corosync",
    Text("corosync (state, configuration, log)"),
    lambda facts: (facts.services, facts.shared, facts.local, facts.loaded, facts.log, facts.packages),
)
# The watch reports their effect, through `membership`.
CHECK = declare(
    "corosync",
    check,
    _TOPIC,
    status=InStatus.CAUSES,
    rollout=InRollout.HALT,
    is_on_cards=True,
    without_alert=(STOPPED.code,),
    passes_on=(*_CONF_CODES, NOT_LOADED.code, NO_PMXCFS.code),
)
LOG_CHECK = declare(
    "corosync-log",
    check_log,
    _TOPIC,
    status=InStatus.STORED,
    rollout=InRollout.HALT,
    traits=FindingTrait.FROM_COROSYNC_LOG | FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.PAST,
    passes_on=_LOG_CODES,
    advice=_LOG_CODES,
)
