"""Changes to guests and daemons are off until a policy rule enables them."""

import tomllib
from dataclasses import replace

import pytest

from bot.app.factories.configuration import load_config
from bot.approvals.requirements import ApproverQuota
from bot.commands.policy import OPT_INS, RISKS, Rule, authorize, is_authorized, requirements_for
from bot.commands.replies.suggestions import add_suggestions
from bot.commands.syntax.parser import parse
from bot.config.open_changes import check_disabled_changes, check_open_changes
from bot.core.action import Finding, Report, Risk, Severity
from bot.core.i18n import UserError, verbatim
from tests.cli.shell import NODES, SLACK, Shell
from tests.support.builders import ALICE
from tests.support.in_process import ACTIONS

LINE = "daemon restart pvestatd --node pve02"
RESTART, OPERATOR = parse(LINE, ACTIONS), replace(ALICE, groups=frozenset({"operators"}))
OPERATORS = Rule(groups=frozenset({"operators"}))
RELEASED_OPT_IN = frozenset({"daemon", "guest", "logs", "power", "poweroff", "recover", "run"})
GROUP = '[groups.operators]\npeople = ["T0123ABCD/U0456EFGH", "T0123ABCD/U0789JKLM"]'


@pytest.mark.parametrize(
    ("rules", "is_allowed"),
    [
        ((), False),
        ((Rule(reason=True),), False),
        ((replace(OPERATORS, actions=frozenset({"remove"})),), False),
        ((replace(OPERATORS, risks=frozenset({Risk.DESTRUCTIVE})),), False),
        ((replace(OPERATORS, clusters=frozenset({"other"})),), False),
        ((replace(OPERATORS, clusters=frozenset({"lab"})),), True),
        ((OPERATORS,), True),
        ((Rule(actions=frozenset({"daemon"}), reason=True),), True),
    ],
)
def test_which_rules_enable_a_change(rules, is_allowed):
    assert is_authorized(OPERATOR, RESTART, "lab", rules) is is_allowed
    assert is_authorized(OPERATOR, RESTART, None, rules) >= is_allowed
    report = Report(
        Severity.BAD, verbatim("x"), findings=(Finding(Severity.BAD, verbatim("x").with_code("x.y"), command=LINE),)
    )
    assert bool(add_suggestions(report, ACTIONS, rules, "lab").findings[0].command) is is_allowed


@pytest.mark.parametrize(
    ("rule", "is_allowed"),
    [
        (OPERATORS, False),
        (replace(OPERATORS, risks=frozenset({Risk.CHANGE, Risk.DESTRUCTIVE})), False),
        (replace(OPERATORS, actions=frozenset({"reboot", "recover"})), False),
        (replace(OPERATORS, actions=frozenset({"poweroff"}), clusters=frozenset({"other"})), False),
        (replace(OPERATORS, actions=frozenset({"poweroff"})), True),
    ],
)
def test_only_its_name_enables_poweroff(rule, is_allowed):
    assert is_authorized(OPERATOR, parse("poweroff pve02", ACTIONS), "lab", (rule,)) is is_allowed


def test_released_actions_stay_off_by_default():
    assert OPT_INS.keys() >= RELEASED_OPT_IN


def test_reads_and_released_changes_need_no_rule():
    assert all(is_authorized(ALICE, parse(line, ACTIONS), "lab", ()) for line in ("tasks", "guests", "reboot pve01"))


def test_refusal_gives_a_rule_that_works(tmp_path):
    with pytest.raises(UserError) as refused:
        authorize(OPERATOR, RESTART, "lab", ())
    rule = str(refused.value).partition("\n")[2]
    assert tomllib.loads(rule)["policy"][0]["actions"] == ["daemon"]
    config = load_config(Shell(tmp_path).configure(SLACK, NODES, GROUP, rule).config)
    (note,) = check_disabled_changes(config, RISKS, {action: OPT_INS[action] for action in RELEASED_OPT_IN})
    assert note.text.values["commands"].startswith("guest backup, guest delsnapshot, guest migrate")


@pytest.mark.parametrize(
    ("policy", "is_off", "is_open"),
    [
        ("", True, False),
        ('[[policy]]\ngroups = ["operators"]', True, False),
        (
            '[[policy]]\ngroups = ["operators"]\n[[policy]]\nactions = ["poweroff", "power", "logs"]\nreason = true',
            False,
            False,
        ),
        (
            '[[policy]]\nactions = ["daemon", "guest", "logs", "power", "poweroff", "recover"]\nreason = true',
            False,
            True,
        ),
    ],
)
def test_check_tells_off_from_open(tmp_path, policy, is_off, is_open):
    config = load_config(Shell(tmp_path).configure(SLACK, NODES, GROUP, policy).config)
    risks = {key: risk for key, risk in RISKS.items() if key[0] in RELEASED_OPT_IN and key != ("power", "on")}
    assert bool(list(check_disabled_changes(config, risks, OPT_INS))) is is_off
    assert ("check.changes-open" in [f.code for f in check_open_changes(config, risks, OPT_INS)]) is is_open


@pytest.mark.parametrize("line", ["power off pve02", "power cycle pve02", "recover pve02 --fence"])
@pytest.mark.parametrize(
    ("named", "is_allowed"), [((), False), (("recover", "poweroff"), False), (("recover", "power"), True)]
)
def test_only_its_name_enables_a_power_cut(line, named, is_allowed):
    rules = (OPERATORS, replace(OPERATORS, actions=frozenset(named)))
    assert is_authorized(OPERATOR, parse(line, ACTIONS), "lab", rules) is is_allowed


def test_power_on_needs_no_rule():
    assert is_authorized(OPERATOR, parse("power on pve02", ACTIONS), "lab", ())


def test_fencing_needs_the_approvals_of_power():
    rules = (Rule(actions=frozenset({"power"}), approvals=(ApproverQuota("hardware", 2),)),)
    fencing, plain = (
        requirements_for(parse(f"recover pve02 {flag}", ACTIONS), "lab", rules) for flag in ("--fence", "")
    )
    assert (fencing.slots, plain.slots) == ((ApproverQuota("hardware", 2),), (ApproverQuota("*"),))
