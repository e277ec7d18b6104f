"""Forced quorums, and the second quorum that a booting node can form beside one."""

from __future__ import annotations

from collections.abc import Iterable

from bot.cluster.conf.model import CorosyncConf
from bot.cluster.quorum.quorumtool import QuorumView
from bot.cluster.quorum.views import ClusterViews
from bot.cluster.quorum.votes import votes_needed
from bot.core.names import NodeName


def forced_views(views: ClusterViews) -> list[QuorumView]:
    """Return the quorate views that expect fewer votes than corosync.conf grants."""
    conf = views.file
    if conf is None:
        return []
    return [view for view in views.by_node.values() if view.quorate and _is_lowered(view, conf)]


def _is_lowered(view: QuorumView, conf: CorosyncConf) -> bool:
    # After a reload, corosync may leave the QDevice out of the expected votes. Only a lower threshold matters then.
    return view.expected < conf.votes or (conf.device is not None and view.needed < _majority(conf))


def can_gain_quorum(nodes: Iterable[NodeName], conf: CorosyncConf) -> bool:
    """Return whether the nodes have a majority of the configured votes, if the QDevice sides with them."""
    votes = sum(conf.nodes[node].votes for node in nodes if node in conf.nodes)
    return votes > 0 and votes + _device_votes(conf) >= _majority(conf)


def _majority(conf: CorosyncConf) -> int:
    return votes_needed(conf.votes + _device_votes(conf))


def _device_votes(conf: CorosyncConf) -> int:
    return conf.device.votes if conf.device else 0
