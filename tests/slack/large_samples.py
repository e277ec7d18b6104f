"""A sample of each message and view for the largest cluster: 50 nodes with names of maximum length."""

from collections.abc import Iterator
from dataclasses import replace
from datetime import UTC
from functools import cache
from typing import Any

from bot.approvals.messages import OutboundMessage
from bot.approvals.reminders import Reminder
from bot.approvals.request import Request, State
from bot.approvals.timers import TimerType
from bot.commands.result import Response
from bot.core.action import CodeBlock, Finding, Report, Severity, Step, Table
from bot.core.i18n import Language, verbatim
from bot.core.names import ClusterName, NodeName
from bot.core.plan import Host, Plan
from bot.core.times.parsing import Calendar
from bot.services.monitoring.incidents import Incident, IncidentEntry
from bot.services.monitoring.snapshot import CERTS, LINKS, STATUS, HealthIssue, HealthSnapshot, Verdict
from bot.slack.outbound import incidents
from bot.slack.outbound.notices import RequestNotices
from bot.slack.outbound.replies import build_replies
from bot.slack.views.home import render_home
from bot.slack.views.home_data import ActionableRequest, ClusterOverview, HomeData
from bot.slack.views.modals import KINDS, render_error_modal, render_request_modal
from bot.slack.views.request_card import render_card
from tests.slack.report_strategies import asked, who
from tests.support.builders import NOON_US, make_plan, make_request
from tests.support.gates import shared_gate

Object = dict[str, Any]
NODES = tuple(NodeName(f"pve{number:02}".ljust(63, "x")) for number in range(50))
ADDRESSES = " ".join(f"https://[2001:db8::{number}]:8006/" for number in range(16))
SCRIPT = "\n".join(f"""[ "$(systemctl is-active unit-{line})" = active ] || exit {line}""" for line in range(60))


def long_plan() -> Plan:
    """Build a plan with a long script on every node, like that of `corosync restart`."""
    return replace(
        make_plan(confirm="pve-prod", statement=verbatim("How do you know?")),
        summary=verbatim(f"Restart corosync on {', '.join(NODES)}"),
        steps=tuple(
            Step(node, verbatim(f"restart {node}"), ("sh", "-c", SCRIPT, "x", node), f"is {node}\n{SCRIPT}")
            for node in NODES
        ),
        hosts={node: Host(f"root@{node}:22", f"SHA256:{'k' * 43}") for node in NODES},
        findings=tuple(Finding(level, verbatim(f"{level}: {ADDRESSES}"), verbatim("see to it")) for level in Severity),
    )


def long_report(level: Severity = Severity.BAD) -> Report:
    return Report(
        level,
        verbatim("corosync is not as it was"),
        pairs=((verbatim("Addresses"), ADDRESSES),),
        findings=tuple(
            Finding(level, verbatim(f"{node} is {level}").with_code("node.offline"), verbatim("see to it"))
            for level in Severity
            for node in NODES[:9]
        ),
        tables=(
            Table((verbatim("Node"), verbatim("State")), tuple((node, "online") for node in NODES), verbatim("Nodes")),
        ),
        code=(CodeBlock(verbatim("Log"), SCRIPT),),
        next=(verbatim("/pve-cluster status"),),
    )


@cache
def messages(language: Language) -> dict[str, Object]:
    """Return the text and blocks of each sample message, by name."""
    return {
        name: {"text": one["text"], "blocks": one["blocks"]}
        for made in (_answers(language), _cards(language), _notices(language), _incidents(language))
        for name, one in made
    }


def _named(name: str, sent: tuple[OutboundMessage, ...] | list[OutboundMessage]) -> Iterator[tuple[str, Any]]:
    yield from ((f"{name} {number}", message.payload) for number, message in enumerate(sent))


def _answers(language: Language) -> Iterator[tuple[str, Any]]:
    answers = {
        "report": Response("status", long_report(), cluster=ClusterName("pve-prod")),
        "refusal": Response("x", refusal=verbatim(f"There is no {ADDRESSES}")),
        "what was done": Response("x", message=verbatim("Approved")),
        "incomplete": Response("join", refusal=verbatim("more"), is_incomplete=True),
    }
    for name, answer in answers.items():
        yield from _named(name, build_replies(answer, asked(), who(language)))


def _cards(language: Language) -> Iterator[tuple[str, Any]]:
    for name, made, states in (("short", make_plan(), State), ("long", long_plan(), (State.PENDING, State.RUNNING))):
        for state in states:
            yield (
                f"{name} card {state}",
                vars(render_card(make_request(made=made, state=state), NOON_US, language, gate=shared_gate())),
            )


def _notices(language: Language) -> Iterator[tuple[str, Any]]:
    notices, about = RequestNotices(lambda: NOON_US, language, "C0ALARM"), make_request(made=long_plan())
    yield from _named("report of a run", notices.tell(about, long_report()))
    yield from _named("reminder of what lasts", notices.still(about, long_report()))
    yield from _named("alarm", notices.alarm(about, verbatim("alone")))
    for due in (TimerType.REMIND, TimerType.ESCALATE):
        yield from _named(due, notices.remind(about, Reminder(due)))
    for state in State:
        yield from _named(f"end {state}", notices.ended(replace(about, state=state), ("UBOB",)))


def _incidents(language: Language) -> Iterator[tuple[str, Any]]:
    for over_us in (None, 2):
        lines = tuple(
            IncidentEntry(HealthIssue(node, Severity.BAD, verbatim(f"{node} is off")), 1, over_us) for node in NODES
        )
        yield (
            f"incident {over_us}",
            incidents.render_incident("pve-prod", Incident(1, lines, verbatim("no quorum")), language),
        )


@cache
def views(language: Language) -> dict[str, Object]:
    """Return the sample views. The wizard, command forms and the editor have their own tests."""
    about = make_request(made=long_plan())
    windows = {kind: render_request_modal(kind, about, "C0OPS", language) for kind in KINDS}
    return {**windows, "problem": render_error_modal(verbatim(ADDRESSES), language), "home": _home(about, language)}


def _home(about: Request, language: Language) -> Object:
    verdicts = {
        line: Verdict(level, verbatim("4 of 5")) for line, level in zip((STATUS, LINKS, CERTS), Severity, strict=False)
    }
    issues = tuple(HealthIssue(node, Severity.WARNING, verbatim(f"{node} is off")) for node in NODES)
    healths = tuple(
        ClusterOverview(
            ClusterName(f"pve-{number}"),
            frozenset({STATUS, LINKS, CERTS}),
            HealthSnapshot(1, verdicts, issues),
            about,
        )
        for number in range(20)
    )
    waiting = (ActionableRequest(about, shared_gate()),) * 3
    return render_home(HomeData(healths=healths, waiting=waiting, mine=waiting), Calendar.at(NOON_US, UTC), language)
