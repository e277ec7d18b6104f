import pytest

from bot.cluster.ha import checks as ha_checks
from bot.cluster.quorum.views import USE_CONSOLE
from bot.commands.policy import Rule
from bot.commands.replies.suggestions import add_suggestions
from bot.core.action import Finding, Report, Severity, Subject
from bot.core.i18n import Text, join_texts, literal, verbatim
from tests.support.in_process import ACTIONS, OPT_IN_RULES

PROBLEM = Text("Broken", code="test.broken")


def suggest(fix, rules=OPT_IN_RULES):
    finding = Finding(Severity.BAD, PROBLEM, fix, subject=Subject(("pve03",)))
    report = add_suggestions(Report(Severity.BAD, PROBLEM, findings=(finding,)), ACTIONS, rules, "lab")
    return [line for line in (report.findings[0].command, *report.commands) if line]


@pytest.mark.parametrize(
    ("template", "lines"),
    [
        ("On {node}: journalctl -u {unit} -n 50", ["logs pve02 --unit chrony"]),
        ("See `systemctl status ceph-osd@{id}`.", ["logs pve03 --unit ceph-osd@2"]),
        ("On {node}, see journalctl -k. Then repair it", ["logs pve02 --kernel"]),
        ("journalctl -k -b -1 -e on {node}", ["logs pve02 --kernel --previous-boot"]),
        ("journalctl -u corosync -b -1", ["logs pve03 --unit corosync --previous-boot"]),
        ("journalctl -b -1, and /pve-cluster links", ["links", "logs pve03 --previous-boot"]),
        ("journalctl -k -g 'Hardware Error'", ["logs pve03 --kernel --grep 'Hardware Error'"]),
        ("On {node}: journalctl -u postfix", []),
    ],
)
def test_advice_becomes_a_button(template, lines):
    fix = Text(template).format(node="pve02", unit="chrony.service", id=2)
    assert suggest(fix) == suggest(join_texts([PROBLEM, fix], ". ")) == lines


@pytest.mark.parametrize(
    "fix",
    [
        verbatim("journalctl -k"),
        literal("journalctl -k", "journalctl -k"),
        Text("journalctl -u {unit}").format(unit="chrony --cluster other"),
    ],
)
def test_quoted_text_becomes_no_button(fix):
    assert suggest(fix) == []


def test_no_button_where_logs_is_off():
    elsewhere = Rule(actions=frozenset({"logs"}), clusters=frozenset({"other"}))
    assert suggest(Text("journalctl -k"), [elsewhere]) == []


@pytest.mark.parametrize(
    ("advice", "lines"), [(ha_checks.CHECK_RECOVERY, ["logs --unit pve-ha-crm"]), (USE_CONSOLE, [])]
)
def test_advice_that_is_not_for_the_log_of_its_node(advice, lines):
    fix = advice.format(node="pve02")
    assert suggest(fix) == suggest(join_texts([PROBLEM, fix], ". ")) == lines
