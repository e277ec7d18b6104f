"""The routine plans, read digests and advance snoozes of 0.8.0 stay usable."""

import csv
import json

import pytest

from bot.approvals.routine import is_routine
from bot.core.plan import parse_plan
from tests.demo.request_cards import OPS
from tests.release import upgrade_helpers as upgrade
from tests.release.helpers import expected
from tests.release.upgrade_helpers import server

__all__ = ["server"]
pytestmark = pytest.mark.integration
RELEASE = upgrade.FIXTURE / "ee224043"


@pytest.fixture(params=upgrade.DIALECTS)
def site(request, tmp_path):
    with upgrade.upgraded(request, RELEASE, tmp_path, cooldown=False, updating=True, fencing=True) as deployment:
        with (tmp_path / "config.toml").open("a") as config:
            config.write(expected(tmp_path)["policy"])
        yield deployment


def test_digests_and_routine_change_are_verified_and_exported(site):
    released = expected(site.folder)
    key = ("--pubkey", released["checkpoint"]["public_key"])
    site.cli("audit", "verify", *key)
    site.cli("audit", "export", "--to", "export.jsonl")
    result = site.shell("audit", "verify", "--jsonl", "export.jsonl", *key, config=False)
    assert result.returncode == 0, result.stdout + result.stderr
    events = site.events()
    assert released["events"].items() <= {(event["event_id"], event["kind"]) for event in events}
    (status,) = [event for event in events if event["action"] == "status"]
    assert {read["argv"][0] for read in status["detail"]["outputs"]} == {"digest"}

    finished = released["requests"]["finished"]
    assert is_routine(parse_plan(upgrade.load_request(site, finished).plan_text))
    site.cli("history", f"request:{finished}", "--to", "history.csv")
    (row,) = csv.DictReader((site.folder / "history.csv").read_text().splitlines())
    assert (row["requester"], row["outcome"]) == ("alice", "succeeded")


def test_pending_routine_request_needs_only_its_requester(site):
    request_id = expected(site.folder)["requests"]["pending"]
    with site.serving():
        upgrade.repost_card(site, request_id, OPS).click("U0ALICE", "approve")
        request = upgrade.wait_for_end(site, request_id)
    upgrade.assert_ran_only_as_approved(site, request)
    (guest,) = [
        guest for guest in json.loads(site.cli("do", "--json", "guests"))["data"]["guests"] if guest["id"] == 100
    ]
    assert guest["node"] == ("pve01" if request.state == "succeeded" else "pve02")


def test_advance_snoozes_stay_in_effect(site):
    for cluster, snooze in (
        ("pve-prod", ["node.offline", ["pve03"], "new disks"]),
        ("pve-new", ["all", [], "rack move"]),
    ):
        status = json.loads(site.shell("do", "--json", "--", "status", "--cluster", cluster).stdout)
        assert [[each["code"], each["subject"], each["reason"]] for each in status["data"]["snoozes"]] == [snooze]
