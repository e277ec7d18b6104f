"""`qdevice setup IP`: checks, plan and reports."""

from collections.abc import Iterator
from dataclasses import replace
from enum import StrEnum
from shlex import join, quote

from bot.actions.qdevice import common, messages, prepare
from bot.actions.qdevice.facts import Facts, QdeviceState, SetupArgs
from bot.actions.qdevice.prepare import check_preparation
from bot.cluster.changes import guards
from bot.cluster.conf.lint.quorum import QDEVICE_CONFLICTS
from bot.cluster.host.network.reachability import Port, PortState
from bot.cluster.host.ssh_trust import LOGIN, LoginStatus
from bot.cluster.quorum.qdevice import NSS_DB
from bot.cluster.quorum.qnetd_evidence import QNETD_PORT, QnetdCause, explain_dropped_packets
from bot.core.action import CodeBlock, Finding, Json, Report, Severity, Step, Votes, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, suggest
from bot.core.preconditions import precondition
from bot.core.wording.enrollment import init_command

SETUP_TIMEOUT_S = 180  # took 11 s with two nodes; pvecm waits up to 10 s for the corosync.conf lock
SETTLE_S = 60
_NO_STORE = f"""[ -z "$(ls -d {NSS_DB} 2>/dev/null)" ] || {{ echo "{NSS_DB} is there" >&2; exit 1; }}"""


def device_votes(nodes: int) -> int:
    """Return the votes that pvecm gives a QDevice (pvecm.pm).

    An even node count gets 1 (ffsplit); an odd count gets one less than the number of nodes (lms).
    """
    return nodes - 1 if nodes % 2 else 1


def check(args: SetupArgs, facts: Facts) -> list[Finding]:
    standing = QdeviceState(facts)
    return common.check_prerequisites(standing) or [
        *common.check_cluster(standing),
        *_check_conf(standing),
        *_check_leftovers(args, standing),
        *_check_node_count(args, standing),
        *_check_address(args, standing),
        *(check_preparation(standing, args.address) if args.prepare else _check_packages(args, standing)),
        *_check_port(args, standing),
        *common.check_node_ssh(standing),
        *_check_root_login(args, standing),
        *_check_cluster_name(args, standing),
        *_notes(args),
    ]


def _check_conf(standing: QdeviceState) -> Iterator[Finding]:
    device = standing.device
    if device is not None and standing.failing_nodes:
        nodes = ", ".join(standing.failing_nodes)
        yield blocker(HALF_CONFIGURED.format(host=device.host, nodes=nodes), messages.UNDO_HALF)
    elif device is not None:
        yield blocker(CONFIGURED.format(host=device.host), messages.REMOVE_FIRST)
    for key in QDEVICE_CONFLICTS:
        setting = standing.conf.root.last("quorum", key) if standing.conf else None
        if setting is not None and setting.int_value:
            values = {"key": key, "value": setting.value}
            yield blocker(INCOMPATIBLE_OPTION.format(**values), messages.DROP_MODE.format(key=key))


def _check_leftovers(args: SetupArgs, standing: QdeviceState) -> Iterator[Finding]:
    """Report the files of an interrupted setup. If a QDevice is configured, they belong to it."""
    for node, paths in standing.leftovers.items() if standing.device is None else ():
        text = LEFTOVERS.format(node=node, paths=", ".join(paths))
        yield Finding(Severity.WARNING, text, CLEARED) if args.force else blocker(text, messages.UNDO_LEFTOVERS)


def _check_node_count(args: SetupArgs, standing: QdeviceState) -> Iterator[Finding]:
    nodes = len(standing.nodes)
    if nodes % 2 == 0:
        return
    worth, alone = device_votes(nodes), standing.votes_with(0)
    values = {"nodes": nodes, "alone": alone.survives, "worth": worth, "expected": alone.expected + worth}
    text = ODD.format(**values)
    yield Finding(Severity.WARNING, text) if args.force else blocker(text, messages.FORCE)


def _check_address(args: SetupArgs, standing: QdeviceState) -> Iterator[Finding]:
    address, network, address_fact = args.address, args.network, standing.facts.addresses
    owner = standing.owner_of(address)
    if owner is not None:
        yield blocker(ADDRESS_IN_CLUSTER.format(address=address, node=owner), messages.MOVE_OUT)
    yield from common.require_fact(standing, address_fact, messages.FACT_ADDRESSES)
    if network is None:
        return
    if not network.contains(address):
        yield blocker(OUTSIDE_NETWORK.format(address=address, network=network), messages.OTHER_NETWORK)
    for node, addresses in address_fact.by_node.items():
        if node in standing.nodes and addresses.address_in(network.network) is None:
            yield blocker(NOT_IN_NETWORK.format(node=node, network=network), messages.OTHER_NETWORK)


def _check_packages(args: SetupArgs, standing: QdeviceState) -> Iterator[Finding]:
    for node, daemon in standing.facts.daemon.by_node.items():
        if node in standing.nodes and not daemon.installed:
            yield _suggest_prepare(
                args, standing, blocker(NO_PACKAGE.format(node=node), messages.INSTALL.format(node=node))
            )


def _suggest_prepare(args: SetupArgs, standing: QdeviceState, finding: Finding) -> Finding:
    """Mention `--prepare` in the fix, and offer a button if the bot has a login on the qnetd host."""
    if args.prepare:
        return finding
    enroll = messages.OR_ENROLL.format(command=init_command(args.address, qdevice=True))
    fix = (messages.OR_PREPARE if standing.qnetd_host else enroll).format(fix=finding.fix)
    return replace(
        finding, fix=fix, command=args.command_line(prepare=True) if standing.is_qnetd_address(args.address) else ""
    )


def _check_port(args: SetupArgs, standing: QdeviceState) -> Iterator[Finding]:
    paths = standing.facts.paths
    yield from common.require_fact(standing, paths, messages.FACT_REACHABILITY)
    port = Port(args.address, QNETD_PORT)
    evidence = standing.qnetd_evidence
    needs_start = prepare.needs_qnetd_start(standing)
    for state, nodes in evidence.group_nodes(sorted(paths.by_node), port).items():
        if state in {None, PortState.OPEN} or (args.prepare and state is PortState.REFUSED and needs_start):
            continue
        cause: QnetdCause | None
        if args.prepare and needs_start:  # the plan would start qnetd, but its port would stay out of reach
            cause = explain_dropped_packets(port, nodes)
        else:
            cause = evidence.explain(port, state, nodes)
        if cause is None:
            continue
        text = PORT_CLOSED.format(node=", ".join(nodes), address=args.address, port=QNETD_PORT, cause=cause.text)
        closed = blocker(text, cause.fix)
        yield _suggest_prepare(args, standing, closed) if needs_start and not cause.has_failed else closed


def _check_root_login(args: SetupArgs, standing: QdeviceState) -> Iterator[Finding]:
    """Require a non-interactive login to the qnetd host with the executor's RSA key."""
    executor, facts = standing.executor, standing.facts
    values = {"executor": executor, "address": args.address}
    own_key, trust = facts.own_key.by_node.get(executor), facts.trust.by_node.get(executor)
    yield from common.require_fact(standing, facts.own_key, messages.FACT_KEY)
    if own_key is not None and own_key.key is None:
        yield blocker(NO_ROOT_KEY.format(node=executor), messages.MAKE_KEY.format(node=executor))
        return
    tried = trust.tried.get(args.address) if trust else None
    if tried is None or tried.way is LoginStatus.OPEN or (args.prepare and tried.way is not LoginStatus.OTHER):
        return
    refusal = blocker(
        _LOGIN_REFUSALS[tried.way].format(said=tried.said or "?", **values), messages.COPY_KEY.format(**values)
    )
    yield refusal if tried.way is LoginStatus.OTHER else _suggest_prepare(args, standing, refusal)


def _check_cluster_name(args: SetupArgs, standing: QdeviceState) -> Iterator[Finding]:
    """Refuse if qnetd serves another cluster with this name. Checked only if the bot has a login there."""
    host, name = standing.qnetd_host, standing.views.name
    if host is None or not standing.is_qnetd_address(args.address) or standing.device is not None:
        return
    qnetd, known = standing.facts.qnetd.by_node.get(host), standing.facts.certificates.by_node.get(host)
    if qnetd is not None and name in qnetd.clusters:
        yield blocker(SAME_NAME.format(host=host, cluster=name), messages.RENAME)
    elif known is not None and name in known.clusters:
        yield Finding(Severity.WARNING, SIGNED_BEFORE.format(host=host, cluster=name))


def _notes(args: SetupArgs) -> Iterator[Finding]:
    yield Finding(Severity.WARNING, MUST_BE_EXTERNAL.format(address=args.address))
    yield Finding(Severity.NOTE, HARMLESS)
    if args.network is not None:
        yield Finding(Severity.NOTE, NETWORK_UNUSED)


def summarize(args: SetupArgs, facts: Facts) -> Text:
    standing = QdeviceState(facts)
    return SUMMARY.format(address=args.address, cluster=standing.views.name)


def plan(args: SetupArgs, facts: Facts) -> tuple[Step, ...]:
    standing = QdeviceState(facts)
    first = prepare.preparation_steps(standing, args.address) if args.prepare else ()
    last = prepare.revocation_steps(standing, args.address) if args.prepare else ()
    return (*common.cleanup_steps(standing), *first, _setup_step(args, standing), *last)


def _setup_step(args: SetupArgs, standing: QdeviceState) -> Step:
    network = ("--network", args.network) if args.network else ()
    force = ("--force",) if args.force else ()
    return Step(
        standing.executor,
        SETUP.format(address=args.address),
        ("pvecm", "qdevice", "setup", args.address, *network, *force),
        guards.build_guard(
            *standing.guards(), precondition(NO_CERTIFICATES, _NO_STORE), root_login_guard(args.address)
        ),
        SETUP_TIMEOUT_S,
    )


def root_login_guard(address: str) -> str:
    """Return a guard line that tests the login that pvecm uses; pvecm itself would hang at a prompt."""
    login = join([*LOGIN, f"root@{address}", "true"])
    return precondition(
        ROOT_LOGIN_WORKS.format(address=address),
        f"timeout 10 {login} || {{ echo 'no login as root on' {quote(address)} >&2; exit 1; }}",
    )


def preconditions(args: SetupArgs, facts: Facts) -> dict[str, Json]:
    standing = QdeviceState(facts)
    prepared = {"prepare": prepare.preconditions(standing, args.address)} if args.prepare else {}
    return {**standing.preconditions(), "address": args.address, **prepared}


def predict_votes(_args: SetupArgs, facts: Facts) -> tuple[Votes | None, Votes | None]:
    standing = QdeviceState(facts)
    if not standing.ring:
        return None, None
    return standing.current_votes(), standing.votes_with(device_votes(len(standing.nodes)))


def describe_undo(args: SetupArgs, _facts: Facts) -> Text:
    return UNDO_ALL if args.prepare else UNDO


class SetupProgress(StrEnum):
    """How far a setup got, judging by the current state of all nodes."""

    NOTHING = "nothing changed"
    TRACES = "certificates, but no device"
    COUNTED = "its vote is expected, and not given everywhere"
    WORKS = "works on every node"
    UNSEEN = "not seen"


def report(args: SetupArgs, before: Facts, after: Facts) -> Report:
    now = QdeviceState(after)
    state = detect_progress(now)
    missing = (*_verify_nodes(now), *_verify_qnetd(args, now))
    level = _LEVELS[state] if state is not SetupProgress.WORKS else Severity.WARNING if missing else Severity.GOOD
    return Report(
        level,
        _headline(HEADLINES[state], args, now),
        findings=(*missing, *(_remaining_logins(args, before, now) if state is SetupProgress.WORKS else ())),
        next=tuple(suggest(each) for each in ("qdevice status", "status")),
        data=_data(now, state),
    )


def failure_report(args: SetupArgs, before: Facts, after: Facts, number: int) -> Report:
    now = QdeviceState(after)
    state = detect_progress(now)
    level = Severity.WARNING if state in {SetupProgress.NOTHING, SetupProgress.WORKS} else _LEVELS[state]
    retry = args.command_line(prepare=args.prepare)
    findings = (
        *_verify_nodes(now),
        *_leftover_findings(now),
        *_quorum_findings(now, state),
        *_preparation_findings(args, QdeviceState(before), now),
    )
    commands = {
        SetupProgress.NOTHING: (retry,),
        SetupProgress.TRACES: ("qdevice remove", retry),
        SetupProgress.COUNTED: ("qdevice status", "qdevice remove", retry),
        SetupProgress.WORKS: ("qdevice status",),
        SetupProgress.UNSEEN: ("status", "qdevice status"),
    }[state]
    return Report(
        level,
        _headline(FAILURE_HEADLINES[state], args, now),
        findings=(*findings, Finding(Severity.NOTE, LOCK)),
        code=tuple(_manual_commands(now, state)),
        next=tuple(suggest(each) for each in commands),
        data={**_data(now, state), "step": number + 1},
    )


def _preparation_findings(args: SetupArgs, before: QdeviceState, now: QdeviceState) -> Iterator[Finding]:
    if args.prepare and before.ring:
        yield from prepare.package_findings(before, now)
        yield from prepare.qnetd_findings(before, now)
        yield from prepare.login_findings(args, before, now)


def _remaining_logins(args: SetupArgs, before: Facts, now: QdeviceState) -> Iterator[Finding]:
    """Report whether a node can still log in to the qnetd host."""
    if not args.prepare or not prepare.needs_login(QdeviceState(before), args.address):
        yield Finding(Severity.NOTE, prepare.ROOT_LOGIN_KEPT.format(address=args.address))
    else:
        findings = prepare.login_findings(args, QdeviceState(before), now)
        yield from (finding for finding in findings if finding.code != prepare.LOGIN_REMOVED.code)


def detect_progress(now: QdeviceState) -> SetupProgress:
    if not now.ring or now.views.file is None:
        return SetupProgress.UNSEEN
    if now.device is not None:
        return SetupProgress.COUNTED if now.failing_nodes else SetupProgress.WORKS
    if now.leftovers:
        return SetupProgress.TRACES
    return SetupProgress.UNSEEN if any(now.unanswered(now.facts.store)) else SetupProgress.NOTHING


def _headline(text: Text, args: SetupArgs, now: QdeviceState) -> Text:
    best = now.views.best
    present, expected = (best.total, best.expected) if best else (0, 0)
    values = {"address": args.address, "cluster": now.views.name or "?", "nodes": ", ".join(now.failing_nodes)}
    return text.format(**values, present=present, expected=expected)


def _verify_nodes(now: QdeviceState) -> Iterator[Finding]:
    """Report the nodes on which the configured QDevice does not work."""
    if now.device is None:
        return
    for node in now.nodes:
        daemon, view = now.facts.daemon.by_node.get(node), now.views.by_node.get(node)
        conf = now.facts.conf.by_node.get(node)
        if conf is not None and conf.device is None:
            yield Finding(Severity.WARNING, OLD_FILE.format(node=node))
        if daemon is None or view is None:
            yield Finding(Severity.UNKNOWN, NODE_STATE_UNKNOWN.format(node=node))
        elif not daemon.running:
            yield Finding(Severity.BAD, DAEMON_OFF.format(node=node), START.format(node=node))
        elif not daemon.connected:
            yield Finding(Severity.BAD, UNCONNECTED.format(node=node, state=daemon.state))
        elif not (view.qdevice and view.qdevice.cast):
            yield Finding(Severity.BAD, NO_VOTE.format(node=node))


def _verify_qnetd(args: SetupArgs, now: QdeviceState) -> Iterator[Finding]:
    """Verify that qnetd lists the cluster, if the bot has a login on its host."""
    host = now.qnetd_host
    if host is None or not now.is_qnetd_address(args.address):
        return
    qnetd = now.facts.qnetd.by_node.get(host)
    if qnetd is None:
        yield Finding(Severity.WARNING, NODE_STATE_UNKNOWN.format(node=host))
    elif now.views.name not in qnetd.clusters:
        yield Finding(Severity.WARNING, CLUSTER_NOT_LISTED.format(host=host, cluster=now.views.name))


def _leftover_findings(now: QdeviceState) -> Iterator[Finding]:
    for node, paths in now.leftovers.items():
        yield Finding(Severity.NOTE, FILES_LEFT.format(node=node, paths=", ".join(paths)))


def _quorum_findings(now: QdeviceState, state: SetupProgress) -> Iterator[Finding]:
    view = now.views.best
    if state is SetupProgress.COUNTED and view is not None:
        text = STILL_QUORATE if view.quorate else QUORUM_LOST
        values = {"present": view.total, "expected": view.expected, "needed": view.needed}
        yield Finding(Severity.WARNING if view.quorate else Severity.BAD, text.format(**values))


def _manual_commands(now: QdeviceState, state: SetupProgress) -> Iterator[CodeBlock]:
    """Offer commands for daemons that were not started. pvecm starts them last, one at a time."""
    off = [node for node in now.failing_nodes if (daemon := now.facts.daemon.by_node.get(node)) and not daemon.running]
    if state is SetupProgress.COUNTED:
        for node in off:
            yield CodeBlock(RUN_ON.format(node=node), "systemctl enable --now corosync-qdevice")


def _data(now: QdeviceState, state: SetupProgress) -> dict[str, Json]:
    return {
        "state": state.value,
        "works": state is SetupProgress.WORKS,
        "idle": [*now.failing_nodes] if now.device else [],
    }


CONFIGURED = Text(
    "The cluster already has a QDevice (on {host}) and can have only one", code="qdevice.already-configured"
)
HALF_CONFIGURED = Text(
    "The cluster already has a QDevice (on {host}). It counts toward expected votes but does not work on "
    "{nodes}, after a failure or an interrupted setup.",
    code="qdevice.partly-configured",
)
LEFTOVERS = Text("{node} has leftovers from an interrupted QDevice setup: {paths}", code="qdevice.setup-leftovers")
ODD = Text(
    "The cluster has an odd number of nodes ({nodes}) and tolerates {alone} {alone:failure|failures}. With a "
    "QDevice (algorithm lms, {worth} of {expected} votes), all nodes but one may fail, but none while the "
    "QDevice is down.",
    code="qdevice.setup-odd-node-count",
)
INCOMPATIBLE_OPTION = Text(
    "corosync.conf sets {key}: {value}, which is incompatible with a QDevice (votequorum(5))",
    code="qdevice.incompatible-option",
)
ADDRESS_IN_CLUSTER = Text(
    "{address} belongs to {node}, so the QDevice would fail with that node", code="qdevice.address-in-cluster"
)
OUTSIDE_NETWORK = Text("{address} is not in {network}", code="qdevice.address-outside-network")
NOT_IN_NETWORK = Text("{node} has no address in {network}", code="qdevice.node-outside-network")
NO_PACKAGE = Text("corosync-qdevice is not installed on {node}", code="qdevice.setup-package-missing")
PORT_CLOSED = Text(
    "{node} cannot reach TCP port {port} on {address}. {cause}",
    code="qdevice.port-unreachable",
    traits=FindingTrait.NODE_ABSENT,
)
NO_ROOT_KEY = Text("root on {node} has no SSH key (/root/.ssh/id_rsa)", code="qdevice.root-key-missing")
HOST_KEY_UNKNOWN = Text(
    "The host key of {address} is unknown to root on {executor}, or has changed", code="qdevice.host-key-unknown"
)
KEY_REFUSED = Text("{address} rejects the SSH key of root on {executor}", code="qdevice.root-key-rejected")
HOST_SSH_FAILED = Text("root on {executor} cannot log in to {address}: {said}", code="qdevice.host-ssh-failed")
SAME_NAME = Text(
    "qnetd on {host} already serves another cluster named {cluster}, and needs unique cluster names",
    code="qdevice.duplicate-cluster-name",
)

_LOGIN_REFUSALS: dict[LoginStatus, Text] = {
    LoginStatus.UNKNOWN_HOST: HOST_KEY_UNKNOWN,
    LoginStatus.REFUSED: KEY_REFUSED,
    LoginStatus.OTHER: HOST_SSH_FAILED,
}
MUST_BE_EXTERNAL = Text(
    "{address} must not be a guest of this cluster, or its vote is lost when its node fails. The bot cannot "
    "check this.",
    code="qdevice.host-must-be-external",
)
CLEARED = Text("--force deletes the leftovers on every node first")
SIGNED_BEFORE = Text(
    "qnetd on {host} already has a certificate for a cluster named {cluster}, which will be replaced",
    code="qdevice.cert-replaced",
)
HARMLESS = Text(
    "The output “Certificate database … already exists. Delete it to initialize new db” is harmless",
    code="qdevice.nssdb-message",
    traits=FindingTrait.INFORMATIONAL,
)
NETWORK_UNUSED = Text(
    "pvecm ignores --network; the bot checked the addresses against it", code="qdevice.network-option-unused"
)

SUMMARY = Text("Set up a QDevice for {cluster} with qnetd on {address}")
SETUP = Text("Exchange certificates with {address} and add its vote")
UNDO = Text("{suggestion}, with all nodes online; this also cleans up an interrupted setup").suggest("qdevice remove")
UNDO_ALL = Text("{suggestion}, with all nodes online; corosync-qdevice stays installed").suggest(
    "qdevice remove --server"
)

_LEVELS = {
    SetupProgress.NOTHING: Severity.BAD,
    SetupProgress.TRACES: Severity.BAD,
    SetupProgress.COUNTED: Severity.BAD,
    SetupProgress.WORKS: Severity.GOOD,
    SetupProgress.UNSEEN: Severity.UNKNOWN,
}
STATE_UNKNOWN = Text("Cannot check whether the QDevice on {address} was set up")
HEADLINES = {
    SetupProgress.NOTHING: Text("No QDevice is configured: pvecm reported success, but nothing changed"),
    SetupProgress.TRACES: Text("No QDevice is configured: only its certificates were created"),
    SetupProgress.COUNTED: Text(
        "The QDevice on {address} is configured but does not work on {nodes}: {present} of {expected} votes"
    ),
    SetupProgress.WORKS: Text(
        "{cluster} has a QDevice on {address}: {present} of {expected} votes; every node is connected and counts its vote"
    ),
    SetupProgress.UNSEEN: STATE_UNKNOWN,
}
FAILURE_HEADLINES = {
    SetupProgress.NOTHING: Text("No QDevice was set up, and no node has leftovers; see the step output for the cause"),
    SetupProgress.TRACES: Text(
        "The setup was interrupted after creating certificates; corosync.conf and expected votes are unchanged. "
        "Remove the leftovers before trying again"
    ),
    SetupProgress.COUNTED: Text(
        "The setup was interrupted: the vote of {address} is expected but missing on {nodes}. Start the missing "
        "services or remove the QDevice"
    ),
    SetupProgress.WORKS: Text("The QDevice on {address} works on every node, but a later part of the setup failed"),
    SetupProgress.UNSEEN: STATE_UNKNOWN,
}
OLD_FILE = Text("{node} still has a corosync.conf without the QDevice", code="qdevice.setup-conf-outdated")
NODE_STATE_UNKNOWN = Text("Cannot check the QDevice connection on {node}", code="qdevice.setup-state-unknown")
DAEMON_OFF = Text("corosync-qdevice is not running on {node}", code="qdevice.setup-daemon-stopped")
START = Text("On {node}: systemctl enable --now corosync-qdevice")
UNCONNECTED = Text("corosync-qdevice on {node} has no connection to qnetd ({state})", code="qdevice.setup-disconnected")
NO_VOTE = Text("{node} is connected to qnetd but does not receive its vote", code="qdevice.setup-no-vote")
CLUSTER_NOT_LISTED = Text(
    "qnetd on {host} does not list {cluster} as connected", code="qdevice.setup-cluster-not-listed"
)
FILES_LEFT = Text("{node} has {paths}", code="qdevice.setup-files-left")
STILL_QUORATE = Text(
    "The cluster is still quorate: {present} of {expected} votes, {needed} needed", code="qdevice.setup-quorum-kept"
)
QUORUM_LOST = Text(
    "There is no quorum now: {present} of {expected} votes, {needed} needed", code="qdevice.setup-quorum-lost"
)
LOCK = Text(
    "The next change may fail with “got lock request timeout”: a stale pvecm lock expires after 120 s",
    code="qdevice.setup-lock-held",
)
RUN_ON = Text("Run on {node}")

NO_CERTIFICATES = Text("the node has no QDevice certificates")
ROOT_LOGIN_WORKS = Text("root can log in to {address}")
