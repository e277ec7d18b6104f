"""The full lab scenario succeeds with only the bot making changes, and the ledger records it."""

import asyncio
from itertools import pairwise
from pathlib import Path
from typing import Any

import pytest

from tests.demo.demo_process import Site
from tests.lab import story
from tests.lab.bot_server import serve_bot
from tests.lab.helpers import assert_approved_and_run
from tests.lab.lab import Lab
from tests.lab.mirror import serve_mirror
from tests.lab.story import GOOD, STATEMENT, CompletedRequest, Story

pytestmark = pytest.mark.parametrize("booted", [story.NODES], indirect=True)
# Of each chapter, in order: what its story says among other things.
TOLD = (
    ("pve01: pvecm create lab --link0 10.77.1.11 · exit 0", "Cluster lab created: "),
    ("pve02", "pve02: pvecm add 10.77.0.11", "2 of 2 votes"),
    ("pve03", "pve03: pvecm add 10.77.0.11 --use_ssh 1", "3 of 3 votes"),
    ("pve04", "pve04: pvecm add 10.77.0.11", "4 of 4 votes"),
    ("is loaded on all nodes",),
    ("pve01: pvecm qdevice setup 10.77.0.200 · exit 0", "5 of 5 votes"),
    ("is loaded on all nodes",),
    ("pve01: pvecm expected 2 · exit 0", STATEMENT, "Quorum: 2 votes of"),
    ("pvecm delnode pve04 · exit 0", STATEMENT, "pve04 was removed"),
    ("pve04 is standalone",),
    ("Cleanup of pve04 is complete",),
    ("pve01: pvecm qdevice remove · exit 0", "3 of 3 votes"),
    ("pve04: pvecm add 10.77.0.11", "--link1 10.77.2.14", "4 of 4 votes"),
    ("pve01: pvecm qdevice setup 10.77.0.200 · exit 0", "5 of 5 votes"),
)


async def test_four_empty_hosts_become_a_cluster_that_loses_a_node_and_its_quorum_and_gets_both_back(
    booted: Lab, tmp_path: Path
) -> None:
    with serve_mirror(booted):  # `status` warns of a node without a repository
        async with serve_bot(booted, tmp_path, root_password=True) as site:
            story = Story(booted, site)
            await asyncio.to_thread(story.tell)
            await asyncio.to_thread(is_healthy, site)
    assert_in_ledger(site, story.chapters)


def is_healthy(site: Site) -> None:
    for line, says in (
        ("status", "5 of 5 votes. Tolerates 2 more failures"),
        ("qdevice status", "works and provides 1 vote"),
        ("nodes", "4 of 4 nodes responded"),
        ("certs status", "All certificates are valid"),
    ):
        reply = site.send_command(line)
        assert reply.startswith(GOOD), reply
        assert says in reply
    assert "All connected: 12 connections over 2 links" in site.send_command("links status")
    for line in ("diagnose", "diagnose quorum"):  # what went down is told as long as corosync runs, and is no fault
        assert not {"⛔", "❔"} & {*site.send_command(line)}


def assert_in_ledger(site: Site, chapters: list[CompletedRequest]) -> None:
    """Assert that the ledger has every request in order, and no failure."""
    events: list[dict[str, Any]] = site.ask("audit", "list", "--json", "--limit", "10000")["events"]
    kinds = {event["kind"] for event in events}
    assert not kinds & {"run.failed", "run.aborted", "run.indeterminate", "command.failed"}, kinds
    stories = [[event for event in events if event["request_id"] == chapter.id] for chapter in chapters]
    assert all(before[-1]["seq"] < after[0]["seq"] for before, after in pairwise(stories))
    assert sum(event["kind"] == "request.created" for event in events) == len(chapters), (
        "and nothing else was asked for"
    )
    for chapter, story_of_it, says in zip(chapters, stories, TOLD, strict=True):
        assert_approved_and_run(story_of_it)
        shown = site.shell("audit", "show", chapter.id)
        assert shown.returncode == 0, shown
        assert [words for words in (chapter.line, *says) if words not in shown.stdout] == [], shown.stdout
