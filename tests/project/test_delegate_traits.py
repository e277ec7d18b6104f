"""A stored finding has only its code, so what opens it to delegates must be loaded before any view is rendered."""

import ast
import subprocess
import sys
from pathlib import Path

import pytest

import bot
from bot.actions import load_actions
from bot.core import delegate_findings
from bot.core.finding_traits import FindingTrait, traits_of
from bot.core.i18n import Text

ROOT = Path(bot.__file__).parent
STARTUP = "import sys, bot.app.finding_traits as traits; traits.load_finding_traits(); print(*sys.modules)"


def list_declaring_modules():
    modules = {}
    for path in ROOT.rglob("*.py"):
        source = path.read_text(encoding="utf-8")
        if "SHOWN_TO_DELEGATES" in source or "for_delegates(" in source:
            parts = path.relative_to(ROOT.parent).with_suffix("").parts
            modules[".".join(parts).removesuffix(".__init__")] = source
    return modules


@pytest.mark.integration
def test_declarations_are_loaded_at_startup():
    loaded = subprocess.run([sys.executable, "-c", STARTUP], capture_output=True, text=True, check=True).stdout.split()
    assert list_declaring_modules().keys() - set(loaded) == set()


def test_nothing_is_declared_inside_a_function():
    late = []
    for name, source in list_declaring_modules().items():
        for function in ast.walk(ast.parse(source)):
            if isinstance(function, ast.FunctionDef | ast.Lambda) and any(map(is_declaration, ast.walk(function))):
                late.append(f"{name}:{function.lineno}")
    assert late == []


def is_declaration(node):
    match node:
        case ast.Call(func=ast.Name("for_delegates")):
            return True
        case ast.keyword("traits") | ast.Call(func=ast.Name("declare_traits")):
            return "SHOWN_TO_DELEGATES" in ast.unparse(node)
    return False


def test_wordings_use_only_what_a_stored_finding_has():
    load_actions()
    for key, wording in delegate_findings._WORDINGS.items():
        is_code = " " not in key
        assert not is_code or wording.placeholders <= {"vmids", "n", "nodes"}, key


def test_every_finding_of_the_guest_commands_is_readable():
    """An undeclared warning needs an operator's approval. Only one that is about other guests may."""
    load_actions()
    about_others = {"guest.rollback-shared-disks"}
    unreadable = set()
    for name, module in sys.modules.copy().items():
        if name.startswith(("bot.actions.guest.", "bot.actions.guests.")) and name != "bot.actions.guests.dismiss":
            texts = (value for value in vars(module).values() if isinstance(value, Text) and value.code)
            unreadable.update(text.code for text in texts if not is_readable(text.code))
    assert {code for code in unreadable if code.startswith("guest.")} == about_others


def is_readable(code):
    return code in delegate_findings._WORDINGS or FindingTrait.SHOWN_TO_DELEGATES in traits_of(code)
