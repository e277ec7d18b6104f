"""Whoever reads the audit log can export it for themselves, and gains nothing else."""

import json

import pytest

from bot.approvals.request import State
from bot.approvals.requirements import REQUESTER
from bot.core.events import Event, EventType
from bot.core.identity import Account
from tests.slack.private_bot import CHANNEL, ELSEWHERE, OPERATOR, OUTSIDER, READER, init_config, open_bot

pytestmark = pytest.mark.integration

AUDITOR = OUTSIDER
AUDITORS = f'[groups.auditors]\npeople = ["T0LOCAL/{AUDITOR}"]\n[audit.reading.groups]\nauditors = "all"\n'


def answer(bot, user, line):
    services = bot.parts.services
    return services.handler.workflow.process(line, services.users.who(Account("T0LOCAL", user)), CHANNEL)


@pytest.mark.parametrize("routine", ["true", "false"])
@pytest.mark.parametrize(("user", "sees_all"), [(AUDITOR, True), (READER, False)])
async def test_reader_confirms_their_own_export(local_slack, tmp_path, user, sees_all, routine):
    text = init_config(local_slack, AUDITORS).replace("routine = true", f"routine = {routine}")
    async with open_bot(local_slack, tmp_path, text) as bot:
        services = bot.parts.services
        services.approvals.record(Event(EventType.CONFIG_EDITED, "os/root", detail={"settings": ["for-auditors"]}))
        await bot.request("remove pve04")
        assert answer(bot, user, "history export").proposal.requirements.needs_only_requester

        await bot.type(user, "audit export", ELSEWHERE)
        request = services.requests.find({State.PENDING})[0]
        assert (request.plan.action, request.channel) == ("audit", user)
        await bot.send(bot.press(user, "approve", f"{request.id} {request.plan_hash}"))
        assert services.requests.get(request.id).state is State.APPROVED

        attachment = services.handler.workflow.local_executors["audit"](request.plan).attachment
        assert not attachment.channel
        exports = services.handler.workflow.local_executors["audit"].__self__
        exported = exports.write_files(json.dumps({**request.plan.preconditions, "checkpoint": 1}), tmp_path)[
            0
        ].read_text()
        assert "remove pve04" in exported
        assert ("for-auditors" in exported) == sees_all


@pytest.mark.parametrize("line", ["audit export", "history export"])
async def test_only_operators_post_an_export_and_outsiders_get_none(local_slack, tmp_path, line):
    async with open_bot(local_slack, tmp_path, init_config(local_slack)) as bot:
        await bot.request("remove pve04")
        assert answer(bot, READER, f"{line} --public").refusal.code == "policy.public-export"
        assert answer(bot, OPERATOR, f"{line} --public").proposal
        assert answer(bot, OUTSIDER, line).refusal.code == "policy.private"


@pytest.mark.parametrize(
    ("rule", "approver"),
    [
        ('actions = ["audit export"]\ngroups = ["operators"]', None),
        ('actions = ["audit"]\nrisks = ["change"]\ngroups = ["operators"]', None),
        ('actions = ["audit export"]\nclusters = ["pve-prod"]\ngroups = ["operators"]', None),
        ('actions = ["audit"]\nrisks = ["read"]\ngroups = ["operators"]', None),
        ('groups = ["operators"]', None),
        ('actions = ["audit"]\nrisks = ["change"]\napprovals = [{ group = "operators" }]', "operators"),
        ('approvals = [{ group = "operators" }]', REQUESTER),
    ],
)
async def test_rules_for_the_log_still_restrict_exports(local_slack, tmp_path, rule, approver):
    async with open_bot(local_slack, tmp_path, init_config(local_slack, f"{AUDITORS}[[policy]]\n{rule}\n")) as bot:
        await bot.request("remove pve04")
        for line in ("audit export", "history export"):
            response = answer(bot, AUDITOR, line)
            if approver:
                assert [quota.group for quota in response.proposal.requirements.slots] == [approver]
            else:
                assert response.refusal
