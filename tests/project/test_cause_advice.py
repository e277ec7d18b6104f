"""Advice to fix a cause comes with the evidence: see docs/development/suggestions.md."""

import ast
import re
from pathlib import Path

import bot
from bot.app.factories.base import all_actions
from bot.commands.policy import RISKS
from bot.core.action import Risk

ROOT = Path(bot.__file__).parent
ADVICE = re.compile(
    r"\b(fix|find|for) (the|that|its) (cause|error)\b|cause is fixed|find out why|Task History", re.IGNORECASE
)
ACTIONS = all_actions()

# The advice whose own first command is no read, by where its evidence is.
ALLOWED = {
    "`link_evidence` or `advise_after_evidence` puts the subject's report first": {
        "actions/guest/force.py:_MAY_HALT_AGAIN",
        "actions/guest/checks.py:CLEAR_ERROR",
        "actions/return_node/failback_report.py:_START",
        "cluster/ha/checks.py:CLEAR_ERROR",
        "cluster/health/ha/migrations.py:_FIX",
        "cluster/operations/failed_moves.py:_FIX_AND_START",
    },
    "the finding's text quotes the error": {
        "cluster/health/guests/down.py:_FIX_CAUSE",
        "actions/recover/notes.py:TRY_AGAIN",
        "cluster/health/nodes/renewals.py:REPAIR_FIRST",
        "cluster/packages/checks.py:RETRY",
        "cluster/packages/dpkg.py:FIX_ERROR",
        "cluster/placement/failed_targets.py:_MAY_FAIL_AGAIN",
        "cluster/quorum/qnetd_evidence.py:_REPAIR",
    },
    "the result quotes the step that failed": {
        "actions/certs/acme/messages.py:NOT_DONE",
        "actions/certs/renew.py:RETRY",
        "actions/certs/renew.py:_RETRY_AFTER_CHANGE",
        "actions/certs/renew_ca.py:CA_UNCHANGED",
        "actions/certs/renew_ca.py:STILL_NO_CA",
        "actions/certs/update.py:NONE_DONE",
        "actions/poweroff/cluster.py:_FINISH",
        "actions/qdevice/qnetd_host.py:NOT_FETCHED",
        "actions/qdevice/setup.py:FAILURE_HEADLINES",
        "actions/recover/report.py:FINISH",
        "actions/updates/repair.py:NOT_REPAIRED",
        "cluster/operations/create/report.py:UNCHANGED",
    },
    "a table of advice, in which this entry suggests `diagnose`": {"cluster/operations/evacuate/checks.py:FIXES"},
    "the card of a retry that was asked for": {"actions/ha/clear_error.py:_CLEARS"},
    "nothing failed that could be retried": {
        "cluster/health/nodes/service_repairs.py:_RESTART",
        "cluster/pve/remedies.py:_MAINTENANCE",
        "cluster/pveceph/shutdown.py:UNSET_FLAGS",
    },
}


def strings_passed_to(statement, name):
    for node in ast.walk(statement):
        if isinstance(node, ast.Call) and name in {getattr(node.func, "id", ""), getattr(node.func, "attr", "")}:
            yield from (argument.value for argument in node.args if isinstance(argument, ast.Constant))


def is_read(line):
    action, subcommand, *_ = [*line.split(), ""]
    if action.startswith("{"):  # composed at run time
        return True
    return action in ACTIONS and RISKS.get((action, subcommand), RISKS.get((action, action), Risk.READ)) is Risk.READ


def lacks_evidence(statement):
    if not any(map(ADVICE.search, strings_passed_to(statement, "Text"))):
        return False
    if commands := [*strings_passed_to(statement, "suggest")]:
        return not all(map(is_read, commands))
    return not any(strings_passed_to(statement, "suggest_log"))


def test_advice_to_fix_a_cause_leads_to_the_evidence():
    names = set()
    for path in (*ROOT.glob("actions/**/*.py"), *ROOT.glob("cluster/**/*.py")):
        source = path.read_text(encoding="utf-8")
        for statement in ast.parse(source).body if "Text(" in source else ():
            if lacks_evidence(statement):
                name = re.match(r"(?:def |class )?(\w+)", ast.unparse(statement))[1]
                names.add(f"{path.relative_to(ROOT)}:{name}")
    assert names == set().union(*ALLOWED.values())


def test_scan_tells_a_retry_from_the_evidence():
    advice = 'FIX = Text("Fix the cause: {suggestion}")'
    assert lacks_evidence(ast.parse(advice))
    assert lacks_evidence(ast.parse(advice + '.suggest("guest start {vmid}")'))
    assert not lacks_evidence(ast.parse(advice + '.suggest("guests {vmid}")'))
