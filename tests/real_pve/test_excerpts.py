"""Excerpts from a second run of the real programs, for situations that the full recordings lack."""

import re
from datetime import datetime

from bot.cluster.pve.migration import MoveConditions
from bot.cluster.pve.node_metrics import NodeMetrics
from bot.core.action import CommandResult
from tests.field.player import play
from tests.real_pve.evidence import NODE
from tests.real_pve.replay import DATA


def excerpt(name):
    return (DATA / "excerpts" / f"{name}.txt").read_text(encoding="utf-8")


def corosync_journal(name):
    """The change to a field case's node that gives it this log, ending ten seconds ago."""
    lines = re.findall(r"^(\S+) \S+ (?:corosync|systemd)\[\d+\]: (.*)", excerpt(name), re.MULTILINE)
    end = datetime.fromisoformat(lines[-1][0])
    return {"journal": {"corosync": [[10 + (end - datetime.fromisoformat(at)).seconds, text] for at, text in lines]}}


def test_the_log_of_two_joins_gives_no_warning():
    assert play("0-control", changes={"pve01": corosync_journal("corosync-log-after-two-good-joins")}).alarms == []


def test_corosync_exiting_normally_over_an_old_configuration_is_explained():
    result = play("f-two-rings", changes={"pve03": corosync_journal("member-returns-with-older-conf")})
    assert "config version (7)" in result.finding("corosync.not-running").text.render("en")
    assert "somebody" not in result.text


def test_the_newer_of_two_rrd_keys_counts():
    stdout = "==> /etc/pve/.rrd <==\n" + excerpt("rrd-old-and-new-keys")
    assert NodeMetrics.parse(CommandResult(NODE, 0, stdout)).updated_s == {"pve01": 1798159684}


def test_a_container_answers_with_hyphenated_keys():
    answer = excerpt("migrate-preconditions").splitlines()[2]
    container = MoveConditions.parse(CommandResult(NODE, 0, f"guest lxc 200 0\n+{answer}\nall 1\n")).by_id[200]
    assert (container.allowed, container.forbidden) == ({"pve01", "pve02"}, {})
