"""What is told after `qdevice remove`: whether no node knows of a device any more; and what is left where that is not so."""

from __future__ import annotations

from collections.abc import Iterator

from bot.action import Finding, Json, Level, Report
from bot.actions.qdevice import told_server
from bot.actions.qdevice.facts import Facts, RemoveArgs
from bot.actions.qdevice.standing import Standing
from bot.text import Text, same


def report(args: RemoveArgs, before: Facts, after: Facts) -> Report:
    now = Standing(after)
    if not now.ring or now.views.file is None:
        return Report(Level.UNKNOWN, UNSEEN, next=(same("/pve-cluster status"),), data={"removed": None})
    found = (*_remains(now), *_unsaid(now))
    there = tuple(told_server.of_server(now)) if args.server else ()
    is_whole = not found and (not args.server or told_server.is_gone(now))
    level = Level.BAD if now.device else Level.GOOD if is_whole else Level.WARNING
    text = STILL_THERE if now.device else ALMOST if found else GONE
    stays = () if now.device else tuple(_on_its_host(Standing(before)))
    return Report(
        level,
        _filled(text, now),
        findings=(*found, *there, *stays),
        next=(same("/pve-cluster status"),),
        data=_data(now, done=not found),
    )


def left(args: RemoveArgs, _before: Facts, after: Facts, number: int) -> Report:
    """One that broke off goes on where it stopped: the same command takes away what is still there."""
    now = Standing(after)
    if not now.ring or now.views.file is None:
        return Report(Level.UNKNOWN, UNSEEN, next=(same("/pve-cluster status"),), data={"removed": None})
    found = (*_remains(now), *_unsaid(now))
    level = Level.BAD if now.device or found else Level.WARNING
    text = STILL_THERE if now.device else PART if found else GONE
    same_again = f"qdevice remove{' --server' if args.server else ''}"
    there = tuple(told_server.of_server(now)) if args.server else ()
    is_left = now.device or found or (args.server and not told_server.is_gone(now))
    again = ("qdevice status", same_again) if is_left else ("status",)
    return Report(
        level,
        _filled(text, now),
        findings=(*found, *there, Finding(Level.NOTE, LOCK)),
        next=tuple(same(f"/pve-cluster {each}") for each in again),
        data={**_data(now, done=not found), "step": number + 1},
    )


def _on_its_host(before: Standing) -> Iterator[Finding]:
    """What pvecm leaves there, where the bot has no business."""
    if before.device is not None:
        yield Finding(Level.NOTE, STAYS.fill(host=before.device.host, cluster=before.views.name))


def _remains(now: Standing) -> Iterator[Finding]:
    for node, paths in now.traces.items():
        yield Finding(Level.NOTE if now.device else Level.WARNING, HAS.fill(node=node, paths=", ".join(paths)))
    if now.device is None:
        yield from (Finding(Level.WARNING, RUNS.fill(node=node)) for node in now.daemons)
    for node, view in now.ring.items():
        own = now.facts.conf.by_node.get(node)
        nodes = sum(each.votes for each in own.nodes.values()) if own else None
        if now.device is None and ((view.qdevice and view.qdevice.cast) or (nodes and view.expected > nodes)):
            yield Finding(Level.WARNING, EXPECTS.fill(node=node, expected=view.expected))


def _unsaid(now: Standing) -> Iterator[Finding]:
    facts = now.facts
    for node in now.unsaid(facts.quorum, facts.conf, facts.daemon, facts.store):
        yield Finding(Level.WARNING, UNSAID.fill(node=node))


def _filled(text: Text, now: Standing) -> Text:
    view = now.view
    values = {"present": view.total, "expected": view.expected, "needed": view.needed}
    return text.fill(cluster=now.views.name, host=now.device.host if now.device else "", **values)


def _data(now: Standing, *, done: bool) -> dict[str, Json]:
    return {"removed": now.device is None, "clean": done and now.device is None, "traces": [*now.traces]}


UNSEEN = Text(
    en="No node can say whether the QDevice is removed", fr="Aucun nœud ne peut dire si le QDevice est retiré"
)
STAYS = Text(
    code="qdevice.host-files-not-checked",
    en="pvecm does not clean up {host}. Not checked: whether a node's root key is still in /root/.ssh/authorized_keys there, "
    "or the certificate of {cluster} in /etc/corosync/qnetd/nssdb. Remove them if they are there and unused",
    fr="pvecm ne nettoie pas {host}. Non vérifié : la présence de la clé root d'un nœud dans /root/.ssh/authorized_keys, et du "
    "certificat de {cluster} dans /etc/corosync/qnetd/nssdb. Supprimez-les s'ils y sont et ne servent plus",
)
GONE = Text(
    en="{cluster} has no QDevice any more, and no node has anything of one: {present} of {expected} votes, {needed} needed",
    fr="{cluster} n'a plus de QDevice, et aucun nœud n'en a rien : {present} voix sur {expected}, il en faut {needed}",
)
ALMOST = Text(
    en="{cluster} has no QDevice any more, but something is left of it: {present} of {expected} votes, {needed} needed",
    fr="{cluster} n'a plus de QDevice, mais il en reste quelque chose : {present} voix sur {expected}, il en faut {needed}",
)
PART = Text(
    en="corosync.conf knows of no QDevice, but something is left of one: the same command takes it away",
    fr="corosync.conf ne connaît pas de QDevice, mais il en reste quelque chose : la même commande l'enlève",
)
STILL_THERE = Text(
    en="The QDevice on {host} is still configured: {present} of {expected} votes, {needed} needed",
    fr="Le QDevice sur {host} est toujours configuré : {present} voix sur {expected}, il en faut {needed}",
)
HAS = Text(code="qdevice.remove-files-left", en="{node} has {paths}", fr="{node} a {paths}")
RUNS = Text(
    code="qdevice.daemon-still-running",
    en="corosync-qdevice still runs on {node}",
    fr="corosync-qdevice tourne encore sur {node}",
)
EXPECTS = Text(
    code="qdevice.votes-still-expected",
    en="{node} still counts with a QDevice: it expects {expected} votes",
    fr="{node} compte encore avec un QDevice : il attend {expected} voix",
)
UNSAID = Text(
    code="qdevice.remove-state-unknown",
    en="{node} does not say whether anything is left there",
    fr="{node} ne dit pas s'il en reste quelque chose",
)
LOCK = Text(
    code="qdevice.remove-lock-held",
    en="A change right after this can fail with “got lock request timeout”: the lock of a pvecm that died ends after 120 s",
    fr="Un changement juste après peut échouer avec « got lock request timeout » : le verrou d'un pvecm mort finit en 120 s",
)
