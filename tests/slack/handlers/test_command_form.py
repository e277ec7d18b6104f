"""An incomplete command opens a form, which submits the equivalent command line."""

import asyncio
from dataclasses import replace
from typing import Any

import pytest

from bot.commands.syntax.parser import parse
from bot.commands.syntax.usage import field_label
from bot.demo.cluster.simulated import SimulatedCluster
from bot.slack.views.block_kit import FORM_ACTION_ID
from bot.slack.views.command_form import (
    CommandMetadata,
    FormChoices,
    build_command_line,
    form_arguments,
    read_inputs,
    render_command_form,
    validate_inputs,
)
from tests.demo.slack.helpers import sim, until
from tests.slack.handlers.command_form_helpers import (
    ACTIONS,
    WHERE,
    elements,
    every_incomplete,
    incomplete_command,
    submitted,
    views,
)
from tests.slack.harness import SlackHarness
from tests.support.simulated_nodes import SimulatedNodes


@pytest.mark.parametrize("typed", every_incomplete())
@pytest.mark.parametrize("language", ["en", "fr"])
def test_every_command_with_arguments_has_a_form_field_for_each(typed: str, language: Any) -> None:
    wanted = incomplete_command(typed)
    view = render_command_form(wanted, WHERE, "C0OPS", language)
    if wanted.subcommand.menu:  # it depends on the guest
        assert [*elements(view)] == ["guest"]
        view = render_command_form(replace(wanted, args={"guest": "100"}), WHERE, "C0OPS", language)
    assert [*dict.fromkeys(name.partition("/")[0] for name in elements(view))] == [
        word.name for word in form_arguments(wanted)
    ]
    assert view["title"]["text"] == wanted.subcommand.form_title.render(language)
    assert "accept" not in elements(view)
    assert CommandMetadata.read(str(view["private_metadata"])).words == typed
    for word in form_arguments(wanted):
        assert (getattr(word.kind, "LABEL", None) or field_label(word.name)).render(language)


def test_some_commands_have_forms() -> None:
    assert {"join", "remove", "links add", "qdevice setup", "expected set"} <= set(every_incomplete())


@pytest.mark.parametrize("language", ["en", "fr"])
def test_titles_fit_a_modal(language):
    subcommands = [subcommand for action in ACTIONS.values() for subcommand in action.subcommands]
    titles = [subcommand.form_title.render(language) for subcommand in subcommands if subcommand.form_title]
    assert titles
    assert [title for title in titles if len(title) > 24] == []


def test_typed_arguments_prefill_form() -> None:
    fields = elements(render_command_form(incomplete_command("join 10.0.1.11 --link2 10.3.0.4"), WHERE, "C0OPS", "en"))
    assert fields["member"]["initial_value"] == "10.0.1.11"
    assert fields["link2"]["initial_value"] == "10.3.0.4"
    assert "link3" not in fields
    assert [one["value"] for one in fields["node"]["options"]] == ["pve01", "pve02"]


def test_typed_option_is_checked_and_kept_in_command() -> None:
    fields = elements(render_command_form(incomplete_command("remove --cleanup"), WHERE, "C0OPS", "en"))
    assert fields["cleanup"]["initial_options"] == fields["cleanup"]["options"]
    assert "initial_options" not in fields["dry_run"]


def test_numbered_argument_label_has_name_and_number() -> None:
    assert [field_label(name).render("fr") for name in ("link", "link1")] == ["Lien", "Lien 1"]


def test_states_are_selectable_and_cluster_only_when_ambiguous() -> None:
    fields = elements(render_command_form(incomplete_command("ha set vm:100"), FormChoices(("a", "b")), "C0OPS", "en"))
    assert [one["value"] for one in fields["state"]["options"]] == ["started", "stopped", "ignored"]
    assert [one["value"] for one in fields["cluster"]["options"]] == ["a", "b"]
    assert "cluster" not in elements(
        render_command_form(incomplete_command("ha set vm:100 --cluster b"), FormChoices(("a", "b")), "C0OPS", "en")
    )


SEEN = replace(WHERE, addresses={"pve01": ("10.0.1.11", "10.1.0.11")}, outside={"qnetd": ("10.0.1.20",)})


def values_of(element: Any) -> list[str]:
    return [one["value"] for one in element["options"]]


def test_node_select_supports_multiple_nodes() -> None:
    to = elements(render_command_form(incomplete_command("evacuate --to pve02"), WHERE, "C0OPS", "en"))["to"]
    assert (to["type"], values_of(to)) == ("multi_static_select", ["pve01", "pve02"])
    assert [one["value"] for one in to["initial_options"]] == ["pve02"]
    unknown = elements(render_command_form(incomplete_command("evacuate --to pve99"), WHERE, "C0OPS", "en"))["to"]
    assert unknown["initial_value"] == "pve99"


@pytest.mark.parametrize(
    ("typed", "field", "known"),
    [
        ("join", "member", ["10.0.1.11", "10.1.0.11"]),
        ("create", "link0", ["10.0.1.11", "10.1.0.11"]),
        ("qdevice setup", "address", ["10.0.1.20"]),
        ("links add", "addresses/pve01", ["10.0.1.11", "10.1.0.11"]),
    ],
)
def test_known_addresses_are_selectable(typed: str, field: str, known: list[str]) -> None:
    assert values_of(elements(render_command_form(incomplete_command(typed), SEEN, "C0OPS", "en"))[field]) == known
    assert "options" not in elements(render_command_form(incomplete_command(typed), WHERE, "C0OPS", "en"))[field]


def test_node_without_known_addresses_gets_text_input() -> None:
    fields = elements(render_command_form(incomplete_command("links add"), SEEN, "C0OPS", "en"))
    assert fields["addresses/pve02"]["type"] == "plain_text_input"


@pytest.mark.parametrize(("typed", "is_optional"), [("links add", False), ("build", True)])
def test_only_a_link_needs_every_node(typed: str, *, is_optional: bool) -> None:
    blocks = render_command_form(incomplete_command(typed), SEEN, "C0OPS", "en")["blocks"]
    assert {block["optional"] for block in blocks if "/pve0" in block.get("block_id", "")} == {is_optional}


def test_node_without_a_free_address_says_so() -> None:
    where = FormChoices(("pve-prod",), ("pve01",), {"pve01": ()})
    assert "is used by a link" in str(render_command_form(incomplete_command("links add"), where, "C0OPS", "en"))


def test_per_node_selections_form_one_command() -> None:
    chosen = {"selected_option": {"value": "10.1.0.11"}}
    view = state(link={"value": "1"}, **{"addresses/pve01": chosen, "addresses/pve02": {"value": "10.1.0.12"}})
    meant = parse(
        build_command_line(
            CommandMetadata("links add", "pve-prod", "C0OPS"), incomplete_command("links add"), read_inputs(view)
        ),
        ACTIONS,
    )
    assert [*meant.args.addresses] == ["pve01=10.1.0.11", "pve02=10.1.0.12"]
    assert set(validate_inputs(incomplete_command("links add"), {"addresses/pve02": "10.1"}, "en")) == {
        "addresses/pve02"
    }


def test_selected_nodes_form_one_argument() -> None:
    view = state(node={"value": "pve01"}, to={"selected_options": [{"value": "pve02"}, {"value": "pve03"}]})
    assert "--to pve02,pve03" in build_command_line(
        CommandMetadata("evacuate", "", "C0OPS"), incomplete_command("evacuate"), read_inputs(view)
    )


def state(**values: Any) -> dict[str, Any]:
    return {"state": {"values": {name: {name: value} for name, value in values.items()}}}


def test_form_submission_equals_typed_command() -> None:
    view = state(
        link={"type": "plain_text_input", "value": "1"},
        addresses={"type": "plain_text_input", "value": " pve01=10.1.0.1  pve02=10.1.0.2 "},
        reason={"type": "plain_text_input", "value": "a second; $(way)"},
        ticket={"type": "plain_text_input", "value": None},
        dry_run={"type": "checkboxes", "selected_options": [{"value": "yes"}]},
    )
    typed = build_command_line(
        CommandMetadata("links add", "pve-prod", "C0OPS"), incomplete_command("links add"), read_inputs(view)
    )
    meant = parse(typed, ACTIONS)
    assert (meant.args.link, [*meant.args.addresses]) == (1, ["pve01=10.1.0.1", "pve02=10.1.0.2"])
    assert (meant.reason, meant.ticket, meant.dry_run, meant.cluster) == ("a second; $(way)", "", True, "pve-prod")


def test_validation_error_appears_beside_field() -> None:
    values = {"member": "not an address!", "node": "pve01", "votes": "many", "reason": "é"}
    assert set(validate_inputs(incomplete_command("join"), values, "fr")) == {"member", "votes"}


async def test_form_opens_and_submission_is_answered(slack: SlackHarness, transport: str) -> None:
    async with slack.open(transport):
        assert "manque des arguments" in await slack.send_command("audit show", "U0BOB")
        refused = await submitted(slack, "U0BOB", which="no such!")
        assert "n'est ni un numéro d'événement" in str(refused)
        await submitted(slack, "U0BOB", which="2")
        await slack.settle()
        assert "command.received" in slack.private_messages("U0BOB")[-1]


async def test_addresses_are_read_from_nodes(slack: SlackHarness) -> None:
    """One node is off, so the user types its address."""
    flow, cluster = slack.made.handler.workflow, SimulatedNodes(SimulatedCluster()).as_cluster()
    object.__setattr__(flow, "clusters", {cluster.name: cluster})
    object.__setattr__(flow, "actions", ACTIONS)
    async with slack.open():
        await slack.send_command("links add 2")
        await until(lambda: any("submit" in one for one in slack.views("U0ALICE")))
        fields = elements((await asyncio.to_thread(views, slack))[-1])
    offered = values_of(fields["addresses/pve01"])
    assert offered
    assert not {*offered} & {"10.0.1.11", "10.0.2.11"}  # links 0 and 1
    assert fields["addresses/pve04"]["type"] == "plain_text_input"


async def test_button_reopens_form(slack: SlackHarness) -> None:
    async with slack.open():
        await slack.send_command("audit show")
        (first,) = await asyncio.to_thread(views, slack)
        await asyncio.to_thread(sim, slack.server, "close", {"user": "U0ALICE", "view_id": first["id"]})
        message = [one for one in slack.messages() if one.get("ephemeral_to") == "U0ALICE"][-1]
        await slack.clicks("U0ALICE", FORM_ACTION_ID, message)
        assert [one["callback_id"] for one in await asyncio.to_thread(views, slack)][-1:] == ["filled"]


async def test_unauthorized_user_gets_no_form(slack: SlackHarness) -> None:
    async with slack.open():
        await slack.send_command("audit show", "U0DAVE")
        assert await asyncio.to_thread(views, slack) == []


async def test_a_failed_address_lookup_replaces_the_loading_view(slack: SlackHarness, monkeypatch) -> None:
    def fail(*_args):
        raise RuntimeError("lookup failed")

    monkeypatch.setattr("bot.slack.handlers.command_form.FactCollector", fail)
    flow, cluster = slack.made.handler.workflow, SimulatedNodes(SimulatedCluster()).as_cluster()
    object.__setattr__(flow, "clusters", {cluster.name: cluster})
    object.__setattr__(flow, "actions", ACTIONS)
    async with slack.open():
        await slack.send_command("links add 2")
        await until(lambda: "An internal error prevented" in str(slack.views("U0ALICE")))
        assert len(slack.views("U0ALICE")) == 1
