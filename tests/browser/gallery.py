"""Samples of every card state, incident message and modal."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from bot.actions.build.checks import ALREADY_COMPLETE, EVEN
from bot.actions.corosync.edit import SINCE, TEXT
from bot.approvals.request import State
from bot.cluster.quorum.checks import OFFLINE, POWER
from bot.commands.result import Response
from bot.commands.syntax.parser import parse
from bot.core.action import Finding, Report, Severity
from bot.core.i18n import Text
from bot.core.names import ClusterName
from bot.core.times.parsing import Calendar
from bot.core.units import SECOND_US
from bot.services.monitoring.incidents import Incident, IncidentEntry
from bot.services.monitoring.snapshot import HealthIssue
from bot.slack.handlers import conf_editor
from bot.slack.outbound import incidents
from bot.slack.views import modals as views_modals
from bot.slack.views.block_kit import Object
from bot.slack.views.command_form import FormChoices, render_command_form
from bot.slack.views.request_card import render_card
from bot.slack.views.wizard import pages
from tests.slack.handlers.command_form_helpers import ACTIONS, WHERE, every_incomplete, incomplete_command
from tests.slack.views.helpers import draft
from tests.support.builders import NOON_US, make_plan, make_request
from tests.support.gates import shared_gate

QUESTION = Text(en="How do you know that these are off: pve02?", fr="Comment savez-vous qu'ils sont éteints : pve02 ?")
PLAN = replace(make_plan(confirm="pve-prod", statement=QUESTION, steps=2), undo=QUESTION)


def cards() -> Iterator[tuple[str, list[Object]]]:
    for state in State:
        yield (
            f"card-{state}",
            render_card(make_request(made=PLAN, state=state), NOON_US, "en", gate=shared_gate()).blocks,
        )
    for name, over_us in (("incident", None), ("incident-over", NOON_US)):
        yield name, _incident(over_us)


def _incident(over_us: int | None) -> list[Object]:
    began_us = NOON_US - 240 * SECOND_US
    off = HealthIssue("off pve02", Severity.BAD, OFFLINE.format(node="pve02"), POWER.format(node="pve02"))
    lines = (
        IncidentEntry(off, began_us, over_us),
        IncidentEntry(HealthIssue("margin", Severity.WARNING, QUESTION), began_us, over_us),
    )
    message: Any = incidents.render_incident("pve-prod", Incident(began_us, lines, PLAN.summary), "en")
    blocks: list[Object] = message["blocks"]
    return blocks


def modals() -> Iterator[tuple[str, Object]]:
    for kind in views_modals.KINDS:
        yield f"form-{kind}", views_modals.render_request_modal(kind, make_request(made=PLAN), "C0OPS", "en")
    yield "form-refused", views_modals.render_error_modal(QUESTION, "en")
    for typed in every_incomplete():
        yield f"words-{typed.replace(' ', '-')}", render_command_form(incomplete_command(typed), WHERE, "C0OPS", "en")
    filters = replace(parse("audit", ACTIONS), args={})
    yield (
        "words-audit",
        render_command_form(filters, FormChoices(told=WHERE.clusters, calendar=Calendar.at(NOON_US)), "C0OPS", "en"),
    )
    file = Report(Severity.GOOD, QUESTION, data={TEXT: "totem {\n  version: 2\n}\n", SINCE: "0"})
    yield (
        "corosync-edit",
        conf_editor._render_editor(Response("", report=file, cluster=ClusterName("pve-prod")), "C0OPS", "en"),
    )
    yield from _wizard()


def _wizard() -> Iterator[tuple[str, Object]]:
    made = draft()
    chosen = replace(made, links=made.recommended_links)
    there = Finding(Severity.NOTE, ALREADY_COMPLETE.format(name="pve-new", nodes="new01, new02"))
    yield "wizard-looking", pages.render_loading("en")
    yield "wizard-hosts", pages.render_hosts(made, "en")
    yield "wizard-networks", pages.render_networks(made, "en")
    yield "wizard-checklist", pages.render_checklist(chosen, _response(Finding(Severity.WARNING, QUESTION)), "en")
    yield "wizard-refused", pages.render_checklist(chosen, Response("", refusal=QUESTION), "en")
    yield (
        "wizard-whole",
        pages.render_checklist(
            chosen,
            _response(there, Finding(Severity.WARNING, EVEN.format(votes=4, needed=3, survives=1, more=2))),
            "en",
        ),
    )


def _response(*findings: Finding) -> Response:
    return Response("", report=Report(Severity.GOOD, PLAN.summary, findings=findings))
