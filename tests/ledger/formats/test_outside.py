"""Feeds name the Proxmox account of an outside change, so that it cannot pass for one of the bot's people."""

import json

import pytest

from bot.core.i18n import verbatim
from bot.ledger.formats.cef import format_cef
from bot.ledger.formats.ocsf import format_ocsf
from bot.ledger.formats.severity import EventStatus
from bot.ledger.outside import OutsideTask
from tests.ledger.formats.builders import record


@pytest.mark.parametrize(
    ("outcome", "status"),
    [("succeeded", EventStatus.SUCCESS), ("failed", EventStatus.FAILURE), ("running", EventStatus.UNKNOWN)],
)
def test_task_has_its_account_and_status(outcome, status):
    names = {"title": verbatim("Stop of VM 100"), "actor": verbatim("dana@pve"), "account": "dana@pve"}
    task = OutsideTask(node="pve01", at_s=1, operation="stop", upid="UPID:", outcome=outcome, **names)
    row = record(kind=task.KIND, detail=task.to_detail(), actor="bot", outcome=outcome)

    event = json.loads(format_ocsf(row))

    assert (event["actor"]["user"]["uid"], event["status_id"]) == ("proxmox/dana@pve", status)
    assert " suser=proxmox/dana@pve " in format_cef(row)
