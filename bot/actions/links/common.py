"""The checks, plan and report shared by `links add`, `remove` and `priority`."""

from collections.abc import Callable, Iterator, Mapping
from typing import Protocol

from bot.actions.links.facts import Facts
from bot.cluster.changes import guards
from bot.cluster.changes.conf_outcome import LIST_BACKUPS, SETTLE_S, UpdateOutcome
from bot.cluster.changes.conf_refusals import (
    NO_CLUSTER,
)
from bot.cluster.changes.conf_update import ConfUpdate, failed_edit_blockers
from bot.cluster.conf.edit import with_next_version
from bot.cluster.conf.model import CorosyncConf
from bot.cluster.conf.parser import ConfSyntaxError, Section, parse, render
from bot.cluster.links.planned import FIRST_UDP_PORT
from bot.cluster.links.state import LinkPair
from bot.cluster.parsing.results import worst_severity
from bot.core.action import (
    Cell,
    Change,
    Finding,
    FollowupReads,
    Json,
    Report,
    Severity,
    Step,
    Table,
    Votes,
    inconclusive_blocker,
)
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, UserError, suggest


class LinkChangeArgs(Protocol):
    """Arguments that describe a change to the links."""

    @property
    def what(self) -> str:
        """A short label for reports."""
        ...

    @property
    def words(self) -> Text:
        """The summary shown to approvers."""
        ...

    def candidate(self, old: str) -> str: ...
    def back(self, conf: CorosyncConf) -> str:
        """Return the command that undoes the change, given the previous configuration."""
        ...

    def wanted(self, steady: tuple[int, ...]) -> tuple[int, ...]:
        """Return the links that must connect all nodes afterwards, given those that do now."""
        ...


def edit_conf(old: str, change: Callable[[Section], Section]) -> str:
    """Apply `change` to the old file and increment its config_version.

    Raises:
        UserError, ConfSyntaxError: No valid file can be produced.
    """
    return with_next_version(old, render(change(parse(old))))


def build_update(args: LinkChangeArgs, facts: Facts) -> ConfUpdate:
    """Build the configuration update.

    Raises:
        UserError, ConfSyntaxError: No valid file can be produced. `check` reports this before planning.
    """
    return ConfUpdate(facts, args.candidate(facts.text), args.wanted(facts.healthy_links))


def followup_facts(args: LinkChangeArgs, facts: Facts) -> FollowupReads:
    try:
        return build_update(args, facts).followup_facts()
    except UserError, ConfSyntaxError:
        return {}


def summarize(args: LinkChangeArgs, facts: Facts) -> Text:
    return SUMMARY.format(what=args.words, cluster=build_update(args, facts).conf.name)


def plan(args: LinkChangeArgs, facts: Facts) -> tuple[Step, ...]:
    """Build the update step, guarded by the peer count of each remaining link.

    If quorum were lost during the update, the old file could not be restored.
    """
    update = build_update(args, facts)
    stay = {link: count for link, count in facts.peer_counts(update.executor).items() if link in update.candidate.links}
    return (update.step(SWAP, *(guards.require_link_peers(link, count) for link, count in stay.items())),)


def preconditions(args: LinkChangeArgs, facts: Facts) -> dict[str, Json]:
    """Return the preconditions, including the healthy links, which must still be healthy afterwards."""
    return {**build_update(args, facts).preconditions(), "connecting": list(facts.healthy_links)}


def attestation(args: LinkChangeArgs, facts: Facts) -> Text | None:
    return build_update(args, facts).ha.attestation


def predict_votes(args: LinkChangeArgs, facts: Facts) -> tuple[Votes, Votes]:
    return build_update(args, facts).votes


def describe_undo(args: LinkChangeArgs, facts: Facts) -> Text:
    return UNDO.format(back=args.back(build_update(args, facts).conf))


def check_conf_update(args: LinkChangeArgs, facts: Facts, own: list[Finding]) -> list[Finding]:
    """Combine the subcommand's `own` findings with those of any corosync.conf update."""
    if not facts.text:
        return [*own, inconclusive_blocker(NO_CLUSTER)]
    try:
        update = build_update(args, facts)
        update_findings = update.findings()
    except (UserError, ConfSyntaxError) as why:
        return [*own, *failed_edit_blockers(facts, why)]
    return [*own, *update_findings, *([update.diff_finding, *_traffic_note(update)] if update.ring else [])]


def redundancy_finding(links: tuple[int, int], networks: tuple[int, int]) -> Finding:
    """Describe the number of links and of tolerated network failures, each given as (before, after)."""
    (before, after), (now, then) = links, (max(number, 0) for number in networks)
    text = REDUNDANCY.format(before=before, after=after, now=now, then=then)
    return Finding(Severity.NOTE if then else Severity.WARNING, text)


def _traffic_note(update: ConfUpdate) -> Iterator[Finding]:
    before, after = active_link(update.conf.priorities), active_link(update.candidate.priorities)
    if before != after and before is not None:
        yield Finding(Severity.NOTE, TRAFFIC_MOVES.format(before=before, after=after))


def active_link(priorities: Mapping[int, int]) -> int | None:
    """Return the link that carries traffic when all are up: highest priority, then lowest number."""
    return max(priorities, key=lambda link: (priorities[link], -link), default=None)


def report(args: LinkChangeArgs, before: Facts, after: Facts) -> Report:
    outcome = UpdateOutcome(args, before, after)
    level, headline = outcome.headline
    if after.views.best is None:
        return Report(level, headline, data=outcome.data)
    findings = (*outcome.findings, *_check_connected(args, before, after))
    worst = worst_severity((level, *(each.level for each in findings)))
    return Report(
        worst, headline, findings=findings, tables=_tables(outcome, after), next=(STATUS,), data=_data(outcome, after)
    )


def failure_report(args: LinkChangeArgs, before: Facts, after: Facts, _number: int) -> Report:
    outcome = UpdateOutcome(args, before, after)
    level, headline = outcome.failure_headline
    if not after.text or after.views.best is None:
        return Report(level, headline, data=outcome.data)
    findings, code = (*outcome.findings, *_check_connected(args, before, after)), (LIST_BACKUPS,)
    tables, data = _tables(outcome, after), _data(outcome, after)
    return Report(level, headline, findings=findings, tables=tables, code=code, next=(STATUS,), data=data)


def _check_connected(args: LinkChangeArgs, before: Facts, after: Facts) -> Iterator[Finding]:
    """Check connectivity between all nodes. The step only checked it from one."""
    wanted, back = args.wanted(before.healthy_links), args.back(before.newest_conf) if before.newest_conf else ""
    for link in after.newest_conf.links if after.newest_conf else ():
        missing = [pair for pair in after.pairs if pair.link == link and not pair.connected]
        if link in wanted and missing:
            pairs = ", ".join(f"{pair.a} ↔ {pair.b}" for pair in missing)
            yield Finding(
                Severity.BAD,
                NOT_CONNECTED.format(link=link, pairs=pairs),
                CHECK_NETWORK.format(port=FIRST_UDP_PORT + link, back=back),
            )


def _tables(outcome: UpdateOutcome, after: Facts) -> tuple[Table, ...]:
    nodes = tuple((node, outcome.version_cell(node), *outcome.view_cells(node)) for node in after.views.ids)
    return Table((LINK, PRIORITY, CONNECTED, TRAFFIC), tuple(_link_rows(after))), Table(
        (NODE, LOADED_VERSION, QUORATE, MEMBERS), nodes
    )


def _link_rows(after: Facts) -> Iterator[tuple[Cell, ...]]:
    for link, priority in _priorities(after).items():
        pairs = [pair for pair in after.pairs if pair.link == link]
        carries = YES if link == active_link(_priorities(after)) else ""
        yield str(link), str(priority), f"{_count_connected(pairs)} / {len(pairs)}", carries


def _count_connected(pairs: list[LinkPair]) -> int:
    return sum(pair.connected is True for pair in pairs)


def _priorities(after: Facts) -> Mapping[int, int]:
    return after.newest_conf.priorities if after.newest_conf else {}


def _data(outcome: UpdateOutcome, after: Facts) -> dict[str, Json]:
    links: list[Json] = [
        {
            "link": link,
            "priority": priority,
            "connected": _count_connected([pair for pair in after.pairs if pair.link == link]),
            "pairs": sum(pair.link == link for pair in after.pairs),
        }
        for link, priority in _priorities(after).items()
    ]
    return {**outcome.data, "links": links}


def build_change[A: LinkChangeArgs, F: Facts](check: Callable[[A, F], list[Finding]]) -> Change[A, F]:
    return Change(
        summary=summarize,
        check=check,
        plan=plan,
        preconditions=preconditions,
        undo=describe_undo,
        votes=predict_votes,
        statement=attestation,
        settle_s=SETTLE_S,
        failure_report=failure_report,
    )


SUMMARY = Text("{what} (cluster {cluster})")
SWAP = Text("Update the links in corosync.conf on all nodes, with automatic rollback")
REDUNDANCY = Text("Links: {before} → {after}. Network failures tolerated: {now} → {then}", code="links.redundancy")
UNDO = Text("Run {suggestion}").suggest("{back:words}")
TRAFFIC_MOVES = Text(
    "Traffic will move from link {before} to link {after}",
    code="links.active-link-changes",
    traits=FindingTrait.CAUTION,
)

STATUS = suggest("links status")
LINK = Text("Link")
PRIORITY = Text("Priority")
CONNECTED = Text("Connected pairs")
TRAFFIC = Text("Active")
NODE = Text("Node")
LOADED_VERSION = Text("Loaded version")
QUORATE = Text("Quorum")
MEMBERS = Text("Members")
YES = Text("yes")
NOT_CONNECTED = Text("Link {link} is configured but does not connect {pairs}", code="links.not-connected")
CHECK_NETWORK = Text(
    "Check the cabling, VLAN and firewall: UDP {port} must pass both ways. To revert: {suggestion}"
).suggest("{back:words}")
