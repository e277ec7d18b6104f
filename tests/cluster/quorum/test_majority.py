"""Lowered expected votes allow a second quorum only until the members hold a real majority."""

import pytest

from bot.cluster.conf.model import CorosyncConf
from bot.cluster.quorum.checks import check_forced_quorum
from bot.cluster.quorum.membership import membership_without_record
from bot.cluster.quorum.quorumtool import Member, Quorum, QuorumView
from bot.core.action import NOT_QUERIED, PerNode

FORCED = ["quorum.forced"]
LOWERED = ["quorum.lowered"]


def views_of(present, missing, device, cast):
    """Expect only the votes present, as corosync does after `pvecm expected` and each rejoin."""
    nodes = "".join(
        f"node {{\nname: pve0{id_}\nnodeid: {id_}\nquorum_votes: {votes}\nring0_addr: 10.0.0.{id_}\n}}\n"
        for id_, votes in enumerate([*present, *missing], 1)
    )
    section = f"device {{\nmodel: net\nvotes: {device}\nnet {{\nhost: 10.0.0.99\n}}\n}}\n" if device else ""
    conf = CorosyncConf.from_text(
        f"nodelist {{\n{nodes}}}\nquorum {{\n{section}}}\ntotem {{\ncluster_name: lab\nconfig_version: 1\n}}\n"
    )
    members = tuple(Member(id_, votes, f"10.0.0.{id_}") for id_, votes in enumerate(present, 1))
    total = sum(present) + cast
    view = QuorumView(True, "1.1", 1, total, total, total, total // 2 + 1, (), members)
    return membership_without_record(
        PerNode({"pve01": Quorum(view)}, {}), NOT_QUERIED, PerNode({"pve01": conf}, {})
    ).build_views()


@pytest.mark.parametrize(
    ("present", "missing", "device", "cast", "codes"),
    [
        pytest.param([1], [1, 1], 0, 0, FORCED, id="1 of 3"),
        pytest.param([1, 1], [1], 0, 0, [], id="2 of 3"),
        pytest.param([1, 1], [1, 1], 0, 0, FORCED, id="half"),
        pytest.param([1, 1, 1], [1, 1], 0, 0, LOWERED, id="3 of 5"),
        pytest.param([1, 1, 1, 1], [1], 0, 0, [], id="4 of 5"),
        pytest.param([1, 1], [3], 0, 0, FORCED, id="heavy node missing"),
        pytest.param([3, 1], [1, 1], 0, 0, LOWERED, id="heavy node present"),
        pytest.param([1, 1], [1], 2, 0, FORCED, id="QDevice suspended"),
        pytest.param([1, 1], [1, 1], 1, 1, FORCED, id="quorate even if the QDevice changes sides"),
        pytest.param([1], [1, 1], 2, 2, LOWERED, id="quorate only with the QDevice"),
    ],
)
def test_quorum_is_forced_until_the_members_hold_a_majority(present, missing, device, cast, codes):
    views = views_of(present, missing, device, cast)
    assert [finding.code for finding in check_forced_quorum(views, views.best)] == codes
    assert bool(views.forced) == (codes == FORCED)
