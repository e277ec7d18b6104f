"""`links priority N=P…`: set link priorities, which decide the link that carries the traffic."""

from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from bot.actions.links import common
from bot.actions.links.common import active_link, check_conf_update
from bot.actions.links.facts import Facts
from bot.cluster.changes.conf_update import general_blockers
from bot.cluster.conf.edit import with_priorities
from bot.cluster.conf.model import DEFAULT_PRIORITY, PASSIVE, CorosyncConf
from bot.cluster.links.node_args import LinkPriority
from bot.core.action import Finding, Severity, blocker
from bot.core.i18n import Text


@dataclass(frozen=True)
class Args:
    priorities: tuple[LinkPriority, ...]

    @property
    def what(self) -> str:
        return f"links priority {' '.join(self.priorities)}"

    @property
    def words(self) -> Text:
        return SUMMARY.format(priorities=", ".join(self.priorities))

    @property
    def by_link(self) -> Mapping[int, int]:
        return {entry.link: entry.priority for entry in self.priorities}

    @property
    def duplicates(self) -> list[int]:
        return [link for link, count in Counter(entry.link for entry in self.priorities).items() if count > 1]

    def candidate(self, old: str) -> str:
        return common.edit_conf(old, lambda root: with_priorities(root, self.by_link))

    def back(self, conf: CorosyncConf) -> str:
        before = (f"{link}={conf.priorities.get(link, DEFAULT_PRIORITY)}" for link in self.by_link)
        return " ".join(["links priority", *before])

    def wanted(self, steady: tuple[int, ...]) -> tuple[int, ...]:
        return steady


def check(args: Args, facts: Facts) -> list[Finding]:
    conf = facts.newest_conf
    if conf is None:
        return check_conf_update(args, facts, [])
    blockers = [*_check_links(args, conf)]
    if blockers:
        return [*blockers, *general_blockers(facts)]
    return [*check_conf_update(args, facts, []), *_traffic_notes(args, conf, facts)]


def _check_links(args: Args, conf: CorosyncConf) -> Iterator[Finding]:
    unknown = [link for link in args.by_link if link not in conf.links]
    if unknown:
        values = {"unknown": ", ".join(map(str, unknown)), "links": ", ".join(map(str, conf.links))}
        yield blocker(NO_SUCH_LINK.format(**values))
    if args.duplicates:
        yield blocker(RANKED_TWICE.format(ranked=", ".join(map(str, args.duplicates))))


def _traffic_notes(args: Args, conf: CorosyncConf, facts: Facts) -> Iterator[Finding]:
    if conf.link_mode != PASSIVE:
        yield Finding(Severity.WARNING, OTHER_MODE.format(mode=conf.link_mode), SET_PASSIVE)
    after = {**conf.priorities, **args.by_link}
    listed = ", ".join(f"{link}: {conf.priorities[link]} → {priority}" for link, priority in after.items())
    yield Finding(Severity.NOTE, PRIORITIES.format(listed=listed))
    carries = active_link(after)
    if carries is not None and carries not in facts.healthy_links:
        yield Finding(Severity.WARNING, ACTIVE_LINK_DEGRADED.format(link=carries), SEE_STATUS)


NO_SUCH_LINK = Text("There is no link {unknown}. Links: {links}", code="links.priority-unknown-link")
RANKED_TWICE = Text("Link {ranked} is given more than one priority", code="links.duplicate-priority")

SUMMARY = Text("Set link priorities: {priorities}")

PRIORITIES = Text("Priority by link: {listed}", code="links.priorities")
OTHER_MODE = Text(
    "The cluster's link_mode is {mode}, but priorities apply only in passive mode", code="links.priority-ignored"
)
SET_PASSIVE = Text("To switch at the next corosync restart: {suggestion}").suggest(
    "corosync set totem.link_mode=passive --at-restart"
)
ACTIVE_LINK_DEGRADED = Text(
    "Link {link} would be preferred but does not connect all nodes; the affected nodes will use another link",
    code="links.preferred-link-down",
)
SEE_STATUS = Text("For details: {suggestion}").suggest("links status")
