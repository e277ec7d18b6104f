"""Find the causes of broken units from Slack alone, with real systemd and the read-only login."""

import asyncio

import pytest

from tests.demo.request_cards import OPS, messages, until
from tests.lab.bot_server import serve_bot

pytestmark = pytest.mark.parametrize("booted", [{"count": 3, "links": 1}], indirect=True)

BAD_MOUNT = r"""printf '[Mount]\nWhat=tmpfs\nWhere=/mnt/pve/nas\nType=tmpfs\nOptions=size=plenty\n' \
  >/etc/systemd/system/mnt-pve-nas.mount
systemctl daemon-reload; systemctl start mnt-pve-nas.mount"""
MISSING_PROGRAM = r"""printf '[Service]\nExecStartPre=/bin/echo password=hunter2\nExecStart=/lib/nut/upsmon\n' \
  >/etc/systemd/system/nut-monitor.service
systemctl daemon-reload; systemctl start nut-monitor; systemd-run --unit=payroll echo salaries"""
MISSING_KEY = "rm /etc/corosync/authkey; systemctl restart corosync"
FAULTS = (
    ("pve01", "mnt-pve-nas.mount", BAD_MOUNT, "bad option"),
    ("pve02", "nut-monitor", MISSING_PROGRAM, "/lib/nut/upsmon: No such file"),
    ("pve03", "corosync", MISSING_KEY, "Could not open /etc/corosync/authkey"),
)


async def test_slack_shows_the_cause_of_each_broken_unit(booted, tmp_path):
    async with serve_bot(booted, tmp_path, read_only=True, watch_s=5) as site:
        await asyncio.to_thread(investigate, booted, site)


def investigate(lab, site):
    assert 'user = "pvebot"' in (site.folder / "config.toml").read_text()
    for node, _, script, _ in FAULTS:
        lab.exec(node, "sh", "-c", script)
    diagnosis = site.send_command("diagnose")
    for node, unit, _, cause in FAULTS:
        assert cause in diagnosis
        # On a busy node, journald often loses the unit of a program that cannot be executed.
        selection = "--grep upsmon" if unit == "nut-monitor" else f"--unit {unit}"
        assert cause in site.send_command(f"logs {node} {selection}")
    assert "status=32" in press(site, "logs pve01 --unit mnt-pve-nas.mount", is_private=True)

    assert "password=***" in press(site, "logs pve02 --unit nut-monitor", is_private=False)
    assert "is for members of" in press(site, "logs pve02 --unit nut-monitor", is_private=False, user="U0CAROL")
    for hidden in ("hunter", "salaries"):
        assert "No matching lines" in site.send_command(f"logs --grep {hidden}")

    lab.exec("pve02", "systemctl", "stop", "corosync")  # no node has quorum now
    merged = site.send_command("logs --unit corosync --grep exiting")
    assert merged.index("pve03 corosync:") < merged.index("pve02 corosync:")

    audit = site.shell("audit", "list", "--json").stdout
    assert "logs pve02 --unit nut-monitor" in audit
    assert "password=" not in audit


def press(site, line, *, is_private, user="U0ALICE"):
    """Wait for a button that runs `line`, press it, and return the private reply."""
    button = until(lambda: find_button(site, line, is_private), lambda: str([m["text"] for m in messages(site)]), 60)
    earlier = len(private_replies(site, user))
    site.sim("click", user=user, channel=OPS, wait_s=30, **button)  # its result can include an alert of the watch
    (reply,) = until(lambda: private_replies(site, user)[earlier:] or None, lambda: f"no reply to {line}", 60)
    return reply["text"]


def private_replies(site, user):
    return [message for message in messages(site) if message.get("ephemeral_to") == user]


def find_button(site, line, is_private):
    for message in messages(site):
        if bool(message.get("ephemeral_to")) != is_private:
            continue
        for block in message["blocks"]:
            for element in block.get("elements", ()):
                if element.get("value") == f"{line} --cluster lab":
                    return {"ts": message["ts"], "action_id": element["action_id"], "value": element["value"]}
    return None
