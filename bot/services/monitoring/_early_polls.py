"""Decide when a lost node brings the next poll forward, and what that poll may confirm. No I/O."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass, replace

from bot.core.names import NodeName
from bot.core.units import MINUTE_US, SECOND_US
from bot.services.monitoring.incidents import MonitorState
from bot.services.monitoring.snapshot import MARGIN, OFF, QUORUM, SILENT_KINDS, HealthIssue, HealthSnapshot

_SILENCE_US = 20 * SECOND_US  # at the default settings, a node that is lost has been silent for this long
_TOGETHER_US = 5 * SECOND_US  # the heartbeats of nodes that die at once fail within this time
_MAX_INTERVALS_AHEAD = 2


@dataclass(frozen=True)
class Loss:
    """A silent node, which deserves a poll at `due_us`. A recheck is for one that the last poll found still a member."""

    node: NodeName
    since_us: int
    due_us: int
    is_recheck: bool = False

    def awaits_poll(self, memory: MonitorState) -> bool:
        if any(incident.has_open_issue(f"{OFF} {self.node}") for incident in memory.incidents):
            return False
        if self.is_recheck and f"unheard {self.node}" not in memory.suspected:
            return False
        return memory.judged_us < self.due_us


def list_losses(silences: Mapping[NodeName, int], every_us: int, node_count: int) -> list[Loss]:
    """Schedule the polls for silent nodes. A watch with a longer interval also tolerates a longer silence."""
    patience_us = max(0, every_us - MINUTE_US) // 3
    losses = []
    for node, lost_at_us in silences.items():
        loss = Loss(node, lost_at_us - _SILENCE_US, lost_at_us + patience_us)
        losses.append(loss)
        dropped_us = loss.since_us + _membership_timeout_us(node_count)
        if dropped_us > loss.due_us:
            losses.append(replace(loss, due_us=dropped_us, is_recheck=True))
    return losses


def _membership_timeout_us(node_count: int) -> int:
    """Add the default token and consensus timeouts (corosync.conf(5)), and a margin."""
    token_s = 3 + 0.65 * max(0, node_count - 2)
    return round((token_s + 1.2 * token_s + 2) * SECOND_US)


def due_losses(losses: Collection[Loss], now_us: int) -> list[Loss]:
    """Return the losses to poll for now. Nodes that died together wait for each other, and so share an alert."""
    due = [loss for loss in losses if loss.due_us <= now_us]
    if not due:
        return []
    latest_us = min(loss.due_us for loss in due) + _TOGETHER_US
    return [] if any(now_us < loss.due_us <= latest_us for loss in losses) else due


def may_poll_early(memory: MonitorState, every_us: int) -> bool:
    return memory.ahead_us <= _MAX_INTERVALS_AHEAD * every_us


def must_postpone(memory: MonitorState, now_us: int, every_us: int) -> bool:
    """After repeated early polls, stretch the interval by a quarter, so that a flapping node adds no load."""
    return memory.ahead_us > every_us and 0 <= now_us - memory.judged_us < every_us + every_us // 4


def time_ahead_us(before: MonitorState, at_us: int, every_us: int) -> int:
    """Return `MonitorState.ahead_us` after a poll at `at_us`."""
    elapsed_us = at_us - before.judged_us
    if elapsed_us < 0:  # the clock was reset
        return 0
    return min(max(0, before.ahead_us + every_us - elapsed_us), (_MAX_INTERVALS_AHEAD + 1) * every_us)


def witnessed_issues(memory: MonitorState, current: HealthSnapshot, losses: Collection[Loss]) -> dict[str, int]:
    """Return the issues for which the heartbeat counts as the first of two sightings, each with its start."""
    lost = [loss for loss in losses if loss.due_us <= current.at_us]
    # The issue of a member that only the bot cannot reach is not severe.
    down = {issue.subjects[0] for issue in current.troubles if issue.kind in SILENT_KINDS and issue.is_severe}
    dead = {str(loss.node): loss.since_us for loss in lost if loss.node in down and loss.awaits_poll(memory)}
    if not dead:
        return {}
    keys = [issue.about for issue in current.troubles if _is_death_of(dead, issue)]
    unconfirmed = down - {loss.node for loss in lost} - _nodes_known_to_be_off(memory)
    if not unconfirmed:  # otherwise the votes may be missing only for a moment
        keys += [QUORUM, MARGIN]
    return dict.fromkeys(keys, min(dead.values()))


def _nodes_known_to_be_off(memory: MonitorState) -> set[str]:
    keys = [*memory.meant]
    for incident in memory.incidents:
        keys += [line.trouble.about for line in incident.lines if line.over_us is None]
    return {key.split()[1] for key in keys if key.startswith(f"{OFF} ")}


def _is_death_of(nodes: Collection[str], issue: HealthIssue) -> bool:
    if issue.kind not in SILENT_KINDS and not issue.kind.startswith("ha-"):
        return False
    subjects = (*issue.subjects, *(issue.subject.nodes if issue.subject else ()))
    return any(node in subjects for node in nodes)
