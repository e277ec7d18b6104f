"""`qdevice setup IP`: checks, plan and reports."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from enum import StrEnum
from shlex import join, quote

from bot.actions.qdevice import common, messages, prepare
from bot.actions.qdevice.facts import Facts, QdeviceState, SetupArgs
from bot.actions.qdevice.followup import QNETD_PORT
from bot.actions.qdevice.prepare import check_preparation
from bot.cluster.changes import guards
from bot.cluster.conf.lint.quorum import QDEVICE_CONFLICTS
from bot.cluster.host.reachability import PortState
from bot.cluster.host.ssh_trust import LOGIN, LoginStatus
from bot.cluster.links.preflight import PORT_STATE_LABELS
from bot.cluster.quorum.qdevice import NSS_DB
from bot.core.action import CodeBlock, Finding, Json, Report, Severity, Step, Votes, blocker
from bot.core.i18n import Text, verbatim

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
    address, network, own = args.address, args.network, standing.facts.addresses
    owner = standing.owner_of(address)
    if owner is not None:
        yield blocker(ADDRESS_IN_CLUSTER.format(address=address, node=owner), messages.MOVE_OUT)
    yield from common.require_fact(standing, own, messages.FACT_ADDRESSES)
    if network is None:
        return
    if not network.contains(address):
        yield blocker(OUTSIDE_NETWORK.format(address=address, network=network), messages.OTHER_NETWORK)
    for node, addresses in own.by_node.items():
        if node in standing.nodes and addresses.address_in(network.network) is None:
            yield blocker(NOT_IN_NETWORK.format(node=node, network=network), messages.OTHER_NETWORK)


def _check_packages(args: SetupArgs, standing: QdeviceState) -> Iterator[Finding]:
    for node, daemon in standing.facts.daemon.by_node.items():
        if node in standing.nodes and not daemon.installed:
            yield _suggest_prepare(
                args, standing, blocker(NO_PACKAGE.format(node=node), messages.INSTALL.format(node=node))
            )


def _suggest_prepare(args: SetupArgs, standing: QdeviceState, found: Finding) -> Finding:
    """Mention `--prepare` in the fix, and offer a button if the bot has a login on the qnetd host."""
    if args.prepare:
        return found
    fix = messages.OR_PREPARE.format(fix=found.fix)
    return replace(
        found, fix=fix, ask=args.command_line(prepare=True) if standing.is_qnetd_address(args.address) else ""
    )


def _check_port(args: SetupArgs, standing: QdeviceState) -> Iterator[Finding]:
    paths = standing.facts.paths
    yield from common.require_fact(standing, paths, messages.FACT_REACHABILITY)
    for node, found in paths.by_node.items():
        port_state = found.port_state(args.address, QNETD_PORT)
        if port_state in {None, PortState.OPEN} or (
            args.prepare and port_state is PortState.REFUSED and prepare.needs_qnetd_start(standing)
        ):
            continue
        values = {"node": node, "address": args.address, "port": QNETD_PORT}
        closed = blocker(
            PORT_CLOSED.format(how=PORT_STATE_LABELS[port_state], **values), messages.OPEN_PORT.format(**values)
        )
        yield _suggest_prepare(args, standing, closed) if prepare.needs_qnetd_start(standing) else closed


def _check_root_login(args: SetupArgs, standing: QdeviceState) -> Iterator[Finding]:
    """Require a non-interactive login to the qnetd host with the executor's RSA key."""
    executor, facts = standing.executor, standing.facts
    values = {"executor": executor, "address": args.address}
    own, trust = facts.own_key.by_node.get(executor), facts.trust.by_node.get(executor)
    yield from common.require_fact(standing, facts.own_key, messages.FACT_KEY)
    if own is not None and own.key is None:
        yield blocker(NO_ROOT_KEY.format(node=executor), messages.MAKE_KEY.format(node=executor))
        return
    tried = trust.tried.get(args.address) if trust else None
    if tried is None or tried.way is LoginStatus.OPEN or (args.prepare and tried.way is not LoginStatus.OTHER):
        return
    found = blocker(
        _LOGIN_REFUSALS[tried.way].format(said=tried.said or "?", **values), messages.COPY_KEY.format(**values)
    )
    yield found if tried.way is LoginStatus.OTHER else _suggest_prepare(args, standing, found)


def _check_cluster_name(args: SetupArgs, standing: QdeviceState) -> Iterator[Finding]:
    """Refuse if qnetd serves another cluster with this name. Checked only if the bot has a login there."""
    host, name = standing.qnetd_host, standing.views.name
    if host is None or not standing.is_qnetd_address(args.address) or standing.device is not None:
        return
    qnetd, known = standing.facts.qnetd.by_node.get(host), standing.facts.certificates.by_node.get(host)
    if qnetd is not None and name in qnetd.clusters:
        yield blocker(SAME_NAME.format(host=host, cluster=name), messages.RENAME)
    elif known is not None and name in known.clusters:
        yield Finding(Severity.NOTE, SIGNED_BEFORE.format(host=host, cluster=name))


def _notes(args: SetupArgs) -> Iterator[Finding]:
    yield Finding(Severity.WARNING, MUST_BE_EXTERNAL.format(address=args.address))
    yield Finding(Severity.NOTE, HARMLESS)
    if args.network is not None:
        yield Finding(Severity.NOTE, NETWORK_UNUSED)


def summarize(args: SetupArgs, facts: Facts) -> Text:
    standing = QdeviceState(facts)
    return SUMMARY.format(address=args.address, cluster=standing.views.name, executor=standing.executor)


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
        guards.build_guard(*standing.guards(), _NO_STORE, root_login_guard(args.address)),
        SETUP_TIMEOUT_S,
    )


def root_login_guard(address: str) -> str:
    """Return a guard line that tests the login that pvecm uses; pvecm itself would hang at a prompt."""
    login = join([*LOGIN, f"root@{address}", "true"])
    return f"timeout 10 {login} || {{ echo 'no login as root on' {quote(address)} >&2; exit 1; }}"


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
        next=tuple(verbatim(f"/pve-cluster {each}") for each in ("qdevice status", "status")),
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
        next=tuple(verbatim(f"/pve-cluster {each}") for each in commands),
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
        found = prepare.login_findings(args, QdeviceState(before), now)
        yield from (finding for finding in found if finding.code != prepare.LOGIN_REMOVED.code)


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
    code="qdevice.already-configured",
    en="The cluster has a QDevice already (on {host}), and pvecm never sets up a second one",
    fr="Le cluster a déjà un QDevice (sur {host}), et pvecm n'en installe jamais un second",
)
HALF_CONFIGURED = Text(
    code="qdevice.partly-configured",
    en="The cluster has a QDevice already (on {host}), and it does not work on {nodes}: a setup that broke off, or a failure. "
    "Its vote is expected all the same",
    fr="Le cluster a déjà un QDevice (sur {host}), qui ne marche pas sur {nodes} : une installation interrompue, ou une panne. Sa "
    "voix est attendue quand même",
)
LEFTOVERS = Text(
    code="qdevice.setup-leftovers",
    en="A setup broke off before: {node} still has {paths}, and no QDevice is configured",
    fr="Une installation a été interrompue : {node} a encore {paths}, et aucun QDevice n'est configuré",
)
ODD = Text(
    code="qdevice.setup-odd-node-count",
    en="The cluster has {nodes} nodes, an odd number. Without a QDevice {alone} of them may fail. With one (algorithm lms, {worth} "
    "of {expected} votes) all but one may, but while the QDevice is away none may",
    fr="Le cluster a {nodes} nœuds, un nombre impair. Sans QDevice {alone} {alone:peut|peuvent} tomber. Avec (algorithme lms, {worth} voix sur "
    "{expected}) tous sauf un le peuvent, mais aucun tant que le QDevice est absent",
)
INCOMPATIBLE_OPTION = Text(
    code="qdevice.incompatible-option",
    en="corosync.conf says {key}: {value}, which excludes a QDevice (votequorum(5))",
    fr="corosync.conf dit {key} : {value}, ce qui exclut un QDevice (votequorum(5))",
)
ADDRESS_IN_CLUSTER = Text(
    code="qdevice.address-in-cluster",
    en="{address} is an address of {node}: a QDevice inside the cluster it votes for falls with it",
    fr="{address} est une adresse de {node} : un QDevice dans le cluster pour lequel il vote tombe avec lui",
)
OUTSIDE_NETWORK = Text(
    code="qdevice.address-outside-network",
    en="{address} does not lie in {network}",
    fr="{address} n'est pas dans {network}",
)
NOT_IN_NETWORK = Text(
    code="qdevice.node-outside-network",
    en="{node} has no address in {network}",
    fr="{node} n'a pas d'adresse dans {network}",
)
NO_PACKAGE = Text(
    code="qdevice.setup-package-missing",
    en="{node} lacks the package corosync-qdevice",
    fr="Il manque à {node} le paquet corosync-qdevice",
)
PORT_CLOSED = Text(
    code="qdevice.port-unreachable",
    en="{node} does not reach TCP port {port} of {address}: {how}",
    fr="{node} n'atteint pas le port TCP {port} de {address} : {how}",
)
NO_ROOT_KEY = Text(
    code="qdevice.root-key-missing",
    en="root on {node} has no SSH key of its own (/root/.ssh/id_rsa)",
    fr="root sur {node} n'a pas de clé SSH (/root/.ssh/id_rsa)",
)
HOST_KEY_UNKNOWN = Text(
    code="qdevice.host-key-unknown",
    en="root of {executor} does not know the host key of {address}, or knows another one",
    fr="root de {executor} ne connaît pas la clé d'hôte de {address}, ou en connaît une autre",
)
KEY_REFUSED = Text(
    code="qdevice.root-key-rejected",
    en="root of {executor} is not let in as root on {address} with its own key",
    fr="root de {executor} n'est pas admis comme root sur {address} avec sa propre clé",
)
HOST_SSH_FAILED = Text(
    code="qdevice.host-ssh-failed",
    en="root of {executor} cannot log in to {address}: {said}",
    fr="root de {executor} ne peut pas se connecter à {address} : {said}",
)
SAME_NAME = Text(
    code="qdevice.duplicate-cluster-name",
    en="qnetd on {host} already serves another cluster named {cluster}: it tells clusters apart by their names alone",
    fr="qnetd sur {host} sert déjà un autre cluster nommé {cluster} : il ne distingue les clusters que par leur nom",
)

_LOGIN_REFUSALS: dict[LoginStatus, Text] = {
    LoginStatus.UNKNOWN_HOST: HOST_KEY_UNKNOWN,
    LoginStatus.REFUSED: KEY_REFUSED,
    LoginStatus.OTHER: HOST_SSH_FAILED,
}
MUST_BE_EXTERNAL = Text(
    code="qdevice.host-must-be-external",
    en="{address} must be no guest of this cluster, which nobody can tell by an address: its vote would fall with the node it runs on",
    fr="{address} ne doit pas être un invité de ce cluster, ce qu'une adresse ne dit pas : sa voix tomberait avec le nœud qui le porte",
)
CLEARED = Text(
    en="--force: it is taken away first, on every node that has any of it",
    fr="--force : c'est d'abord enlevé, sur chaque nœud qui en a",
)
SIGNED_BEFORE = Text(
    code="qdevice.cert-replaced",
    en="qnetd on {host} has signed a certificate for a cluster named {cluster} before; it is replaced",
    fr="qnetd sur {host} a déjà signé un certificat pour un cluster nommé {cluster} ; il est remplacé",
)
HARMLESS = Text(
    code="qdevice.nssdb-message",
    en="“Certificate database … already exists. Delete it to initialize new db” in the output is harmless: qnetd keeps its own",
    fr="« Certificate database … already exists. Delete it to initialize new db » dans la sortie est sans gravité : qnetd garde la sienne",
)
NETWORK_UNUSED = Text(
    code="qdevice.network-option-unused",
    en="pvecm does nothing with --network; the bot itself looked whether all addresses lie there",
    fr="pvecm ne fait rien de --network ; le bot a vérifié lui-même que toutes les adresses y sont",
)

SUMMARY = Text(
    en="Set up a QDevice for the cluster {cluster}: qnetd on {address} (on {executor})",
    fr="Installer un QDevice pour le cluster {cluster} : qnetd sur {address} (sur {executor})",
)
SETUP = Text(
    en="Exchange certificates with qnetd on {address}, and let every node expect its vote",
    fr="Échanger les certificats avec qnetd sur {address}, et faire attendre sa voix à tous les nœuds",
)
UNDO = Text(
    en="/pve-cluster qdevice remove, while all nodes are online; also for a setup that broke off",
    fr="/pve-cluster qdevice remove, tous les nœuds étant en ligne ; aussi pour une installation interrompue",
)
UNDO_ALL = Text(
    en="/pve-cluster qdevice remove --server, while all nodes are online; the package corosync-qdevice stays on the nodes, where "
    "it does nothing without a QDevice",
    fr="/pve-cluster qdevice remove --server, tous les nœuds étant en ligne ; le paquet corosync-qdevice reste sur les nœuds, où "
    "il ne fait rien sans QDevice",
)

_LEVELS = {
    SetupProgress.NOTHING: Severity.BAD,
    SetupProgress.TRACES: Severity.BAD,
    SetupProgress.COUNTED: Severity.BAD,
    SetupProgress.WORKS: Severity.GOOD,
    SetupProgress.UNSEEN: Severity.UNKNOWN,
}
STATE_UNKNOWN = Text(
    en="No node can say whether the QDevice on {address} is set up now",
    fr="Aucun nœud ne peut dire si le QDevice sur {address} est installé maintenant",
)
HEADLINES = {
    SetupProgress.NOTHING: Text(
        en="No QDevice is configured: pvecm ended well, but nothing changed",
        fr="Aucun QDevice n'est configuré : pvecm a bien fini, mais rien n'a changé",
    ),
    SetupProgress.TRACES: Text(
        en="No QDevice is configured: only its certificates are there",
        fr="Aucun QDevice n'est configuré : il n'y a que ses certificats",
    ),
    SetupProgress.COUNTED: Text(
        en="The QDevice on {address} is configured, and does not work on {nodes}: {present} of {expected} votes",
        fr="Le QDevice sur {address} est configuré, et ne marche pas sur {nodes} : {present} voix sur {expected}",
    ),
    SetupProgress.WORKS: Text(
        en="{cluster} has a QDevice on {address}: {present} of {expected} votes; every node is connected and counts its vote",
        fr="{cluster} a un QDevice sur {address} : {present} voix sur {expected} ; chaque nœud est connecté et compte sa voix",
    ),
    SetupProgress.UNSEEN: STATE_UNKNOWN,
}
FAILURE_HEADLINES = {
    SetupProgress.NOTHING: Text(
        en="No QDevice was set up, and no node has anything of one. The output of the step says why",
        fr="Aucun QDevice n'a été installé, et aucun nœud n'en a rien. La sortie de l'étape dit pourquoi",
    ),
    SetupProgress.TRACES: Text(
        en="The setup broke off: certificates are there, corosync.conf knows of no QDevice, and no vote is expected of it. "
        "The same command again would stop at these certificates: undo it first",
        fr="L'installation s'est interrompue : il y a des certificats, corosync.conf ne connaît pas de QDevice, et aucune voix n'en "
        "est attendue. La même commande s'arrêterait à ces certificats : annulez d'abord",
    ),
    SetupProgress.COUNTED: Text(
        en="The setup broke off late: the vote of {address} is expected, and {nodes} does not get it. Start what is missing, or "
        "undo it",
        fr="L'installation s'est interrompue tard : la voix de {address} est attendue, et {nodes} ne l'a pas. Démarrez ce qui "
        "manque, ou annulez",
    ),
    SetupProgress.WORKS: Text(
        en="The QDevice on {address} works on every node; only what comes after that did not succeed",
        fr="Le QDevice sur {address} marche sur chaque nœud ; seul ce qui suit n'a pas réussi",
    ),
    SetupProgress.UNSEEN: STATE_UNKNOWN,
}
OLD_FILE = Text(
    code="qdevice.setup-conf-outdated",
    en="{node} still has a corosync.conf without the QDevice",
    fr="{node} a encore un corosync.conf sans le QDevice",
)
NODE_STATE_UNKNOWN = Text(
    code="qdevice.setup-state-unknown",
    en="{node} does not say whether it is connected",
    fr="{node} ne dit pas s'il est connecté",
)
DAEMON_OFF = Text(
    code="qdevice.setup-daemon-stopped",
    en="corosync-qdevice does not run on {node}",
    fr="corosync-qdevice ne tourne pas sur {node}",
)
START = Text(
    en="On {node}: systemctl enable --now corosync-qdevice", fr="Sur {node} : systemctl enable --now corosync-qdevice"
)
UNCONNECTED = Text(
    code="qdevice.setup-disconnected",
    en="corosync-qdevice on {node} has no connection to qnetd ({state})",
    fr="corosync-qdevice sur {node} n'a pas de connexion à qnetd ({state})",
)
NO_VOTE = Text(
    code="qdevice.setup-no-vote",
    en="{node} is connected to qnetd, but counts no vote of it",
    fr="{node} est connecté à qnetd, mais ne compte pas sa voix",
)
CLUSTER_NOT_LISTED = Text(
    code="qdevice.setup-cluster-not-listed",
    en="qnetd on {host} does not list {cluster} among the clusters that are connected",
    fr="qnetd sur {host} ne liste pas {cluster} parmi les clusters connectés",
)
FILES_LEFT = Text(code="qdevice.setup-files-left", en="{node} has {paths}", fr="{node} a {paths}")
STILL_QUORATE = Text(
    code="qdevice.setup-quorum-kept",
    en="There is quorum all the same: {present} of {expected} votes, {needed} needed",
    fr="Il y a quand même le quorum : {present} voix sur {expected}, il en faut {needed}",
)
QUORUM_LOST = Text(
    code="qdevice.setup-quorum-lost",
    en="There is no quorum now: {present} of {expected} votes, {needed} needed",
    fr="Il n'y a plus de quorum : {present} voix sur {expected}, il en faut {needed}",
)
LOCK = Text(
    code="qdevice.setup-lock-held",
    en="A change right after this can fail with “got lock request timeout”: the lock of a pvecm that died ends after 120 s",
    fr="Un changement juste après peut échouer avec « got lock request timeout » : le verrou d'un pvecm mort finit en 120 s",
)
RUN_ON = Text(en="To type on {node}", fr="À taper sur {node}")
