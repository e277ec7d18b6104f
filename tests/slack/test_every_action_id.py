"""Every button, form, menu and download checks access as a typed command does.

Each ID has a probe. For an operator, the probe must show or do something, which proves that it reaches its listener.
For anyone without access, it must show nothing of the cluster, and change no request.
"""

import asyncio
import re

import pytest

from bot.approvals.request import State
from bot.slack.handlers.listeners import ANYTHING
from bot.store import SqlOutbox
from tests.slack.action_probes import DECIDED, PROBES, run_probe
from tests.slack.private_bot import (
    CHANNEL,
    DEACTIVATED,
    EXTERNAL,
    GUEST,
    OTHER_OPERATOR,
    OUTSIDER,
    READER,
    init_config,
    open_bot,
)

# Node names, guest names, addresses, and the file of a plan or its diagram. No probe contains any of these.
OF_THE_CLUSTER = re.compile(r"pve0\d|10\.0\.\d+\.\d+|\bvm-?\d{3}|files\.getUpload|Receipt")
REFUSED = re.compile("no access|is a guest|another organization|is deactivated|Only the (requester|person who denied)")
# Closing these only resets the detection of double clicks, and the test form gets a fixed answer.
# Typed commands are in test_private_cluster.py.
WITHOUT_EFFECT = [("view_closed", "answer"), ("view_closed", "loading"), ("view", "selftest")]


@pytest.fixture
async def bot(local_slack, tmp_path, monkeypatch):
    stored = {}
    for name in ("shareable", "dry_run"):
        monkeypatch.setattr(SqlOutbox, name, lambda _outbox, _id: stored)
    glass = f'[break_glass]\ngroup = "operators"\nchannel = "{CHANNEL}"\n'
    async with open_bot(local_slack, tmp_path, init_config(local_slack, glass)) as opened:
        opened.stored = stored
        await asyncio.to_thread(opened.parts.services.overview.monitor.refresh, "pve-prod")
        yield opened


@pytest.mark.parametrize("user", [OUTSIDER, READER, GUEST, EXTERNAL, DEACTIVATED])
async def test_no_id_shows_or_changes_anything_without_access(bot, user):
    if user == READER:
        bot.make_public(CHANNEL)
    request = await bot.request("remove pve04")
    requests = bot.parts.services.requests
    faults = []
    for probe in PROBES:
        # A receipt is for the audit channel too, and repeats only its message.
        if probe.id == "receipt" and user in {OUTSIDER, READER}:
            continue
        sent = await run_probe(bot, probe, user, request)
        is_refused = not re.search(probe.proof, sent) if probe.is_silent else REFUSED.search(sent)
        if OF_THE_CLUSTER.search(sent) or not is_refused or requests.find(set(State)) != [request]:
            faults.append(f"{probe.kind} {probe.id}: {sent[:400]}")
    assert not faults, "\n".join(faults)


async def test_every_probe_gets_through_for_an_operator(bot):
    request = await bot.request("remove pve04")
    faults = []
    for probe in PROBES:
        sent = await run_probe(bot, probe, OTHER_OPERATOR, request)
        is_shown = probe.proof == DECIDED or re.search(probe.proof or OF_THE_CLUSTER, sent)
        if "no access" in sent or not is_shown:
            faults.append(f"{probe.kind} {probe.id}: {sent[:400]}")
    assert not faults, "\n".join(faults)


def find_unprobed(registered):
    """Return the registered IDs and patterns that no probe matches, and each such alternative within a pattern."""
    covered = [*((probe.kind, probe.id) for probe in PROBES), *WITHOUT_EFFECT]
    unprobed = []
    for kind, id_ in registered:
        if id_ is ANYTHING:  # these only acknowledge
            continue
        pattern = id_ if isinstance(id_, re.Pattern) else re.compile(rf"\A{re.escape(id_)}\Z")
        matched = [probed for its_kind, probed in covered if its_kind == kind and pattern.search(probed)]
        choices = re.search(r"\(([\w/-]+(?:\|[\w/-]+)+)\)", pattern.pattern)
        if choices:
            unprobed += [name for name in choices[1].split("|") if not any(one.endswith(name) for one in matched)]
        elif not matched:
            unprobed.append(id_)
    return unprobed


async def test_every_registered_id_has_a_probe(bot):
    assert len(bot.registered) == len(bot.app._async_listeners)  # none was registered in another way
    assert find_unprobed(bot.registered) == []


def test_a_new_id_without_a_probe_is_found():
    new = [("action", "file/log"), ("view", "ask"), ("action", re.compile(r"\A(file/plan|file/output)\Z"))]
    assert find_unprobed(new) == ["file/log", "ask", "file/output"]
