"""A sample of each message layout: invented data, rendered by the code that renders real messages."""

from collections.abc import Mapping
from copy import deepcopy
from dataclasses import dataclass, replace
from typing import Any

from bot.approvals.decisions import BreakGlassPolicy
from bot.approvals.messages import InboundCommand
from bot.approvals.request import Progress, Request, State, StepRun
from bot.approvals.requirements import ApprovalRequirements, ApproverQuota, describe_approvers
from bot.commands.plans.planner import DryRunReport
from bot.commands.result import Response
from bot.core.action import CodeBlock, Finding, Json, Report, Risk, Section, Severity, Step, Table
from bot.core.attachments import NavButton
from bot.core.i18n import Language, Text, join_texts, verbatim
from bot.core.identity import Account, MembershipStatus, User
from bot.core.names import ClusterName, NodeName
from bot.core.plan import Host, Plan, hash_plan
from bot.core.rollout import ClusterShape, NodeScope, Scope
from bot.core.times.parsing import format_timestamp
from bot.core.units import HOUR_US
from bot.ledger.checkpoint import Checkpoint, Receipt, SignedCheckpoint
from bot.services.buttons import ButtonGate
from bot.services.monitoring.incidents import Incident, IncidentEntry
from bot.services.monitoring.snapshot import HealthIssue
from bot.slack.outbound.incidents import render_incident
from bot.slack.outbound.notices import RequestNotices
from bot.slack.outbound.replies import CHARACTERS_MAX, build_replies
from bot.slack.views import block_kit
from bot.slack.views.checkpoints import CheckpointNotices
from bot.slack.views.request_card import render_card

_Payload = Mapping[str, Json]
_NAME = "sample"
_ACCOUNT = Account(_NAME, _NAME)
_NODES = (NodeName("sample1"), NodeName("sample2"))
_HASH = "0" * 64
_OVERVIEW_CLUSTERS, _OVERVIEW_CLUSTERS_IN_FULL = 25, 4


@dataclass(frozen=True)
class Sample:
    """A message and its next state, if it has one. A reply goes to the thread of the last sample that is not one."""

    name: Text
    posted: _Payload
    edited: _Payload | None = None
    is_reply: bool = False


def build_samples(now_us: int, language: Language) -> list[Sample]:
    """Return the samples, with a one-line notice first. None has a mention or a working button."""
    notice = block_kit.build_message("", block_kit.finding(Finding(Severity.NOTE, _FINDING), language), now_us)
    samples = [
        Sample(Text("notice"), notice.payload),
        *_replies(now_us, language),
        *_requests(now_us, language),
        _alert(now_us, language),
    ]
    return [
        replace(
            sample,
            posted=_mark(sample.posted, _POSTED.format(name=sample.name).render(language)),
            edited=_mark(sample.edited or sample.posted, _EDITED.format(name=sample.name).render(language)),
        )
        for sample in samples
    ]


def _mark(payload: _Payload, label: str) -> _Payload:
    """Put the label first, and give the buttons and menus action IDs that the bot only acknowledges."""
    blocks: Any = deepcopy(payload["blocks"])
    elements = (element for block in blocks if block["type"] == "actions" for element in block["elements"])
    for element in elements:
        element["action_id"] = f"{_NAME}/{element['action_id']}"
        if "value" in element:
            element["value"] = "0" * len(element["value"])
    heading = [part.block for part in block_kit.title(verbatim(label), "en")]
    return {**payload, "text": f"{block_kit.escape(label)}\n{payload['text']}", "blocks": [*heading, *blocks]}


def _replies(now_us: int, language: Language) -> list[Sample]:
    def reply(report: Report, action: str = "status") -> _Payload:
        response = Response(_NAME, report, action=action, subcommand=action, cluster=ClusterName(_NAME))
        command = InboundCommand(_NAME, _NAME, _ACCOUNT, "slack", now_us, _NAME)
        user = User(_ACCOUNT, _NAME, _NAME, MembershipStatus.MEMBER, language)
        return build_replies(response, command, user)[0].payload

    table = Table((Text("Node"), Text("Time")), tuple((node, format_timestamp(now_us)) for node in _NODES))
    finding = Finding(Severity.WARNING, _FINDING, _ADVICE, command="diagnose")
    report = Report(Severity.NOTE, _HEADLINE, ((Text("Cluster"), _NAME),), (finding,), (table,))
    # Slack does not document how long the blocks of one message may be.
    filler = CodeBlock(verbatim(_NAME), (f"{_NAME} " * CHARACTERS_MAX)[: CHARACTERS_MAX - 200])
    request = _request(_plan(), now_us)
    needs = describe_approvers(request.requirements)
    dry_run = DryRunReport(Severity.NOTE, _CHANGE, findings=(finding,), plan=request.plan, needs=needs)
    return [
        Sample(Text("longest message"), reply(Report(Severity.NOTE, _HEADLINE, code=(filler,)))),
        Sample(Text("large overview"), reply(_overview(now_us), "overview")),
        Sample(Text("report with a table"), reply(report)),
        Sample(Text("dry run"), reply(dry_run, _NAME)),
    ]


def _overview(now_us: int) -> Report:
    """Build a report whose first message is nearly full, with more structure and buttons than text."""
    dated = join_texts((_FINDING, verbatim(format_timestamp(now_us))), " · ")
    finding = Finding(Severity.WARNING, dated.with_code(_FINDING.code))
    sections = []
    for number in range(_OVERVIEW_CLUSTERS):
        cluster = f"{_NAME}-{number + 1:02}"
        is_short = number >= _OVERVIEW_CLUSTERS_IN_FULL
        buttons = (NavButton(Text("Details"), f"overview --cluster {cluster}"),)
        section = Section(
            level=Severity.WARNING,
            title=verbatim(cluster),
            findings=(finding,),
            lines=(_ADVICE,),
            buttons=buttons if is_short else buttons * 3,
            cluster=cluster,
            is_short=is_short,
        )
        sections.append(section)
    return Report(Severity.NOTE, _HEADLINE, sections=tuple(sections))


def _requests(now_us: int, language: Language) -> list[Sample]:
    gate = ButtonGate(at_us=now_us, load_glass=lambda: BreakGlassPolicy(_NAME))

    def card(request: Request) -> _Payload:
        rendered = render_card(request, now_us, language, gate=gate)
        return {"text": rendered.text, "blocks": [*rendered.blocks]}

    simple, phased = _request(_plan(), now_us), _request(_plan(Text("Sample phase")), now_us)
    done = StepRun(0, Progress.DONE, exit=0, output=_NAME, started_us=now_us, finished_us=now_us)
    finished = replace(simple, state=State.SUCCEEDED, steps=(done, replace(done, number=1)))
    running = replace(phased, state=State.RUNNING, steps=(done, StepRun(1, Progress.STARTED, started_us=now_us)))
    scope = Scope("reboot", tuple(NodeScope(node, "") for node in _NODES), (), ClusterShape(), now_us, now_us + HOUR_US)
    rollout = _request(replace(_plan(), steps=(), scope=scope), now_us)
    notices = RequestNotices(lambda: now_us, language, alarm_channel=_NAME)
    checkpoints = CheckpointNotices(lambda: now_us, language, _NAME)
    signed = SignedCheckpoint(Checkpoint(_NAME, 1, 2, _HASH, _HASH, now_us, _NAME), _HASH * 2)
    (result,) = notices.tell(finished, Report(Severity.NOTE, _HEADLINE, next=(_ADVICE,)))
    (receipt,) = checkpoints.receipt(finished, Receipt(1, _HASH, _HASH, (_HASH,), signed))
    return [
        Sample(Text("approval card"), card(simple), card(finished)),
        Sample(Text("result and receipt"), result.payload, receipt.payload, is_reply=True),
        Sample(Text("break-glass alarm"), notices.alarm(simple, _CHANGE)[0].payload, is_reply=True),
        Sample(Text("card with phases"), card(phased), card(running)),
        Sample(Text("rollout card"), card(rollout), card(replace(rollout, state=State.ACTIVE))),
        Sample(Text("audit checkpoint"), checkpoints.anchored(signed)[0].payload),
    ]


def _alert(now_us: int, language: Language) -> Sample:
    entry = IncidentEntry(HealthIssue(_NAME, Severity.WARNING, _FINDING, _ADVICE), now_us)
    ongoing, over = (
        render_incident(_NAME, Incident(now_us, (line,), verbatim(_NAME)), language)
        for line in (entry, replace(entry, over_us=now_us))
    )
    return Sample(Text("health alert"), ongoing, over)


def _plan(phase: Text | None = None) -> Plan:
    steps = tuple(Step(node, Text("Sample step"), ("echo", node), phase=phase) for node in _NODES)
    hosts = {node: Host(f"root@{node}", _NAME) for node in _NODES}
    findings = (Finding(Severity.WARNING, _FINDING),)
    return Plan(_NAME, _NAME, _NAME, _NAME, Risk.CHANGE, _CHANGE, steps, _ADVICE, {}, hosts, findings)


def _request(plan: Plan, now_us: int) -> Request:
    return Request(
        id=_NAME,
        state=State.PENDING,
        version=1,
        cluster=_NAME,
        requester=_ACCOUNT,
        person=_NAME,
        name=_NAME,
        channel=_NAME,
        plan_text=plan.text,
        plan_hash=hash_plan(plan.text),
        requirements=ApprovalRequirements((ApproverQuota(_NAME),)),
        created_us=now_us,
        approve_by_us=now_us + HOUR_US,
        steps=tuple(map(StepRun, range(len(plan.steps)))),
    )


_POSTED = Text("SAMPLE: {name}. This is a test with invented data. Buttons do nothing.")
_EDITED = Text("SAMPLE, edited: {name}. This is a test with invented data. Buttons do nothing.")
_HEADLINE = Text("Sample report")
_CHANGE = Text("Sample change")
_FINDING = Text("Sample finding", code="slack.sample")
_ADVICE = Text("This comes from `check --slack` and needs no action")
