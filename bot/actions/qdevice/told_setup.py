"""What is told after `qdevice setup`: whether every node is connected and counts the vote; and what is left of one that broke off."""

from __future__ import annotations

from collections.abc import Iterator
from enum import StrEnum

from bot.action import Code, Finding, Json, Level, Report
from bot.actions.qdevice import preparing, told_prepare
from bot.actions.qdevice.facts import Facts, SetupArgs
from bot.actions.qdevice.standing import Standing
from bot.text import Text, same


class State(StrEnum):
    """How far it came, by what all nodes say now."""

    NOTHING = "nothing changed"
    TRACES = "certificates, but no device"
    COUNTED = "its vote is expected, and not given everywhere"
    WORKS = "works on every node"
    UNSEEN = "not seen"


def report(args: SetupArgs, before: Facts, after: Facts) -> Report:
    now = Standing(after)
    state = state_of(now)
    missing = (*_missing(now), *_other_end(args, now))
    level = _LEVELS[state] if state is not State.WORKS else Level.WARNING if missing else Level.GOOD
    return Report(
        level,
        _headline(REPORTS[state], args, now),
        findings=(*missing, *(_logins(args, before, now) if state is State.WORKS else ())),
        next=tuple(same(f"/pve-cluster {each}") for each in ("qdevice status", "status")),
        data=_data(now, state),
    )


def left(args: SetupArgs, before: Facts, after: Facts, number: int) -> Report:
    now = Standing(after)
    state = state_of(now)
    level = Level.WARNING if state in {State.NOTHING, State.WORKS} else _LEVELS[state]
    again = args.line(prepare=args.prepare)
    of_it = (*_missing(now), *_traces(now), *_margin(now, state), *_prepared(args, Standing(before), now))
    commands = {
        State.NOTHING: (again,),
        State.TRACES: ("qdevice remove", again),
        State.COUNTED: ("qdevice status", "qdevice remove", again),
        State.WORKS: ("qdevice status",),
        State.UNSEEN: ("status", "qdevice status"),
    }[state]
    return Report(
        level,
        _headline(LEFT[state], args, now),
        findings=(*of_it, Finding(Level.NOTE, LOCK)),
        code=tuple(_code(now, state)),
        next=tuple(same(f"/pve-cluster {each}") for each in commands),
        data={**_data(now, state), "step": number + 1},
    )


def _prepared(args: SetupArgs, before: Standing, now: Standing) -> Iterator[Finding]:
    if args.prepare and before.ring:
        yield from told_prepare.of_packages(before, now)
        yield from told_prepare.of_qnetd(before, now)
        yield from told_prepare.of_login(args, before, now)


def _logins(args: SetupArgs, before: Facts, now: Standing) -> Iterator[Finding]:
    """Who of the nodes can go on logging in to the QDevice's host."""
    if not args.prepare or not preparing.needs_login(Standing(before), args.address):
        yield Finding(Level.NOTE, told_prepare.KEEPS.fill(address=args.address))
    else:
        found = told_prepare.of_login(args, Standing(before), now)
        yield from (one for one in found if one.code != told_prepare.NOT_LET_IN.code)


def state_of(now: Standing) -> State:
    if not now.ring or now.views.file is None:
        return State.UNSEEN
    if now.device is not None:
        return State.COUNTED if now.idle else State.WORKS
    if now.traces:
        return State.TRACES
    return State.UNSEEN if any(now.unsaid(now.facts.store)) else State.NOTHING


def _headline(text: Text, args: SetupArgs, now: Standing) -> Text:
    best = now.views.best
    present, expected = (best.total, best.expected) if best else (0, 0)
    values = {"address": args.address, "cluster": now.views.name or "?", "nodes": ", ".join(now.idle)}
    return text.fill(**values, present=present, expected=expected)


def _missing(now: Standing) -> Iterator[Finding]:
    """Where the device is configured and something of it is not as it should be, as each node itself says."""
    if now.device is None:
        return
    for node in now.nodes:
        daemon, view = now.facts.daemon.by_node.get(node), now.views.seen.get(node)
        conf = now.facts.conf.by_node.get(node)
        if conf is not None and conf.device is None:
            yield Finding(Level.WARNING, OLD_FILE.fill(node=node))
        if daemon is None or view is None:
            yield Finding(Level.UNKNOWN, UNSAID.fill(node=node))
        elif not daemon.running:
            yield Finding(Level.BAD, DAEMON_OFF.fill(node=node), START.fill(node=node))
        elif not daemon.connected:
            yield Finding(Level.BAD, UNCONNECTED.fill(node=node, state=daemon.state))
        elif not (view.qdevice and view.qdevice.cast):
            yield Finding(Level.BAD, NO_VOTE.fill(node=node))


def _other_end(args: SetupArgs, now: Standing) -> Iterator[Finding]:
    """Where the bot has a login there."""
    host = now.beside
    if host is None or not now.is_beside(args.address):
        return
    qnetd = now.facts.qnetd.by_node.get(host)
    if qnetd is None:
        yield Finding(Level.WARNING, UNSAID.fill(node=host))
    elif now.views.name not in qnetd.clusters:
        yield Finding(Level.WARNING, NOT_THERE.fill(host=host, cluster=now.views.name))


def _traces(now: Standing) -> Iterator[Finding]:
    for node, paths in now.traces.items():
        yield Finding(Level.NOTE, HAS.fill(node=node, paths=", ".join(paths)))


def _margin(now: Standing, state: State) -> Iterator[Finding]:
    view = now.views.best
    if state is State.COUNTED and view is not None:
        text = STILL_QUORATE if view.quorate else QUORUM_LOST
        values = {"present": view.total, "expected": view.expected, "needed": view.needed}
        yield Finding(Level.WARNING if view.quorate else Level.BAD, text.fill(**values))


def _code(now: Standing, state: State) -> Iterator[Code]:
    """To copy, where the rest is only a daemon that was not started: pvecm starts them one by one, at its end."""
    off = [node for node in now.idle if (daemon := now.facts.daemon.by_node.get(node)) and not daemon.running]
    if state is State.COUNTED:
        for node in off:
            yield Code(TYPE_ON.fill(node=node), "systemctl enable --now corosync-qdevice")


def _data(now: Standing, state: State) -> dict[str, Json]:
    return {"state": state.value, "works": state is State.WORKS, "idle": [*now.idle] if now.device else []}


_LEVELS = {
    State.NOTHING: Level.BAD,
    State.TRACES: Level.BAD,
    State.COUNTED: Level.BAD,
    State.WORKS: Level.GOOD,
    State.UNSEEN: Level.UNKNOWN,
}
UNSEEN = Text(
    en="No node can say whether the QDevice on {address} is set up now",
    fr="Aucun nœud ne peut dire si le QDevice sur {address} est installé maintenant",
)
REPORTS = {
    State.NOTHING: Text(
        en="No QDevice is configured: pvecm ended well, but nothing changed",
        fr="Aucun QDevice n'est configuré : pvecm a bien fini, mais rien n'a changé",
    ),
    State.TRACES: Text(
        en="No QDevice is configured: only its certificates are there",
        fr="Aucun QDevice n'est configuré : il n'y a que ses certificats",
    ),
    State.COUNTED: Text(
        en="The QDevice on {address} is configured, and does not work on {nodes}: {present} of {expected} votes",
        fr="Le QDevice sur {address} est configuré, et ne marche pas sur {nodes} : {present} voix sur {expected}",
    ),
    State.WORKS: Text(
        en="{cluster} has a QDevice on {address}: {present} of {expected} votes; every node is connected and counts its vote",
        fr="{cluster} a un QDevice sur {address} : {present} voix sur {expected} ; chaque nœud est connecté et compte sa voix",
    ),
    State.UNSEEN: UNSEEN,
}
LEFT = {
    State.NOTHING: Text(
        en="No QDevice was set up, and no node has anything of one. The output of the step says why",
        fr="Aucun QDevice n'a été installé, et aucun nœud n'en a rien. La sortie de l'étape dit pourquoi",
    ),
    State.TRACES: Text(
        en="The setup broke off: certificates are there, corosync.conf knows of no QDevice, and no vote is expected of it. "
        "The same command again would stop at these certificates: undo it first",
        fr="L'installation s'est interrompue : il y a des certificats, corosync.conf ne connaît pas de QDevice, et aucune voix n'en "
        "est attendue. La même commande s'arrêterait à ces certificats : annulez d'abord",
    ),
    State.COUNTED: Text(
        en="The setup broke off late: the vote of {address} is expected, and {nodes} does not get it. Start what is missing, or "
        "undo it",
        fr="L'installation s'est interrompue tard : la voix de {address} est attendue, et {nodes} ne l'a pas. Démarrez ce qui "
        "manque, ou annulez",
    ),
    State.WORKS: Text(
        en="The QDevice on {address} works on every node; only what comes after that did not succeed",
        fr="Le QDevice sur {address} marche sur chaque nœud ; seul ce qui suit n'a pas réussi",
    ),
    State.UNSEEN: UNSEEN,
}
OLD_FILE = Text(
    code="qdevice.setup-conf-outdated",
    en="{node} still has a corosync.conf without the QDevice",
    fr="{node} a encore un corosync.conf sans le QDevice",
)
UNSAID = Text(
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
NOT_THERE = Text(
    code="qdevice.setup-cluster-not-listed",
    en="qnetd on {host} does not list {cluster} among the clusters that are connected",
    fr="qnetd sur {host} ne liste pas {cluster} parmi les clusters connectés",
)
HAS = Text(code="qdevice.setup-files-left", en="{node} has {paths}", fr="{node} a {paths}")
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
TYPE_ON = Text(en="To type on {node}", fr="À taper sur {node}")
