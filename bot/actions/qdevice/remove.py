"""`qdevice remove [--server]`: checks, plan and reports.

pvecm removes a configured QDevice; the leftovers of an interrupted setup are deleted node by node. `--server` then
stops and uninstalls qnetd, unless another cluster uses it.
"""

from __future__ import annotations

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
from bot.core.i18n import Text, verbatim
from bot.core.names import NodeName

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
    own = quote(f"cluster-{_escape_glob(standing.views.name)}.crt")
    there = (qnetd_host.address_guard(standing.device.host),) if standing.device else ()
    return (*there, _NO_CLIENTS, _NO_OTHER_CERTIFICATES.replace("@OWN@", own))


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
    own, facts = standing.views.name, standing.facts
    qnetd, known = facts.qnetd.by_node.get(host), facts.certificates.by_node.get(host)
    connected = [name for name in qnetd.clusters if name != own or not standing.device] if qnetd else []
    signed = [name for name in known.clusters if name != own] if known else []
    if connected:
        found = OTHERS_CONNECTED.format(host=host, clusters=", ".join(connected))
        yield blocker(found, messages.WITHOUT_SERVER)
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
        if standing.failing_nodes:
            yield Finding(
                Severity.WARNING, NOT_WORKING.format(host=device.host, nodes=", ".join(standing.failing_nodes))
            )
        yield Finding(Severity.NOTE, SLOW)
    elif standing.leftovers or standing.running_daemons:
        for node, paths in standing.leftovers.items():
            yield Finding(Severity.WARNING, LEFTOVERS.format(node=node, paths=", ".join(paths)))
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
    return SUMMARY.format(host=standing.device.host, cluster=name, executor=standing.executor)


def _has_node_state(standing: QdeviceState) -> bool:
    """Return whether there is anything to remove on the nodes."""
    return bool(standing.device or standing.leftovers or standing.running_daemons)


def plan(args: RemoveArgs, facts: Facts) -> tuple[Step, ...]:
    standing = QdeviceState(facts)
    return (*node_steps(standing), *(server_steps(standing) if args.server else ()))


def node_steps(standing: QdeviceState) -> tuple[Step, ...]:
    return (_remove_step(standing),) if standing.device else common.cleanup_steps(standing)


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
        return Report(Severity.UNKNOWN, STATE_UNKNOWN, next=(verbatim("/pve-cluster status"),), data={"removed": None})
    found = (*_leftover_findings(now), *_unanswered_findings(now))
    there = tuple(server_findings(now)) if args.server else ()
    is_complete = not found and (not args.server or is_qnetd_removed(now))
    level = Severity.BAD if now.device else Severity.GOOD if is_complete else Severity.WARNING
    text = STILL_CONFIGURED if now.device else REMOVED_WITH_LEFTOVERS if found else REMOVED
    stays = () if now.device else tuple(_qnetd_host_note(QdeviceState(before)))
    return Report(
        level,
        _headline(text, now),
        findings=(*found, *there, *stays),
        next=(verbatim("/pve-cluster status"),),
        data=_data(now, done=not found),
    )


def failure_report(args: RemoveArgs, _before: Facts, after: Facts, number: int) -> Report:
    """Report what remains. Running the same command again removes it."""
    now = QdeviceState(after)
    if not now.ring or now.views.file is None:
        return Report(Severity.UNKNOWN, STATE_UNKNOWN, next=(verbatim("/pve-cluster status"),), data={"removed": None})
    found = (*_leftover_findings(now), *_unanswered_findings(now))
    level = Severity.BAD if now.device or found else Severity.WARNING
    text = STILL_CONFIGURED if now.device else PARTLY_REMOVED if found else REMOVED
    retry = f"qdevice remove{' --server' if args.server else ''}"
    there = tuple(server_findings(now)) if args.server else ()
    is_left = now.device or found or (args.server and not is_qnetd_removed(now))
    commands = ("qdevice status", retry) if is_left else ("status",)
    return Report(
        level,
        _headline(text, now),
        findings=(*found, *there, Finding(Severity.NOTE, LOCK)),
        next=tuple(verbatim(f"/pve-cluster {each}") for each in commands),
        data={**_data(now, done=not found), "step": number + 1},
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
    for node, view in now.ring.items():
        own = now.facts.conf.by_node.get(node)
        nodes = sum(each.votes for each in own.nodes.values()) if own else None
        if now.device is None and ((view.qdevice and view.qdevice.cast) or (nodes and view.expected > nodes)):
            yield Finding(Severity.WARNING, VOTES_STILL_EXPECTED.format(node=node, expected=view.expected))


def _unanswered_findings(now: QdeviceState) -> Iterator[Finding]:
    facts = now.facts
    for node in now.unanswered(facts.quorum, facts.conf, facts.daemon, facts.store):
        yield Finding(Severity.WARNING, NODE_STATE_UNKNOWN.format(node=node))


def _headline(text: Text, now: QdeviceState) -> Text:
    view = now.view
    values = {"present": view.total, "expected": view.expected, "needed": view.needed}
    return text.format(cluster=now.views.name, host=now.device.host if now.device else "", **values)


def _data(now: QdeviceState, *, done: bool) -> dict[str, Json]:
    return {"removed": now.device is None, "clean": done and now.device is None, "traces": [*now.leftovers]}


NOTHING_TO_REMOVE = Text(
    code="qdevice.nothing-to-remove",
    en="No QDevice is configured, and nothing is left of one on any node",
    fr="Aucun QDevice n'est configuré, et il n'en reste rien sur aucun nœud",
)

OTHERS_CONNECTED = Text(
    code="qdevice.qnetd-other-clients",
    en="qnetd on {host} serves others than the cluster that leaves it: {clusters}",
    fr="qnetd sur {host} sert d'autres que le cluster qui le quitte : {clusters}",
)
OTHERS_SIGNED = Text(
    code="qdevice.qnetd-other-certs",
    en="qnetd on {host} has signed certificates of other clusters, connected now or not: {clusters}",
    fr="qnetd sur {host} a signé des certificats d'autres clusters, connectés maintenant ou non : {clusters}",
)
ALSO_REMOVES = Text(
    code="qdevice.apt-removes-others",
    en="With {package}, apt on {host} would take away more: {others}",
    fr="Avec {package}, apt sur {host} enlèverait aussi : {others}",
)

STOP_QNETD = Text(en="Stop qnetd on {host}, for good", fr="Arrêter qnetd sur {host}, pour de bon")
REMOVE_QNETD = Text(en="Remove {package} from {host}", fr="Enlever {package} de {host}")

QNETD_NOT_INSTALLED = Text(
    code="qdevice.qnetd-not-installed",
    en="No qnetd is installed on {host}: nothing is removed there",
    fr="Aucun qnetd n'est installé sur {host} : rien n'y est enlevé",
)

NOT_WORKING = Text(
    code="qdevice.remove-not-working",
    en="The QDevice on {host} does not work on {nodes}, and its vote is expected all the same",
    fr="Le QDevice sur {host} ne marche pas sur {nodes}, et sa voix est attendue quand même",
)
SLOW = Text(
    code="qdevice.remove-slow",
    en="The output may stand still for 90 s a node, while systemd waits for corosync-qdevice to stop (seen)",
    fr="La sortie peut s'arrêter 90 s par nœud, pendant que systemd attend l'arrêt de corosync-qdevice (observé)",
)
LEFTOVERS = Text(
    code="qdevice.remove-leftovers",
    en="No QDevice is configured; of a setup that broke off {node} still has {paths}: that is taken away",
    fr="Aucun QDevice n'est configuré ; d'une installation interrompue {node} a encore {paths} : c'est enlevé",
)
NO_MARGIN = Text(
    code="qdevice.remove-no-margin",
    en="Without it the cluster survives no failure: with {nodes} nodes each of them is then needed",
    fr="Sans lui le cluster ne supporte aucune panne : avec {nodes} nœuds, chacun est alors nécessaire",
)

SUMMARY = Text(
    en="Remove the QDevice (qnetd on {host}) from the cluster {cluster} (on {executor})",
    fr="Retirer le QDevice (qnetd sur {host}) du cluster {cluster} (sur {executor})",
)
SUMMARY_CLEANUP = Text(
    en="Take away what a setup of a QDevice that broke off left on the nodes of {cluster}",
    fr="Enlever ce qu'une installation interrompue d'un QDevice a laissé sur les nœuds de {cluster}",
)
AND_SERVER = Text(
    en="{what}; then stop and remove qnetd on {host}", fr="{what} ; puis arrêter et enlever qnetd sur {host}"
)
SERVER = Text(en="Stop and remove qnetd on {host}", fr="Arrêter et enlever qnetd sur {host}")
REMOVE = Text(
    en="Take the QDevice out of corosync.conf, and its certificates off every node",
    fr="Ôter le QDevice de corosync.conf, et ses certificats de chaque nœud",
)
UNDO = Text(
    en="/pve-cluster qdevice setup {host}{prepare}, which makes new certificates",
    fr="/pve-cluster qdevice setup {host}{prepare}, qui fait de nouveaux certificats",
)
NOT_UNDONE = Text(
    en="It is not undone: nothing used what is taken away",
    fr="Cela ne s'annule pas : rien n'employait ce qui est enlevé",
)

QNETD_UNKNOWN = Text(
    code="qdevice.qnetd-unknown",
    en="Nobody can tell whether {host} still has qnetd",
    fr="Personne ne peut dire si {host} a encore qnetd",
)
QNETD_REMOVED = Text(
    code="qdevice.qnetd-removed",
    en="{host} has no corosync-qnetd any more; /etc/corosync/qnetd with its own authority stays",
    fr="{host} n'a plus corosync-qnetd ; /etc/corosync/qnetd, avec sa propre autorité, reste",
)
QNETD_RUNNING = Text(
    code="qdevice.qnetd-still-running", en="qnetd still runs on {host}", fr="qnetd tourne encore sur {host}"
)
QNETD_STOPPED = Text(
    code="qdevice.qnetd-still-installed",
    en="qnetd on {host} is stopped and its package is still there",
    fr="qnetd sur {host} est arrêté, son paquet y est encore",
)
START = Text(
    en="To have it again, on {host}: systemctl enable --now corosync-qnetd",
    fr="Pour le retrouver, sur {host} : systemctl enable --now corosync-qnetd",
)
QNETD_IN_USE = Text(
    code="qdevice.qnetd-in-use",
    en="Others need it by now, or may: {clusters}",
    fr="D'autres en ont maintenant besoin, ou peut-être : {clusters}",
)
QNETD_DPKG_INTERRUPTED = Text(
    code="qdevice.qnetd-dpkg-interrupted",
    en="dpkg on {host} has something to finish: {said}",
    fr="dpkg sur {host} a quelque chose à finir : {said}",
)

STATE_UNKNOWN = Text(
    en="No node can say whether the QDevice is removed", fr="Aucun nœud ne peut dire si le QDevice est retiré"
)
HOST_FILES_NOT_CHECKED = Text(
    code="qdevice.host-files-not-checked",
    en="pvecm does not clean up {host}. Not checked: whether a node's root key is still in /root/.ssh/authorized_keys there, "
    "or the certificate of {cluster} in /etc/corosync/qnetd/nssdb. Remove them if they are there and unused",
    fr="pvecm ne nettoie pas {host}. Non vérifié : la présence de la clé root d'un nœud dans /root/.ssh/authorized_keys, et du "
    "certificat de {cluster} dans /etc/corosync/qnetd/nssdb. Supprimez-les s'ils y sont et ne servent plus",
)
REMOVED = Text(
    en="{cluster} has no QDevice any more, and no node has anything of one: {present} of {expected} votes, {needed} needed",
    fr="{cluster} n'a plus de QDevice, et aucun nœud n'en a rien : {present} voix sur {expected}, il en faut {needed}",
)
REMOVED_WITH_LEFTOVERS = Text(
    en="{cluster} has no QDevice any more, but something is left of it: {present} of {expected} votes, {needed} needed",
    fr="{cluster} n'a plus de QDevice, mais il en reste quelque chose : {present} voix sur {expected}, il en faut {needed}",
)
PARTLY_REMOVED = Text(
    en="corosync.conf knows of no QDevice, but something is left of one: the same command takes it away",
    fr="corosync.conf ne connaît pas de QDevice, mais il en reste quelque chose : la même commande l'enlève",
)
STILL_CONFIGURED = Text(
    en="The QDevice on {host} is still configured: {present} of {expected} votes, {needed} needed",
    fr="Le QDevice sur {host} est toujours configuré : {present} voix sur {expected}, il en faut {needed}",
)
FILES_LEFT = Text(code="qdevice.remove-files-left", en="{node} has {paths}", fr="{node} a {paths}")
DAEMON_RUNNING = Text(
    code="qdevice.daemon-still-running",
    en="corosync-qdevice still runs on {node}",
    fr="corosync-qdevice tourne encore sur {node}",
)
VOTES_STILL_EXPECTED = Text(
    code="qdevice.votes-still-expected",
    en="{node} still counts with a QDevice: it expects {expected} votes",
    fr="{node} compte encore avec un QDevice : il attend {expected} voix",
)
NODE_STATE_UNKNOWN = Text(
    code="qdevice.remove-state-unknown",
    en="{node} does not say whether anything is left there",
    fr="{node} ne dit pas s'il en reste quelque chose",
)
LOCK = Text(
    code="qdevice.remove-lock-held",
    en="A change right after this can fail with “got lock request timeout”: the lock of a pvecm that died ends after 120 s",
    fr="Un changement juste après peut échouer avec « got lock request timeout » : le verrou d'un pvecm mort finit en 120 s",
)
