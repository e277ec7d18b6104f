"""What forbids `qdevice setup`: all of it at once; and what its approvers must know."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from bot.action import Finding, Level, no
from bot.actions.qdevice import check as forbids
from bot.actions.qdevice import preparing, words
from bot.actions.qdevice import refusals_setup as refusals
from bot.actions.qdevice.check_prepare import of_preparing
from bot.actions.qdevice.facts import Facts, SetupArgs
from bot.actions.qdevice.further import PORT
from bot.actions.qdevice.lms import worth_of
from bot.actions.qdevice.standing import Standing
from bot.cluster.corosync_lint_quorum import NEVER_BESIDE_DEVICE
from bot.cluster.network_findings import DOORS
from bot.cluster.paths import Door
from bot.cluster.ssh_trust import Way
from bot.text import Text


def check(args: SetupArgs, facts: Facts) -> list[Finding]:
    standing = Standing(facts)
    return forbids.unsure(standing) or [
        *forbids.of_cluster(standing),
        *_device(standing),
        *_traces(args, standing),
        *_count(args, standing),
        *_place(args, standing),
        *(of_preparing(standing, args.address) if args.prepare else _packages(args, standing)),
        *_ports(args, standing),
        *forbids.of_trust(standing),
        *_login(args, standing),
        *_other_end(args, standing),
        *_notes(args),
    ]


def _device(standing: Standing) -> Iterator[Finding]:
    device = standing.device
    if device is not None and standing.idle:
        nodes = ", ".join(standing.idle)
        yield no(refusals.HALF_CONFIGURED.fill(host=device.host, nodes=nodes), words.UNDO_HALF)
    elif device is not None:
        yield no(refusals.CONFIGURED.fill(host=device.host), words.REMOVE_FIRST)
    for key in NEVER_BESIDE_DEVICE:
        setting = standing.conf.root.last("quorum", key) if standing.conf else None
        if setting is not None and setting.whole:
            values = {"key": key, "value": setting.value}
            yield no(refusals.EXCLUDED.fill(**values), words.DROP_MODE.fill(key=key))


def _traces(args: SetupArgs, standing: Standing) -> Iterator[Finding]:
    """With a device they are its own."""
    for node, paths in standing.traces.items() if standing.device is None else ():
        text = refusals.TRACES_LEFT.fill(node=node, paths=", ".join(paths))
        yield Finding(Level.WARNING, text, CLEARED) if args.force else no(text, words.UNDO_TRACES)


def _count(args: SetupArgs, standing: Standing) -> Iterator[Finding]:
    nodes = len(standing.nodes)
    if nodes % 2 == 0:
        return
    worth, alone = worth_of(nodes), standing.votes_with(0)
    values = {"nodes": nodes, "alone": alone.survives, "worth": worth, "expected": alone.expected + worth}
    text = refusals.ODD.fill(**values)
    yield Finding(Level.WARNING, text) if args.force else no(text, words.FORCE)


def _place(args: SetupArgs, standing: Standing) -> Iterator[Finding]:
    address, network, own = args.address, args.network, standing.facts.addresses
    owner = standing.owner_of(address)
    if owner is not None:
        yield no(refusals.INSIDE.fill(address=address, node=owner), words.MOVE_OUT)
    yield from forbids.silences(standing, own, words.THE_ADDRESSES)
    if network is None:
        return
    if not network.holds(address):
        yield no(refusals.OUTSIDE_NETWORK.fill(address=address, network=network), words.OTHER_NETWORK)
    for node, one in own.by_node.items():
        if node in standing.nodes and one.inside(network.network) is None:
            yield no(refusals.NOT_IN_NETWORK.fill(node=node, network=network), words.OTHER_NETWORK)


def _packages(args: SetupArgs, standing: Standing) -> Iterator[Finding]:
    for node, daemon in standing.facts.daemon.by_node.items():
        if node in standing.nodes and not daemon.installed:
            yield _prepared(args, standing, no(refusals.NO_PACKAGE.fill(node=node), words.INSTALL.fill(node=node)))


def _prepared(args: SetupArgs, standing: Standing, found: Finding) -> Finding:
    """What --prepare would see to; a button for it where the bot has the login that this takes."""
    if args.prepare:
        return found
    fix = words.OR_PREPARE.fill(fix=found.fix)
    return replace(found, fix=fix, ask=args.line(prepare=True) if standing.is_beside(args.address) else "")


def _ports(args: SetupArgs, standing: Standing) -> Iterator[Finding]:
    paths = standing.facts.paths
    yield from forbids.silences(standing, paths, words.THE_WAY)
    for node, found in paths.by_node.items():
        door = found.door(args.address, PORT)
        if door in {None, Door.OPEN} or (args.prepare and door is Door.REFUSED and preparing.starts(standing)):
            continue
        values = {"node": node, "address": args.address, "port": PORT}
        closed = no(refusals.PORT_CLOSED.fill(how=DOORS[door], **values), words.OPEN_PORT.fill(**values))
        yield _prepared(args, standing, closed) if preparing.starts(standing) else closed


def _login(args: SetupArgs, standing: Standing) -> Iterator[Finding]:
    """With the RSA key of the executing node, asked for nothing."""
    executor, facts = standing.executor, standing.facts
    values = {"executor": executor, "address": args.address}
    own, trust = facts.own_key.by_node.get(executor), facts.trust.by_node.get(executor)
    yield from forbids.silences(standing, facts.own_key, words.THE_KEY)
    if own is not None and own.key is None:
        yield no(refusals.NO_OWN_KEY.fill(node=executor), words.MAKE_KEY.fill(node=executor))
        return
    tried = trust.tried.get(args.address) if trust else None
    if tried is None or tried.way is Way.OPEN or (args.prepare and tried.way is not Way.OTHER):
        return
    found = no(_REFUSED[tried.way].fill(said=tried.said or "?", **values), words.COPY_KEY.fill(**values))
    yield found if tried.way is Way.OTHER else _prepared(args, standing, found)


def _other_end(args: SetupArgs, standing: Standing) -> Iterator[Finding]:
    """What qnetd itself says, where the bot has a login there. A name is no obstacle if its cluster is this one."""
    host, name = standing.beside, standing.views.name
    if host is None or not standing.is_beside(args.address) or standing.device is not None:
        return
    qnetd, known = standing.facts.qnetd.by_node.get(host), standing.facts.certificates.by_node.get(host)
    if qnetd is not None and name in qnetd.clusters:
        yield no(refusals.SAME_NAME.fill(host=host, cluster=name), words.RENAME)
    elif known is not None and name in known.clusters:
        yield Finding(Level.NOTE, SIGNED_BEFORE.fill(host=host, cluster=name))


def _notes(args: SetupArgs) -> Iterator[Finding]:
    yield Finding(Level.WARNING, ELSEWHERE.fill(address=args.address))
    yield Finding(Level.NOTE, HARMLESS)
    if args.network is not None:
        yield Finding(Level.NOTE, UNUSED)


_REFUSED: dict[Way, Text] = {
    Way.UNKNOWN_HOST: refusals.HOST_KEY_UNKNOWN,
    Way.REFUSED: refusals.KEY_REFUSED,
    Way.OTHER: refusals.NOT_REACHED,
}
ELSEWHERE = Text(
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
UNUSED = Text(
    code="qdevice.network-option-unused",
    en="pvecm does nothing with --network; the bot itself looked whether all addresses lie there",
    fr="pvecm ne fait rien de --network ; le bot a vérifié lui-même que toutes les adresses y sont",
)
