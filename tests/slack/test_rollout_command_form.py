"""A button for a rollout opens a form that submits a rollout."""

from dataclasses import replace

from bot.commands.syntax.parser import parse
from bot.slack.views.command_form import CommandMetadata, FormChoices, build_command_line, render_command_form
from tests.support.in_process import ACTIONS


def test_form_keeps_the_rollouts_options():
    begun = replace(parse("update --all", ACTIONS), args={"all": True})
    view = render_command_form(begun, FormChoices(("lab",), ("pve01", "pve02")), "C1", "en")
    labels = {block["block_id"]: block["label"]["text"] for block in view["blocks"] if block["type"] == "input"}
    assert labels["all"] == "All nodes"
    metadata = CommandMetadata.read(view["private_metadata"])
    values = {"nodes": "pve02", "at": "tonight 2am", "reason": "patch day"}
    args = parse(build_command_line(metadata, parse(metadata.words, ACTIONS), values), ACTIONS).args
    assert (args.nodes, args.all, args.at) == ("pve02", False, "tonight 2am")
