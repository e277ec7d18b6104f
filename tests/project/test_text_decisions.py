"""No decision depends on the wording of a message.

Use a finding's code, a value, or `Text.is_from`. For text in stored data, see bot/core/legacy/sentences.py.
The scan follows a wording through the variables of one function, but not into another. Grouping equal texts is allowed.
"""

import ast
import re
from pathlib import Path

import pytest

import bot

SEARCHES = {
    *("startswith", "endswith", "find", "rfind", "index", "count", "removeprefix", "removesuffix"),
    *("search", "match", "fullmatch", "findall", "finditer"),
}
SPLITS = {"split", "rsplit", "partition", "rpartition"}
CONVERSIONS = {"lower", "upper", "casefold", "strip", "lstrip", "rstrip", "replace", "splitlines", *SPLITS}

# By reason, the functions that may look at a wording, each with the number of places in which it does.
ALLOWED = {
    "implements the matching": {
        "core/legacy/monitoring.py:upgrade_verdict": 1,
        "core/legacy/sentences.py:matches": 1,
        "core/legacy/sentences.py:occurs_in": 1,
        "core/legacy/sentences.py:without_user_id": 1,
        "core/legacy/sentences.py:starts": 1,
        "core/i18n.py:__post_init__": 1,
        "core/i18n.py:is_from": 1,
    },
    "looks for a command, a name or the marks of a list or diff, never for prose": {
        "approvals/next_steps.py:_list_closing_steps": 1,
        "commands/replies/log_advice.py:logs_for_advice": 1,
        "commands/replies/preliminary.py:preliminary": 1,
        "commands/replies/suggestions.py:extract_command": 1,
        "commands/replies/suggestions.py:list_commands": 1,
        "slack/outbound/notices.py:_direct_reports": 1,
        "slack/views/request_summary.py:requester_rows": 1,
        "slack/views/request_summary.py:render_diff": 1,
        "slack/views/button_labels.py:_lead_with_target": 1,
        "slack/views/brief.py:_evidence_lines": 2,
    },
    "avoids saying the same thing twice, whatever it is": {
        "approvals/outcomes.py:describe_outcome": 2,
        "approvals/outcomes.py:find_worst_finding": 1,
        "cli/output.py:_format_advice": 2,
        "cluster/health/headlines.py:split_lead": 1,
        "cluster/health/headlines.py:states": 2,
        "services/waits/failed_attempts.py:_record": 1,
        "slack/outbound/incidents.py:_without_repeats": 1,
        "slack/outbound/replies.py:_render_full": 1,
        "slack/outbound/replies.py:_render_finding": 2,
        "slack/views/next_step.py:without_repeats": 2,
        "slack/views/result.py:_needs_advice": 1,
        "slack/views/progress.py:_without_quoted": 3,
        "slack/views/brief.py:render_brief": 2,
        "slack/views/request_summary.py:_render_group": 1,
        "slack/views/rollout_report.py:_causes": 3,
    },
    "compares two results of the same linter, whatever they say": {
        "cluster/changes/conf_update.py:_check_lint": 1,
        "cluster/conf/offline_edit.py:apply_settings": 1,
    },
    "reads a plan that an earlier release stored without subjects": {
        "core/legacy/filing.py:_guests": 1,
        "core/legacy/plans.py:has_same_unattributed_question": 1,
        "core/legacy/plans.py:list_moved_guests": 1,
    },
    "translates, or reads an answer in the user's language": {
        "cli/init/prompts.py:confirm": 1,
        "cli/init/settings_stage.py:_parse_yes_or_no": 1,
    },
}


def is_wording(node, variables):
    match node:
        case (
            ast.Attribute(attr="en" | "fr")
            | ast.Call(func=ast.Attribute(attr="render"))
            | ast.Subscript(slice=ast.Constant("en" | "fr"))
        ):
            return True
        case ast.Name(name):
            return name in variables
        case ast.Call(func=ast.Attribute(value, method)):
            return method in CONVERSIONS and is_wording(value, variables)
        case ast.GeneratorExp(item) | ast.ListComp(item) | ast.SetComp(item) | ast.Subscript(item):
            return is_wording(item, variables)
        case ast.Compare() | ast.Call() | ast.Attribute() | ast.Dict() | ast.DictComp():
            return False
    return any(is_wording(child, variables) for child in ast.iter_child_nodes(node))


def wording_variables(function):
    variables = set()
    for node in [*ast.walk(function)] * 2:  # twice, because the walk is not in the order of execution
        match node:
            case (
                ast.Assign([target], value)
                | ast.AnnAssign(target, _, value)
                | ast.NamedExpr(target, value)
                | ast.For(target, value)
                | ast.comprehension(target, value)
            ) if value and is_wording(value, variables):
                names = (name for name in ast.walk(target) if isinstance(name, ast.Name))
                variables |= {name.id for name in names if isinstance(name.ctx, ast.Store)}
    return variables


def examined_by(node):
    match node:
        case ast.Compare(left, [operator, *_], others) if not isinstance(operator, ast.Is | ast.IsNot):
            return [left, *others]
        case ast.Call(ast.Attribute(value, method), arguments) if method in SEARCHES:
            return [value, *arguments]
        case ast.Call(ast.Attribute(value, method), [ast.Constant(str(separator)), *_]) if method in SPLITS:
            return [value] if separator.strip() else []
        case ast.Match(subject):
            return [subject]
    return []


def count_comparisons(source):
    counts = {}
    for statement in ast.parse(source).body:
        for function in statement.body if isinstance(statement, ast.ClassDef) else [statement]:
            variables = wording_variables(function)
            name = getattr(function, "name", "")
            for node in ast.walk(function):
                if any(is_wording(operand, variables) for operand in examined_by(node)):
                    counts[name] = counts.get(name, 0) + 1
    return counts


def scan_package():
    root = Path(bot.__file__).parent
    places = {}
    for path in sorted(root.rglob("*.py")):
        source = path.read_text(encoding="utf-8")
        if re.search(r'\.render\(|[."](en|fr)\b', source):
            places |= {f"{path.relative_to(root)}:{name}": count for name, count in count_comparisons(source).items()}
    return places


def test_no_new_comparison_of_wording():
    assert scan_package() == {place: count for places in ALLOWED.values() for place, count in places.items()}


@pytest.mark.parametrize(
    ("body", "count"),
    [
        ('return "slow" in text.render("en").lower()', 1),
        ("return text.en == OTHER.en", 1),
        ('return re.search("each node", text.en)', 1),
        ('start = SOAK.render("en"); return why.startswith(start)', 1),
        ('return any("off" in line for line in text.render(language).splitlines())', 1),
        ('return text.render("en").partition(" on ")[2]', 1),
        ('return stored["en"] == "Drain"', 1),
        ('return text.code == "node.offline" or text.is_from(OTHER)', 0),
        ('return {text.render("en"): text for text in texts}', 0),
        ("return len(text.render(language)) > 80", 0),
    ],
)
def test_scan_tells_comparisons_from_other_uses(body, count):
    assert count_comparisons(f"def decide(): {body}").get("decide", 0) == count
