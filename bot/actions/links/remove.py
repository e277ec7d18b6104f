"""`links remove N`: remove a corosync link from all nodes."""

from collections.abc import Iterator
from dataclasses import dataclass

from bot.actions.links import common
from bot.actions.links.common import check_conf_update, redundancy_finding
from bot.actions.links.facts import Facts, count_redundant_links
from bot.cluster.changes.conf_update import general_blockers
from bot.cluster.conf.edit import without_link
from bot.cluster.conf.lint.links import ONE_LINK
from bot.cluster.conf.model import DEFAULT_PRIORITY, CorosyncConf
from bot.cluster.links.args import LinkNumber
from bot.core.action import Finding, blocker
from bot.core.i18n import Text
from bot.core.wording.slash_command import slash_command


@dataclass(frozen=True)
class Args:
    link: LinkNumber

    @property
    def what(self) -> str:
        return f"links remove {self.link}"

    @property
    def words(self) -> Text:
        return SUMMARY.format(link=self.link)

    def candidate(self, old: str) -> str:
        return common.edit_conf(old, lambda root: without_link(root, self.link))

    def back(self, conf: CorosyncConf) -> str:
        listed = ((name, node.addresses.get(self.link)) for name, node in conf.nodes.items())
        added = " ".join([f"links add {self.link}", *(f"{name}={ip}" for name, ip in listed if ip)])
        priority = conf.priorities.get(self.link, DEFAULT_PRIORITY)
        ranked = f"; {slash_command()} links priority {self.link}={priority}"
        return added if priority == DEFAULT_PRIORITY else added + ranked

    def wanted(self, steady: tuple[int, ...]) -> tuple[int, ...]:
        return tuple(link for link in steady if link != self.link)


def check(args: Args, facts: Facts) -> list[Finding]:
    conf = facts.newest_conf
    if conf is None:
        return check_conf_update(args, facts, [])
    if args.link not in conf.links:
        missing = NO_SUCH_LINK.format(link=args.link, links=", ".join(map(str, conf.links)))
        return [blocker(missing), *general_blockers(facts)]
    lone = len(conf.links) == 1
    blockers = [blocker(LAST_LINK.format(link=args.link), ADD_FIRST)] if lone else [*_check_other_links(args, facts)]
    # The note on redundancy says what a single link means. The lint rule's advice would be to undo the request.
    findings = [finding for finding in check_conf_update(args, facts, blockers) if finding.code != ONE_LINK.code]
    return [*findings, *_redundancy_notes(args, conf, facts)]


def _check_other_links(args: Args, facts: Facts) -> Iterator[Finding]:
    """Require another connected link for every pair. Both ends must answer, as a link can fail one way."""
    for node, reason in facts.stats.errors.items():
        yield blocker(LINKS_UNKNOWN.format(node=node, why=reason))
    by_ends: dict[str, bool] = {}
    for pair in (each for each in facts.pairs if each.link != args.link):
        ends = f"{pair.a} ↔ {pair.b}"
        by_ends[ends] = by_ends.get(ends, False) or pair.connected is True
    apart = [ends for ends, connected in by_ends.items() if not connected]
    if apart:
        yield blocker(WOULD_DISCONNECT.format(link=args.link, pairs=", ".join(apart)), FIX_OTHER_LINKS)


def _redundancy_notes(args: Args, conf: CorosyncConf, facts: Facts) -> Iterator[Finding]:
    if len(conf.nodes) > 1:
        links, others = len(conf.links), [pair for pair in facts.pairs if pair.link != args.link]
        yield redundancy_finding(
            (links, links - 1), (count_redundant_links(facts.pairs), count_redundant_links(others))
        )


NO_SUCH_LINK = Text("There is no link {link}. Links: {links}", code="links.remove-unknown-link")
LAST_LINK = Text("Link {link} is the only link: removing it would isolate every node", code="links.last-link")
WOULD_DISCONNECT = Text(
    "No link other than link {link} is known to work between these nodes: {pairs}", code="links.remove-would-partition"
)
LINKS_UNKNOWN = Text(
    "Cannot read the link status on {node} ({why}); its other links may be down", code="links.remove-state-unknown"
)

SUMMARY = Text("Remove link {link}")

ADD_FIRST = Text("Add another link first: /pve-cluster links add N NODE=ADDRESS…")
FIX_OTHER_LINKS = Text("Repair the other links first: {suggestion}").suggest("links status")
