"""A delegate sees their own guests, and no command or ID shows them another guest's name or VMID."""

import re

import pytest

from bot.approvals.repository import RequestUpdate
from bot.approvals.request import State, Transition, Trigger
from bot.commands.replies.help import declared_examples
from bot.core.action import Finding, Report, Severity
from bot.core.delegate_findings import WITHHELD
from bot.core.i18n import verbatim
from bot.core.run_result import RunResult
from bot.store import SqlOutbox
from tests.slack.action_probes import PROBES, home, run_probe
from tests.slack.delegates.helpers import DELEGATE, FOREIGN, TEAMMATE, ask, open_delegated_bot, request, sent_to
from tests.slack.private_bot import CHANNEL, ELSEWHERE, OPERATOR, READER

CHANGES = (
    "start",
    "shutdown",
    "reboot",
    "resume",
    "thaw",
    "migrate",
    "unlock",
    "snapshot",
    "backup",
    "rollback",
    "delsnapshot",
)
OWN_LINES = (
    *(f"guests {vmid} --all" for vmid in range(100, 105)),
    *(f"guests {options}" for options in ("--all", "--snapshots", "--sort cpu", "--node pve04", "--tag x", "--pool x")),
    *(f"guest {change} {guests} --dry-run" for change in CHANGES[:9] for guests in ("104", "100,102,103")),
    *(f"guest {change} 102" for change in CHANGES),
    "guest migrate 102 pve01",
    "guest shutdown 102 --force --dry-run",
    "guests shop",
    "guests payrol",
    "guest reboot shop",
    "guest reboot ledgerdv",
    "requests pending",
    "requests mine",
    "history 102",
    "which guests are stopped?",
    "what runs on pve01",
    "who restarted shop-web",
    "is shop-cache up",
)
LEAK = verbatim("VM 7721 ledgerdb is in the way").with_code("guest.leak")


@pytest.fixture
async def bot(local_slack, tmp_path):
    async with open_delegated_bot(local_slack, tmp_path) as opened:
        yield opened


def find_leak(sent):
    match = FOREIGN.search(sent)
    return match and sent[max(0, match.start() - 200) : match.end() + 100]


async def send(bot, body, user=DELEGATE):
    before = len(bot.slack.web_api.calls)
    await bot.send(body)
    return sent_to(bot, user, before)


async def test_no_command_names_a_foreign_guest(bot):
    foreign = await request(bot, "guest reboot 7711", OPERATOR)
    actions = bot.parts.services.handler.workflow.actions
    lines = [*actions, *(line for action in actions.values() for line in declared_examples(action))]
    lines += [f"{action.name} {subcommand.name}" for action in actions.values() for subcommand in action.subcommands]
    lines += [f"{command} {foreign.id}" for command in ("requests", "requests deny", "requests stop", "audit request")]
    faults = []
    for line in dict.fromkeys((*lines, *OWN_LINES)):
        sent = await ask(bot, line)
        if find_leak(sent.replace("payrol”", "")) or not sent or "internal error" in sent:
            faults.append(f"{line}: {find_leak(sent) or sent[:300]}")
    assert not faults, "\n".join(faults)
    assert bot.parts.services.requests.get(foreign.id).state is State.PENDING


@pytest.mark.parametrize(("line", "user"), [("guest reboot 7711", OPERATOR), ("guest migrate 102 pve01", TEAMMATE)])
async def test_no_id_names_a_foreign_guest(bot, monkeypatch, line, user):
    bot.stored = {}
    for name in ("shareable", "dry_run"):
        monkeypatch.setattr(SqlOutbox, name, lambda _outbox, _id: bot.stored)
    pending = await request(bot, line, user)
    assert FOREIGN.search(pending.plan_text)
    faults = []
    for probe in PROBES:
        before = len(bot.slack.web_api.calls)
        everything = await run_probe(bot, probe, DELEGATE, pending)
        acknowledgement = everything.partition(", [")[0]
        if leak := find_leak(acknowledgement + sent_to(bot, DELEGATE, before)):
            faults.append(f"{probe.kind} {probe.id}: {leak}")
    assert not faults, "\n".join(faults)
    assert not bot.parts.services.requests.get(pending.id).votes


@pytest.mark.parametrize("line", ["guests", "guests 7711", "guest migrate 102 pve01 --dry-run"])
async def test_a_delegate_in_the_channel_keeps_their_access(bot, line):
    assert FOREIGN.search(await ask(bot, line, READER))


async def test_list_and_details_show_own_guests(bot):
    listing = await ask(bot, "guests")
    assert set(re.findall(r"shop-\w+", listing)) == {"shop-web", "shop-worker", "shop-cache", "shop-queue", "shop-old"}
    details = await ask(bot, "guests shop-web")
    assert "guest reboot 100 --cluster pve-prod" in details
    assert WITHHELD.en not in details
    refusal = await ask(bot, "guest start 104")
    assert "Ask an operator" in refusal
    assert "impact pve04" not in refusal


async def test_a_foreign_guest_gets_the_answer_of_a_missing_one(bot):
    async def answer(template, word):
        sent = await ask(bot, template.format(word))
        return re.sub(r"'(trigger_id|view_id|hash)': '[^']*'|\b[0-9a-f]{32}\b", "", sent.replace(word, "WORD"))

    templates = ("guests {}", "guests {} --graph", "guest reboot {}", "guest start 101,{}", "history {}", "reboot {}")
    for template in (*templates, "guest rollback {}", "is {} running", "backups {}"):
        for foreign, missing in (("7721", "7729"), ("ledgerdb", "ledgerdv")):
            assert await answer(template, foreign) == await answer(template, missing), template


async def test_search_and_home_have_own_guests_and_requests(bot):
    await request(bot, "guest reboot 7711", OPERATOR)
    await request(bot, "guest reboot 100", TEAMMATE)
    options = await bot.send(
        bot.interaction(DELEGATE, "block_suggestion", action_id="find-guest", block_id="b", value="")
    )
    assert re.findall(r"guests (\d+) --cluster", options) == ["102", "104", "103", "100", "101"]
    tab = await send(bot, home(bot, DELEGATE, None))
    assert "find-guest" in tab
    assert "Reboot VM 100 shop-web" in tab
    assert not find_leak(tab)


async def test_history_has_an_operators_change_to_an_own_guest(bot):
    for line in ("guest reboot 100", "guest reboot 7711", "guest shutdown 103,7711"):
        await request(bot, line, OPERATOR)
    history = await ask(bot, "history")
    assert "Reboot VM 100 shop-web" in history
    assert not find_leak(history)
    assert "shop-web" not in await ask(bot, "history 101")


async def test_card_is_whole_for_operators_and_screened_for_the_team(bot):
    pending = await request(bot, "guest migrate 102 pve01")
    card = sent_to(bot, DELEGATE)
    assert "Full plan" in card
    assert WITHHELD.en in card
    assert not find_leak(card)
    assert FOREIGN.search(sent_to(bot, OPERATOR))
    plan = await send(bot, bot.press(DELEGATE, "form/plan", f"{pending.id} {pending.plan_hash}"))
    assert "Migrate VM 102 shop-cache" in plan
    assert not find_leak(plan)


async def test_a_teammate_reads_and_approves_an_ordinary_plan(bot):
    pending = await request(bot, "guest reboot 100")
    assert WITHHELD.en not in sent_to(bot, TEAMMATE)
    await send(bot, bot.press(TEAMMATE, "approve", f"{pending.id} {pending.plan_hash}"))
    assert bot.parts.services.requests.get(pending.id).state is State.APPROVED


async def test_nothing_is_withheld_from_a_plan_about_own_guests(bot):
    lines = ["start 101", "snapshot 100", "backup 100,103", "migrate 100", "migrate 103", "reboot 102", "reboot 103"]
    lines += ["shutdown 100,102,103", "shutdown 100 --force", "reboot 100 --force --timeout 120"]
    for line in lines:
        answer = await ask(bot, f"guest {line} --dry-run")
        assert "Yes" in answer, line
        assert "only an operator" not in answer, answer


async def test_form_offers_targets_only_for_an_own_guest(bot):
    own = await send(bot, bot.press(DELEGATE, "fill", "guest migrate shop-cache"))
    assert "102 shop-cache" in own
    assert "pve01" in own
    assert not find_leak(own)
    foreign = await send(bot, bot.press(DELEGATE, "fill", "guest migrate 7721"))
    assert "This cluster has no guest 7721" in foreign
    assert "ledgerdb" not in foreign


async def test_access_to_another_cluster_opens_nothing_more(local_slack, tmp_path):
    lab = f'[clusters.lab]\nchannels = ["{ELSEWHERE}"]\nnodes = [{{ name = "new01", host = "127.0.0.1" }}]\n'
    async with open_delegated_bot(local_slack, tmp_path, lab) as bot:
        for line, user in (("guest reboot 7711", OPERATOR), ("guest reboot 100", DELEGATE)):
            await request(bot, f"{line} --cluster pve-prod", user)
        for line in ("requests", "history --cluster pve-prod", "guests --cluster pve-prod"):
            assert "shop-web" in await ask(bot, line)
        for line in ("history", "audit", "overview", "overview --cluster pve-prod", "audit --cluster pve-prod"):
            await ask(bot, line)
        assert "Your guests on pve-prod" in await send(bot, home(bot, DELEGATE, None))
        assert not find_leak(sent_to(bot, DELEGATE))
        assert "pve-prod" not in await ask(bot, "guests ledgerdb")


async def test_queue_and_failure_name_no_foreign_guest(bot):
    services = bot.parts.services
    ahead = await request(bot, "guest reboot 7721", OPERATOR)
    for trigger in (Trigger.APPROVE, Trigger.CLAIM):
        bot.update(ahead, trigger)
    own = await request(bot, "guest migrate 102 pve01")
    assert ahead.id in await ask(bot, f"requests {own.id}")

    bot.update(ahead, Trigger.ABORT)
    for trigger in (Trigger.APPROVE, Trigger.CLAIM):
        bot.update(own, trigger)
    failure = Transition(Trigger.FAIL, LEAK, result=RunResult(Severity.BAD, Finding(Severity.BAD, LEAK)))
    failed = services.requests.change(own.id, lambda _request, _at_us: RequestUpdate(moved=failure))
    for line in (f"requests {own.id}", "requests mine", "history"):
        assert "failed" in await ask(bot, line)
    await send(bot, home(bot, DELEGATE, None))
    assert not find_leak(sent_to(bot, DELEGATE))

    report = Report(Severity.BAD, LEAK, findings=(Finding(Severity.BAD, LEAK),), next=(LEAK,))
    in_thread, direct = services.notices.still(failed, report)
    assert in_thread.to == f"{CHANNEL}#{own.id}"  # without the requester, who would get it if the channel refused
    assert FOREIGN.search(str(in_thread.payload))
    assert not find_leak(str(direct.payload))
