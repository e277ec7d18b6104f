"""The digest and the brief link statistics on pve01, healthy and with pve-cluster and corosync stopped."""

import json

import pytest

from bot.cluster.links.state import LinkStats
from bot.cluster.pve.config_digest import ConfigDigest
from bot.core.action import CommandResult, ParseError
from tests.real_pve.replay import DATA

RECORDED = json.loads((DATA / "excerpts" / "shortened-reads.json").read_text(encoding="utf-8"))
COMMANDS = {"ConfigDigest": ConfigDigest.ARGV, "BriefLinkStats": LinkStats.ARGV}


def output(state, name):
    entry = RECORDED[state][name]
    assert tuple(entry["argv"]) == COMMANDS[name], "the read has changed since it was recorded"
    return CommandResult("pve01", entry["exit"], entry["stdout"], entry["stderr"])


def test_the_digest_has_the_existing_files_and_every_node():
    digest = ConfigDigest.parse(output("healthy", "ConfigDigest"))
    assert [*map(len, digest.sha256)] == [64, 64, 0, 0, 64, 64, 0]
    assert set(digest.metrics.updated_s) == {"pve01", "pve02", "pve03"}


def test_an_unmounted_etc_pve_has_no_digest():
    with pytest.raises(ParseError):
        ConfigDigest.parse(output("stopped", "ConfigDigest"))


def test_the_brief_statistics_have_every_link():
    links = LinkStats.parse(output("healthy", "BriefLinkStats")).links
    assert set(links) == {(1, 0), (2, 0), (2, 1), (3, 0), (3, 1)}
    assert all(stat.connected for stat in links.values())


def test_the_brief_statistics_show_a_stopped_corosync():
    assert LinkStats.parse(output("stopped", "BriefLinkStats")).links is None
