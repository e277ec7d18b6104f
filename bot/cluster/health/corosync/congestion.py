"""Tell a link that is congested now from one that only has a high average or old errors."""

import re
from collections.abc import Iterator

from bot.cluster.conf.model import CorosyncConf
from bot.cluster.health.evidence import log_evidence, with_evidence
from bot.cluster.health.facts import Facts
from bot.cluster.links.state import SLOW_US, LinkPair, common_subject, pairs_in_use
from bot.cluster.parsing.journal import LogLine
from bot.core.action import Finding, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.units import SECOND_US

RECENT_S = 300
_CLEARS_US = 4000  # the latency below which an alert ends
_LATE = "Token has not been received"
_DELAY = re.compile(f"Retransmit List|{_LATE}")
# A node that fails or joins causes one burst of these messages, so count the intervals that have any.
_INTERVAL_S, _MIN_INTERVALS_IF_SLOW, _MIN_INTERVALS = 10, 2, 4


def check(facts: Facts, conf: CorosyncConf) -> Iterator[Finding]:
    """Knet averages latency over thousands of pings, so only the log shows whether the delays continue."""
    delays = {node: lines for node in facts.views.ring if (lines := _recent_delays(facts, node))}
    if not delays:
        return
    witness = max(sorted(delays), key=lambda node: _count_intervals(delays[node]))
    intervals, quote = _count_intervals(delays[witness]), log_evidence(witness, delays[witness][-1])
    slow = [pair for pair in pairs_in_use(facts.pairs, conf) if (pair.latency_us or 0) >= SLOW_US]
    if slow and intervals >= _MIN_INTERVALS_IF_SLOW:
        for link in sorted({pair.link for pair in slow}):
            yield with_evidence(_congested([pair for pair in slow if pair.link == link]), quote)
    elif late := tuple(node for node, lines in sorted(delays.items()) if _count_intervals(_token_lines(lines)) > 1):
        finding = Finding(
            Severity.WARNING,
            TOKEN_TIMEOUTS.format(nodes=", ".join(late), minutes=RECENT_S // 60),
            FIND_LOSS,
            subject=Subject(late),
        )
        yield with_evidence(finding, log_evidence(late[0], _token_lines(delays[late[0]])[-1]))
    elif intervals >= _MIN_INTERVALS:
        yield with_evidence(Finding(Severity.WARNING, RETRANSMITTING.format(minutes=RECENT_S // 60), FIND_LOSS), quote)


def links_near_limit(facts: Facts) -> Iterator[tuple[str]]:
    conf = facts.views.file
    if conf and any(_recent_delays(facts, node) for node in facts.views.ring):
        yield from (
            (str(pair.link),) for pair in pairs_in_use(facts.pairs, conf) if (pair.latency_us or 0) >= _CLEARS_US
        )


def _recent_delays(facts: Facts, node: NodeName) -> list[LogLine]:
    log, clock = facts.log.by_node.get(node), facts.clocks.by_node.get(node)
    if log is None:
        return []
    since_us = log.asked_at_us + (clock.offset_us if clock else 0) - RECENT_S * SECOND_US
    return [
        line for line in log.lines if line.at_us > since_us and _DELAY.search(line.text) and line not in log.routine
    ]


def _token_lines(lines: list[LogLine]) -> list[LogLine]:
    return [line for line in lines if _LATE in line.text]


def _count_intervals(lines: list[LogLine]) -> int:
    return len({(line.at_us - lines[0].at_us) // (_INTERVAL_S * SECOND_US) for line in lines})


def _congested(pairs: list[LinkPair]) -> Finding:
    shared = set.intersection(*({pair.a, pair.b} for pair in pairs))
    subject = Subject(tuple(shared), link=pairs[0].link) if len(shared) == 1 else common_subject(pairs)
    ms = max(pair.latency_us or 0 for pair in pairs) / 1000
    text = CONGESTED.format(link=pairs[0].link, nodes=", ".join(subject.nodes), ms=ms)
    return Finding(Severity.BAD, text, RELIEVE, subject=subject)


CONGESTED = Text(
    "Link {link} is congested at {nodes}: {ms} ms latency, with retransmits or token timeouts in the last minutes. A membership "
    "change can fail, and HA then fences nodes",
    code="link.congested",
    traits=FindingTrait.CAN_FAIL_CHANGE,
)
RELIEVE = Text(
    "Stop or limit backups, migrations and replication on that network, and restart no node until it is quiet. "
    "To prevent this, give corosync a dedicated network"
)
TOKEN_TIMEOUTS = Text(
    "corosync's token was late several times in the last {minutes} min on {nodes}: the membership is unstable",
    code="link.token-timeouts",
    traits=FindingTrait.CAN_FAIL_CHANGE,
)
RETRANSMITTING = Text(
    "corosync has kept retransmitting in the last {minutes} min: packets are lost, or a node is overloaded",
    code="link.retransmitting",
    traits=FindingTrait.CAN_FAIL_CHANGE,
)
FIND_LOSS = Text(
    "Check the load of the nodes and of corosync's network before you restart a node: {suggestion}"
).suggest("links")
