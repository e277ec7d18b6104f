"""What is told after `links test`: how fast another link carried, from every node's view; and what a test that broke off left."""

from __future__ import annotations

from bot.action import Cell, Code, Finding, Json, Level, Report, Table
from bot.actions.links.failover_facts import PASSIVE, Args, Facts, Failover
from bot.actions.links.failover_seen import Seen, seen
from bot.cluster.link_cut import DELETE, GRACE_S, TABLE
from bot.cluster.link_record import LinkRecord
from bot.moments import moment
from bot.text import Text, same

SETTLE_S = 10
STATUS = same("/pve-cluster links status")


def report(args: Args, before: Facts, after: Facts) -> Report:
    test, record = Failover.of(args, after), _of_this(args, before, after)
    if record is None or not record.held or args.node not in after.views.seen:
        return Report(Level.UNKNOWN, NOT_SEEN.fill(node=args.node), next=(STATUS,))
    views = seen(test, record)
    level, text = _outcome(test, record, views)
    return Report(
        level,
        text.fill(link=args.link, node=args.node, time=_s(record.switched_ms), down=_s(record.down_ms)),
        pairs=_times(test, record),
        findings=_unsure(views),
        tables=(_table(views),),
        next=(STATUS,),
        data=_data(test, record, views),
    )


def _of_this(args: Args, before: Facts, after: Facts) -> LinkRecord | None:
    """What this test wrote down; where whoever began it died, nobody knows which one was there before."""
    record = after.record.by_node.get(args.node)
    if record is None or record.link != args.link:
        return None
    return record if before is after or record != before.record.by_node.get(args.node) else None


def _outcome(test: Failover, record: LinkRecord, views: tuple[Seen, ...]) -> tuple[Level, Text]:
    if any(one.held is False for one in views):
        return Level.BAD, CHANGED
    if test.down_to():
        return Level.WARNING, NOT_BACK
    level = Level.WARNING if any(one.held is None for one in views) else Level.GOOD
    if not record.carried:
        return level, SPARE
    return level, SWITCHED if _switched(test, record) else SHARED


def _switched(test: Failover, record: LinkRecord) -> bool:
    """Whether the first packet over another link says when that took over: it carried nothing while this one did."""
    return record.carried and not record.shared and test.link_mode == PASSIVE


def _times(test: Failover, record: LinkRecord) -> tuple[tuple[Text, Cell], ...]:
    switched = ((SWITCHED_AFTER, _s(record.switched_ms)),) if _switched(test, record) else ()
    return (*switched, (DOWN_AFTER, _s(record.down_ms)), (BACK_AFTER, _s(record.back_ms)))


def _unsure(views: tuple[Seen, ...]) -> tuple[Finding, ...]:
    silent = ", ".join(one.node for one in views if one.held is None)
    return (Finding(Level.WARNING, MUTE.fill(nodes=silent)),) if silent else ()


def _table(views: tuple[Seen, ...]) -> Table:
    rows = tuple((one.node, _s(one.down_ms), _s(one.up_ms), HELD[one.held]) for one in views)
    return Table((NODE, DOWN_AT, UP_AT, QUORUM), rows, BY_NODE)


def _s(ms: int | None) -> Cell:
    return "–" if ms is None else SECONDS.fill(seconds=ms / 1000)


def _data(test: Failover, record: LinkRecord, views: tuple[Seen, ...]) -> dict[str, Json]:
    return {
        "link": record.link,
        "carried_before": record.carried,
        "shared_before": record.shared,
        "switched_ms": record.switched_ms if _switched(test, record) else None,
        "down_ms": record.down_ms,
        "back_ms": record.back_ms,
        "nodes": [{"node": one.node, "down_ms": one.down_ms, "up_ms": one.up_ms, "held": one.held} for one in views],
    }


def left(args: Args, before: Facts, after: Facts, _number: int) -> Report:
    """A script that is ended ends the cut; one that is killed leaves it to the timer."""
    tables = after.tables.by_node.get(args.node)
    ends = args.seconds + GRACE_S
    command = Code(TO_COPY.fill(node=args.node), DELETE)
    if tables is None:
        return Report(Level.UNKNOWN, UNHEARD.fill(node=args.node, ends=ends), code=(command,), next=(STATUS,))
    if tables.has_test:
        return _still_cut(args, after, command)
    record = _of_this(args, before, after) if before is not after else None
    return Report(
        *_why(record),
        findings=_broken(after),
        next=(STATUS,),
        data={"table": False, "lost": record.lost if record else ""},
    )


def _still_cut(args: Args, after: Facts, command: Code) -> Report:
    timer = after.timer.by_node.get(args.node)
    if timer is None:
        text = TIMER_UNKNOWN.fill(table=TABLE, node=args.node, ends=args.seconds + GRACE_S)
        return Report(Level.UNKNOWN, text, findings=_broken(after), code=(command,), next=(STATUS,))
    if timer.at_us is None:
        text = NO_TIMER.fill(table=TABLE, node=args.node, ends=args.seconds + GRACE_S)
        return Report(Level.BAD, text, findings=_broken(after), code=(command,), next=(STATUS,))
    text = STILL_CUT.fill(link=args.link, node=args.node, at=moment(timer.at_us))
    return Report(Level.WARNING, text, findings=_broken(after), code=(command,), next=(STATUS,))


def _why(record: LinkRecord | None) -> tuple[Level, Text]:
    if record is None or not record.lost:
        return Level.WARNING, NOTHING_CUT.fill(table=TABLE)
    return Level.BAD, LOST.get(record.lost, NOTHING_CUT).fill(table=TABLE, link=record.link)


def _broken(after: Facts) -> tuple[Finding, ...]:
    """What the nodes see now: whether the node is back among them."""
    views = after.views
    if views.best is None or not views.best.quorate:
        return (Finding(Level.BAD, NO_QUORUM_NOW),)
    away = [name for name in views.ids if views.online(name) is False]
    return tuple(Finding(Level.BAD, AWAY.fill(node=name)) for name in away)


SWITCHED = Text(
    en="The failover works: {time} after link {link} of {node} was cut, another one carried, and no member was lost",
    fr="La bascule fonctionne : {time} après la coupure du lien {link} de {node}, un autre portait, et aucun membre n'a été perdu",
)
SPARE = Text(
    en="Link {link} of {node} was the spare: cut, it was missed by nobody (seen down after {down}), and no member was lost",
    fr="Le lien {link} de {node} était celui de secours : coupé, il n'a manqué à personne (vu coupé après {down}), et aucun membre n'a été perdu",
)
SHARED = Text(
    en="With link {link} of {node} cut (seen down after {down}) others carried on, and no member was lost. They carried before too, so how "
    "long a switch-over takes is not seen",
    fr="Lien {link} de {node} coupé (vu coupé après {down}), d'autres ont continué à porter, et aucun membre n'a été perdu. Ils portaient "
    "déjà avant : la durée d'une bascule n'est pas vue",
)
CHANGED = Text(
    en="Another link carried, but the ring is another since: a member was lost and came back, or left",
    fr="Un autre lien a porté, mais l'anneau a changé depuis : un membre a été perdu puis est revenu, ou est parti",
)
NOT_BACK = Text(
    en="Another link carried, but link {link} of {node} is not connected everywhere again",
    fr="Un autre lien a porté, mais le lien {link} de {node} n'est pas reconnecté partout",
)
NOT_SEEN = Text(
    en="How the test on {node} ended cannot be read there now; the output of the step says it",
    fr="La fin du test sur {node} ne peut y être lue maintenant ; la sortie de l'étape la dit",
)
MUTE = Text(
    code="links.test-result-unknown",
    en="How these lived through it is not known: {nodes}",
    fr="On ne sait pas comment ceux-ci l'ont vécu : {nodes}",
)
SECONDS = Text(en="{seconds} s", fr="{seconds} s")
SWITCHED_AFTER = Text(en="Another link carried after", fr="Un autre lien portait après")
DOWN_AFTER = Text(en="Seen down to every node after", fr="Vu coupé vers chaque nœud après")
BACK_AFTER = Text(en="Connected again, after the end of the cut", fr="Reconnecté, après la fin de la coupure")
BY_NODE = Text(
    en="From every node's view, by its log, from the cut on", fr="Vu de chaque nœud, par son journal, depuis la coupure"
)
NODE = Text(en="Node", fr="Nœud")
DOWN_AT = Text(en="Link down after", fr="Lien coupé après")
UP_AT = Text(en="Link up after", fr="Lien rétabli après")
QUORUM = Text(en="Quorum held", fr="Quorum tenu")
HELD: dict[bool | None, Cell] = {True: Text(en="yes", fr="oui"), False: Text(en="no", fr="non"), None: "–"}
TO_COPY = Text(en="To end it at once, on {node}", fr="Pour la finir tout de suite, sur {node}")
UNHEARD = Text(
    en="{node} does not say whether it is still cut: it ends by itself, {ends} s after it began at the latest",
    fr="{node} ne dit pas si la coupure dure : elle finit d'elle-même, {ends} s après son début au plus tard",
)
STILL_CUT = Text(
    en="Link {link} of {node} is still cut: the timer on the node ends that at {at}",
    fr="Le lien {link} de {node} est encore coupé : la minuterie du nœud y met fin à {at}",
)
TIMER_UNKNOWN = Text(
    en="The table {table} is still on {node}, which does not say whether a timer takes it away: its addresses leave it {ends} s after "
    "it was placed, and from then on it cuts nothing",
    fr="La table {table} est encore sur {node}, qui ne dit pas si une minuterie l'enlève : ses adresses en sortent {ends} s après sa "
    "pose, et dès lors elle ne coupe rien",
)
NO_TIMER = Text(
    en="The table {table} is still on {node}, and no timer takes it away: its addresses leave it {ends} s after it was placed, and "
    "from then on it cuts nothing",
    fr="La table {table} est encore sur {node}, et aucune minuterie ne l'enlève : ses adresses en sortent {ends} s après sa pose, et "
    "dès lors elle ne coupe rien",
)
NOTHING_CUT = Text(
    en="Nothing is cut: the table {table} is not there; the output of the step says why it stopped",
    fr="Rien n'est coupé : la table {table} n'est pas là ; la sortie de l'étape dit pourquoi elle s'est arrêtée",
)
LOST = {
    "ring": Text(
        en="The failover does NOT work: with link {link} cut, a member or the quorum was lost. The cut was ended at once",
        fr="La bascule ne fonctionne PAS : lien {link} coupé, un membre ou le quorum a été perdu. La coupure a été finie aussitôt",
    ),
    "ring-after": Text(
        en="Another link carried and link {link} came back, but after the end of the cut a member or the quorum was lost. Nothing is cut any more",
        fr="Un autre lien a porté et le lien {link} est revenu, mais après la fin de la coupure un membre ou le quorum a été perdu. Plus rien n'est coupé",
    ),
    "unreached": Text(
        en="With link {link} cut, no other one was connected to every node any more. The cut was ended at once",
        fr="Lien {link} coupé, aucun autre n'était plus connecté à chaque nœud. La coupure a été finie aussitôt",
    ),
    "never-down": Text(
        en="Link {link} was never seen down, so nothing is proved: something else passes what was cut, or it was too short",
        fr="Le lien {link} n'a jamais été vu coupé, donc rien n'est prouvé : autre chose laisse passer, ou c'était trop court",
    ),
    "not-carried": Text(
        en="Link {link} went down, and nothing was seen going over another one. Nothing is cut any more",
        fr="Le lien {link} est tombé, et rien n'a été vu passer par un autre. Plus rien n'est coupé",
    ),
    "not-back": Text(
        en="Another link carried, but link {link} did not come back after the end of the cut. Nothing is cut any more",
        fr="Un autre lien a porté, mais le lien {link} n'est pas revenu après la fin de la coupure. Plus rien n'est coupé",
    ),
}
NO_QUORUM_NOW = Text(
    code="links.test-quorum-lost", en="There is no quorum now", fr="Il n'y a pas de quorum en ce moment"
)
AWAY = Text(
    code="links.test-member-lost", en="{node} is not in the ring now", fr="{node} n'est pas dans l'anneau en ce moment"
)
