"""No decision depends on how a step's command is spelled. Use `Step.intent`."""

import ast
from pathlib import Path

import pytest

import bot

SOURCE = Path(bot.__file__).parent
# They send, or simulate, commands of any kind, and know no steps.
TRANSPORT = ("cli/", "commands/reads/", "connectors/", "demo/", "ledger/")
# By reason, the modules that may look into an `argv`.
ALLOWED = {
    "builds a command": {
        "actions/build/plan.py",
        "actions/corosync/reload.py",
        "cluster/operations/outage/steps.py",
        "cluster/operations/reboot/boot.py",
        "cluster/operations/reboot/record.py",
    },
    "shows a command": {
        "commands/plans/formatting.py",
        "commands/plans/outline.py",
        "commands/plans/step_commands.py",
        "commands/plans/summary.py",
        "commands/plans/whole_commands.py",
        "services/audit/step_outline.py",
        "services/audit/steps.py",
        "slack/views/request_summary.py",
    },
    "files the plans of earlier releases under their nodes and guests": {"core/legacy/filing.py"},
    "is about a read": {"cluster/pve/combined_reads.py", "commands/replies/outdated_reader.py"},
}


def is_argv(node):
    match node:
        case ast.Attribute(attr="argv") | ast.Subscript(slice=ast.Constant("argv")):
            return True
        case ast.Tuple(elts=items):
            return any(map(is_argv, items))
    return False


def inspects_argv(source):
    """Return whether the code indexes, compares, matches or unpacks an `argv`, or keeps one in a variable."""
    for node in ast.walk(ast.parse(source)):
        match node:
            case ast.Subscript(value=value) | ast.Match(subject=value) | ast.Assign(value=value) if is_argv(value):
                return True
            case ast.Compare(left=left, comparators=others) if any(map(is_argv, (left, *others))):
                return True
    return False


@pytest.mark.parametrize(
    ("source", "is_found"),
    [
        ("step.argv[3:4]", True),
        ('NAME in step["argv"]', True),
        ("match plan.action, step.argv:\n case _: pass", True),
        ("_, operation = step.argv", True),
        ("shlex.join(step.argv)", False),
    ],
)
def test_scan_finds_inspections(source, is_found):
    assert inspects_argv(source) is is_found


def test_only_the_legacy_decoder_interprets_a_steps_command():
    found = set()
    for path in SOURCE.rglob("*.py"):
        name, source = path.relative_to(SOURCE).as_posix(), path.read_text(encoding="utf-8")
        if not name.startswith(TRANSPORT) and "argv" in source and inspects_argv(source):
            found.add(name)
    assert found == set().union(*ALLOWED.values())
