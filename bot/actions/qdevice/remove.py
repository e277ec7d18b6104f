"""`qdevice remove [--server]`: checks, plan and reports.

pvecm removes a configured QDevice; its leftovers, or those of an interrupted setup, are cleared node by node.
`--server` then stops and uninstalls qnetd, unless another cluster uses it.
"""

import re
from collections.abc import Iterator
from shlex import quote

from bot.actions.qdevice import common, messages, qnetd_host
from bot.actions.qdevice.facts import Facts, QdeviceState, RemoveArgs
from bot.actions.qdevice.qnetd_host import APT_LOCK_TIMEOUT, RETRY_AFTER_APT
from bot.cluster.changes import guards
from bot.cluster.host import apt
from bot.cluster.host.apt import LOCK_S, AptObstacle
from bot.cluster.quorum.qnetd import NOT_RUNNING, STORE
from bot.core.action import Finding, Json, Report, Severity, Step, Votes, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, suggest
from bot.core.names import NodeName
from bot.core.preconditions import precondition

PACKAGE = "corosync-qnetd"
STOP_TIMEOUT_S, REMOVE_TIMEOUT_S = 150, 600
# qnetd notices disconnected nodes after a short delay. A stopped qnetd has no clients; any other failure to list
# them fails the guard.
_NO_CLIENTS = f"""listed() {{
  said=$(corosync-qnetd-tool -l 2>&1) || case "$said" in
    *{quote(NOT_RUNNING)}*) return ;;
    *) echo "$said: unknown"; return ;;
  esac
  printf '%s' "$said" | sed -n 's/^Cluster "\\(.*\\)":$/\\1/p; t; /^[^[:space:]]/p'
}}
for _ in 1 2 3 4 5 6 7 8 9 10; do
  [ -n "$(listed)" ] || break
  sleep 1
done
is "clusters that are connected" "$(listed)" "" """.rstrip()
# An unreadable certificate store fails the guard.
_NO_OTHER_CERTIFICATES = f"""signed=""
[ ! -e {STORE} ] || signed=$(find {STORE} -maxdepth 1 -name 'cluster-*.crt' ! -name @OWN@)
is "certificates of other clusters" "$signed" "" """.rstrip()

BASE_TIMEOUT_S, PER_NODE_TIMEOUT_S = 60, 100  # systemd waits 90 s for a daemon that does not stop (observed)
SETTLE_S = 40


def server_steps(standing: QdeviceState) -> tuple[Step, ...]:
    """Return the steps that stop and uninstall qnetd, if it is installed."""
    host = qnetd_host.require_qnetd_host(standing)
    if not standing.facts.qnetd.by_node[host].installed:
        return ()
    lines = _server_guards(standing)
    stopped = ("systemctl", "disable", "--now", PACKAGE)
    return (
        Step(host, STOP_QNETD.format(host=host), stopped, guards.build_guard(*lines), STOP_TIMEOUT_S),
        Step(
            host,
            REMOVE_QNETD.format(host=host, package=PACKAGE),
            apt.remove_argv(PACKAGE),
            guards.build_guard(*lines, qnetd_host.removal_guard(PACKAGE)),
            REMOVE_TIMEOUT_S,
        ),
    )


def _server_guards(standing: QdeviceState) -> tuple[str, ...]:
    own_certificate = quote(f"cluster-{_escape_glob(standing.views.name)}.crt")
    there = (qnetd_host.address_guard(standing.device.host),) if standing.device else ()
    return (
        *there,
        precondition(QNETD_IDLE, _NO_CLIENTS),
        precondition(QNETD_UNSHARED, _NO_OTHER_CERTIFICATES.replace("@OWN@", own_certificate)),
    )


def _escape_glob(name: str) -> str:
    """Escape a name for find(1). A wider pattern would hide other clusters' certificates."""
    return re.sub(r"[\\*?\[]", r"\\\g<0>", name)


def check_server(standing: QdeviceState) -> Iterator[Finding]:
    """Refuse `--server` on the wrong host, if other clusters use qnetd, or if apt would remove more."""
    facts, host, device = standing.facts, standing.qnetd_host, standing.device
    queried = (
        (facts.qnetd, messages.FACT_QNETD),
        (facts.certificates, messages.FACT_CERTIFICATES),
        (facts.apt, messages.FACT_APT),
    )
    yield from qnetd_host.check_qnetd_login(standing, device.host if device else "", *queried)
    if host is None:
        return
    yield from _check_other_clusters(standing, host)
    qnetd, trial = facts.qnetd.by_node.get(host), facts.apt.by_node.get(host)
    if qnetd is not None and not qnetd.installed:
        yield Finding(Severity.NOTE, QNETD_NOT_INSTALLED.format(host=host))
    elif qnetd is not None and trial is not None:
        yield from qnetd_host.check_apt(host, PACKAGE, trial)
        if others := [name for name in trial.removed if name != PACKAGE]:
            values = {"host": host, "package": PACKAGE, "others": ", ".join(others)}
            yield blocker(ALSO_REMOVES.format(**values), messages.MANUAL_FIX.format(host=host))


def _check_other_clusters(standing: QdeviceState, host: NodeName) -> Iterator[Finding]:
    """Find other users of qnetd by name. If this cluster has no QDevice, any client is another cluster."""
    own_cluster, facts = standing.views.name, standing.facts
    qnetd, known = facts.qnetd.by_node.get(host), facts.certificates.by_node.get(host)
    connected = [name for name in qnetd.clusters if name != own_cluster or not standing.device] if qnetd else []
    signed = [name for name in known.clusters if name != own_cluster] if known else []
    if connected:
        text = OTHERS_CONNECTED.format(host=host, clusters=", ".join(connected))
        yield blocker(text, messages.WITHOUT_SERVER)
    if signed:
        yield blocker(
            OTHERS_SIGNED.format(host=host, clusters=", ".join(signed)), messages.DROP_SIGNED.format(host=host)
        )


def check(args: RemoveArgs, facts: Facts) -> list[Finding]:
    standing = QdeviceState(facts)
    return common.check_prerequisites(standing) or [
        *common.check_cluster(standing),
        *_check_removal(args, standing),
        *(check_server(standing) if args.server else ()),
    ]


def _check_removal(args: RemoveArgs, standing: QdeviceState) -> Iterator[Finding]:
    device = standing.device
    if device is not None:
        yield from common.check_node_ssh(standing)
        yield from _check_margin(standing)
        if failing := [node for node in standing.failing_nodes if node not in standing.facts.daemon.errors]:
            yield Finding(Severity.WARNING, NOT_WORKING.format(host=device.host, nodes=", ".join(failing)))
        yield Finding(Severity.NOTE, SLOW)
    elif _has_node_state(standing):
        for node, paths in standing.leftovers.items():
            yield Finding(Severity.WARNING, LEFTOVERS.format(node=node, paths=", ".join(paths)))
        yield from (Finding(Severity.NOTE, _DAEMON_FAILED.format(node=node)) for node in standing.failed_daemons)
    elif not (args.server and _has_qnetd(standing)):
        yield blocker(NOTHING_TO_REMOVE, messages.STATUS)


def _has_qnetd(standing: QdeviceState) -> bool:
    """Return whether qnetd is or may be installed. `check_server` reports an unknown state."""
    qnetd = standing.facts.qnetd.by_node.get(standing.qnetd_host) if standing.qnetd_host else None
    return qnetd is None or qnetd.installed


def _check_margin(standing: QdeviceState) -> Iterator[Finding]:
    if standing.votes_with(0).survives == 0:
        yield Finding(Severity.WARNING, NO_MARGIN.format(nodes=len(standing.nodes)))


def summarize(args: RemoveArgs, facts: Facts) -> Text:
    standing = QdeviceState(facts)
    if not args.server:
        return _cluster_summary(standing)
    host = standing.qnetd_host or "?"
    return (
        AND_SERVER.format(what=_cluster_summary(standing), host=host)
        if _has_node_state(standing)
        else SERVER.format(host=host)
    )


def _cluster_summary(standing: QdeviceState) -> Text:
    name = standing.views.name
    if standing.device is None:
        return SUMMARY_CLEANUP.format(cluster=name)
    return SUMMARY.format(host=standing.device.host, cluster=name)


def _has_node_state(standing: QdeviceState) -> bool:
    """Return whether there is anything to remove on the nodes."""
    return bool(standing.device or standing.leftovers or standing.running_daemons or standing.failed_daemons)


def plan(args: RemoveArgs, facts: Facts) -> tuple[Step, ...]:
    standing = QdeviceState(facts)
    return (*node_steps(standing), *(server_steps(standing) if args.server else ()))


def node_steps(standing: QdeviceState) -> tuple[Step, ...]:
    if standing.device is None:
        return common.cleanup_steps(standing)
    return (_remove_step(standing), *common.steps_after_removal(standing))


def _remove_step(standing: QdeviceState) -> Step:
    limit_s = BASE_TIMEOUT_S + PER_NODE_TIMEOUT_S * len(standing.nodes)
    argv = ("pvecm", "qdevice", "remove")
    return Step(standing.executor, REMOVE, argv, guards.build_guard(*standing.guards()), limit_s)


def preconditions(args: RemoveArgs, facts: Facts) -> dict[str, Json]:
    standing = QdeviceState(facts)
    return {**standing.preconditions(), **({"server": standing.qnetd_host} if args.server else {})}


def predict_votes(_args: RemoveArgs, facts: Facts) -> tuple[Votes | None, Votes | None]:
    standing = QdeviceState(facts)
    if not standing.ring:
        return None, None
    return standing.current_votes(), standing.votes_with(0) if standing.device else standing.current_votes()


def describe_undo(args: RemoveArgs, facts: Facts) -> Text:
    device = QdeviceState(facts).device
    prepare = " --prepare" if args.server else ""
    return UNDO.format(host=device.host, prepare=prepare) if device else NOT_UNDONE


def server_findings(now: QdeviceState) -> Iterator[Finding]:
    """Report the state of qnetd after `--server`: a single note if it was removed."""
    host = now.qnetd_host
    qnetd = now.facts.qnetd.by_node.get(host) if host else None
    if host is None or qnetd is None:
        yield Finding(Severity.UNKNOWN, QNETD_UNKNOWN.format(host=host or "?"))
    elif not qnetd.installed:
        yield Finding(Severity.NOTE, QNETD_REMOVED.format(host=host))
    elif qnetd.running:
        yield Finding(Severity.WARNING, QNETD_RUNNING.format(host=host))
    else:
        yield Finding(Severity.WARNING, QNETD_STOPPED.format(host=host), START.format(host=host))
    if qnetd is not None and qnetd.installed:
        yield from _explain_qnetd_kept(now)


def is_qnetd_removed(now: QdeviceState) -> bool:
    qnetd = now.facts.qnetd.by_node.get(now.qnetd_host) if now.qnetd_host else None
    return qnetd is not None and not qnetd.installed


def _explain_qnetd_kept(now: QdeviceState) -> Iterator[Finding]:
    """Report the apt problems or other clusters that prevented the removal."""
    host, facts = now.qnetd_host, now.facts
    trial = facts.apt.by_node.get(host) if host else None
    if trial is not None and trial.obstacle is AptObstacle.LOCKED:
        yield Finding(
            Severity.WARNING, APT_LOCK_TIMEOUT.format(host=host, said=trial.said, seconds=LOCK_S), RETRY_AFTER_APT
        )
    if trial is not None and trial.obstacle is AptObstacle.UNFINISHED:
        yield Finding(
            Severity.WARNING,
            QNETD_DPKG_INTERRUPTED.format(host=host, said=trial.said),
            messages.REPAIR_DPKG.format(host=host),
        )
    qnetd, known = (
        facts.qnetd.by_node.get(host) if host else None,
        facts.certificates.by_node.get(host) if host else None,
    )
    others = sorted({*(qnetd.clusters if qnetd else ()), *(known.clusters if known else ())} - {now.views.name})
    if others:
        yield Finding(
            Severity.WARNING, QNETD_IN_USE.format(host=host, clusters=", ".join(others)), messages.WITHOUT_SERVER
        )


def report(args: RemoveArgs, before: Facts, after: Facts) -> Report:
    now = QdeviceState(after)
    if not now.ring or now.views.file is None:
        return Report(Severity.UNKNOWN, STATE_UNKNOWN, next=(suggest("status"),), data={"removed": None})
    findings = (*_leftover_findings(now), *_unanswered_findings(now))
    there = tuple(server_findings(now)) if args.server else ()
    is_complete = not findings and (not args.server or is_qnetd_removed(now))
    level = Severity.BAD if now.device else Severity.GOOD if is_complete else Severity.WARNING
    text = STILL_CONFIGURED if now.device else REMOVED_WITH_LEFTOVERS if findings else REMOVED
    stays = () if now.device else tuple(_qnetd_host_note(QdeviceState(before)))
    return Report(
        level,
        _headline(text, now),
        findings=(*findings, *there, *stays),
        next=(suggest("status"),),
        data=_data(now, done=not findings),
    )


def failure_report(args: RemoveArgs, _before: Facts, after: Facts, number: int) -> Report:
    """Report what remains. Running the same command again removes it."""
    now = QdeviceState(after)
    if not now.ring or now.views.file is None:
        return Report(Severity.UNKNOWN, STATE_UNKNOWN, next=(suggest("status"),), data={"removed": None})
    findings = (*_leftover_findings(now), *_unanswered_findings(now))
    level = Severity.BAD if now.device or findings else Severity.WARNING
    text = STILL_CONFIGURED if now.device else PARTLY_REMOVED if findings else REMOVED
    retry = f"qdevice remove{' --server' if args.server else ''}"
    there = tuple(server_findings(now)) if args.server else ()
    is_left = now.device or findings or (args.server and not is_qnetd_removed(now))
    commands = ("qdevice status", retry) if is_left else ("status",)
    return Report(
        level,
        _headline(text, now),
        findings=(*findings, *there, Finding(Severity.NOTE, LOCK)),
        next=tuple(suggest(each) for each in commands),
        data={**_data(now, done=not findings), "step": number + 1},
    )


def _qnetd_host_note(before: QdeviceState) -> Iterator[Finding]:
    """Point out what pvecm leaves on the qnetd host, which the bot does not delete."""
    if before.device is not None:
        yield Finding(Severity.NOTE, HOST_FILES_NOT_CHECKED.format(host=before.device.host, cluster=before.views.name))


def _leftover_findings(now: QdeviceState) -> Iterator[Finding]:
    for node, paths in now.leftovers.items():
        yield Finding(
            Severity.NOTE if now.device else Severity.WARNING, FILES_LEFT.format(node=node, paths=", ".join(paths))
        )
    if now.device is None:
        yield from (Finding(Severity.WARNING, DAEMON_RUNNING.format(node=node)) for node in now.running_daemons)
        for node in now.failed_daemons:
            text = _DAEMON_FAILED.format(node=node)
            yield Finding(Severity.WARNING, text, _RESET_FAILED.format(node=node), command="qdevice remove")
    for node, view in now.ring.items():
        conf = now.facts.conf.by_node.get(node)
        nodes = sum(each.votes for each in conf.nodes.values()) if conf else None
        if now.device is None and ((view.qdevice and view.qdevice.cast) or (nodes and view.expected > nodes)):
            yield Finding(Severity.WARNING, VOTES_STILL_EXPECTED.format(node=node, expected=view.expected))


def _unanswered_findings(now: QdeviceState) -> Iterator[Finding]:
    facts = now.facts
    for node in now.unanswered(facts.quorum, facts.conf, facts.daemon, facts.store, facts.unit):
        yield Finding(Severity.WARNING, NODE_STATE_UNKNOWN.format(node=node))


def _headline(text: Text, now: QdeviceState) -> Text:
    view = now.view
    values = {"present": view.total, "expected": view.expected, "needed": view.needed}
    return text.format(cluster=now.views.name, host=now.device.host if now.device else "", **values)


def _data(now: QdeviceState, *, done: bool) -> dict[str, Json]:
    return {"removed": now.device is None, "clean": done and now.device is None, "traces": [*now.leftovers]}


NOTHING_TO_REMOVE = Text("No QDevice is configured, and no node has leftovers", code="qdevice.nothing-to-remove")

OTHERS_CONNECTED = Text("qnetd on {host} serves other clusters: {clusters}", code="qdevice.qnetd-other-clients")
OTHERS_SIGNED = Text(
    "qnetd on {host} has signed certificates for other clusters, which may still need it: {clusters}",
    code="qdevice.qnetd-other-certs",
)
ALSO_REMOVES = Text("Removing {package} from {host} would also remove: {others}", code="qdevice.apt-removes-others")

STOP_QNETD = Text("Stop and disable qnetd on {host}")
REMOVE_QNETD = Text("Remove {package} from {host}")

QNETD_NOT_INSTALLED = Text(
    "qnetd is not installed on {host}, so there is nothing to uninstall", code="qdevice.qnetd-not-installed"
)

NOT_WORKING = Text(
    "The QDevice on {host} does not work on {nodes}, but still counts toward expected votes",
    code="qdevice.remove-not-working",
)
SLOW = Text(
    "Output may pause for 90 s per node while corosync-qdevice stops",
    code="qdevice.remove-slow",
    traits=FindingTrait.INFORMATIONAL,
)
LEFTOVERS = Text(
    "Leftovers from an interrupted setup will be deleted on {node}: {paths}", code="qdevice.remove-leftovers"
)
NO_MARGIN = Text("Without the QDevice, this {nodes}-node cluster tolerates no failure", code="qdevice.remove-no-margin")

SUMMARY = Text("Remove the QDevice (qnetd on {host}) from {cluster}")
SUMMARY_CLEANUP = Text("Clean up an interrupted QDevice setup in {cluster}")
AND_SERVER = Text("{what}; then stop and remove qnetd on {host}")
SERVER = Text("Stop and remove qnetd on {host}")
REMOVE = Text("Remove the QDevice from corosync.conf and its certificates from all nodes")
UNDO = Text("{suggestion}, which creates new certificates").suggest("qdevice setup {host}{prepare:words}")
NOT_UNDONE = Text("Cannot be undone, but only unused files are removed")

QNETD_UNKNOWN = Text("Cannot check whether qnetd is still installed on {host}", code="qdevice.qnetd-unknown")
QNETD_REMOVED = Text(
    "corosync-qnetd is no longer installed on {host}; its CA remains in /etc/corosync/qnetd",
    code="qdevice.qnetd-removed",
)
QNETD_RUNNING = Text("qnetd is still running on {host}", code="qdevice.qnetd-still-running")
QNETD_STOPPED = Text("qnetd on {host} is stopped but still installed", code="qdevice.qnetd-still-installed")
START = Text("To start it again, run on {host}: systemctl enable --now corosync-qnetd")
QNETD_IN_USE = Text("Other clusters may now depend on qnetd: {clusters}", code="qdevice.qnetd-in-use")
QNETD_DPKG_INTERRUPTED = Text(
    "dpkg on {host} has an unfinished operation: {said}", code="qdevice.qnetd-dpkg-interrupted"
)

STATE_UNKNOWN = Text("Cannot check whether the QDevice was removed")
HOST_FILES_NOT_CHECKED = Text(
    "pvecm does not clean up {host}. Not checked: whether a node's root key is still in /root/.ssh/authorized_keys there, "
    "or the certificate of {cluster} in /etc/corosync/qnetd/nssdb. Remove them if they are there and unused",
    code="qdevice.host-files-not-checked",
)
REMOVED = Text(
    "The QDevice was removed from {cluster}, with no leftovers on the nodes: {present} of {expected} votes, "
    "{needed} needed"
)
REMOVED_WITH_LEFTOVERS = Text(
    "The QDevice was removed from {cluster}, but cleanup is incomplete: {present} of {expected} votes, {needed} needed"
)
PARTLY_REMOVED = Text("corosync.conf has no QDevice, but cleanup is incomplete; run the command again to finish")
STILL_CONFIGURED = Text("The QDevice on {host} is still configured: {present} of {expected} votes, {needed} needed")
FILES_LEFT = Text("{node} has {paths}", code="qdevice.remove-files-left")
DAEMON_RUNNING = Text("corosync-qdevice is still running on {node}", code="qdevice.daemon-still-running")
_DAEMON_FAILED = Text("systemd still lists corosync-qdevice as failed on {node}", code="qdevice.daemon-left-failed")
_RESET_FAILED = Text(
    "Quorum is not affected. To clear it, repeat `qdevice remove`, or run on {node}: systemctl reset-failed corosync-qdevice"
)
VOTES_STILL_EXPECTED = Text(
    "{node} still counts the QDevice and expects {expected} votes", code="qdevice.votes-still-expected"
)
NODE_STATE_UNKNOWN = Text("Cannot check {node} for leftovers", code="qdevice.remove-state-unknown")
LOCK = Text(
    "The next change may fail with “got lock request timeout”: a stale pvecm lock expires after 120 s",
    code="qdevice.remove-lock-held",
)

QNETD_IDLE = Text("qnetd has no clients")
QNETD_UNSHARED = Text("qnetd has no other cluster's certificate")
