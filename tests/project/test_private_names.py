"""The static check of underscores."""

import pytest

from scripts.private_names import _find_violations

FILES = (
    "bot/__init__.py",
    "bot/core/__init__.py",
    "bot/core/_hidden.py",
    "bot/core/shared.py",
    "bot/core/_inner/__init__.py",
    "bot/core/_inner/part.py",
)


def check(root, file, source):
    for name in (*FILES, file):
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).touch()
    (root / file).write_text(source)
    return _find_violations(root)


@pytest.mark.parametrize(
    ("source", "violation"),
    [
        ("from bot.core import _hidden", "_hidden is private to bot.core"),
        ("from bot.core._hidden import name", "_hidden is private to bot.core"),
        ("from ..core._hidden import name", "_hidden is private to bot.core"),
        ("import bot.core._hidden", "_hidden is private to bot.core"),
        ("from bot.core._inner.part import name", "_inner is private to bot.core"),
        ("def later(): from bot.core import _hidden", "_hidden is private to bot.core"),
        ("from bot.core.shared import _name", "_name is private to bot.core.shared"),
        ("from bot.core import shared as other; other._name", "_name is private to bot.core.shared"),
        ("import bot.core.shared; bot.core.shared._name", "_name is private to bot.core.shared"),
    ],
)
def test_use_from_another_package_is_reported(tmp_path, source, violation):
    assert check(tmp_path, "bot/core_user/user.py", source) == [f"bot/core_user/user.py:1: {violation}"]


def test_a_sibling_may_not_use_a_private_name(tmp_path):
    violations = check(tmp_path, "bot/core/user.py", "from bot.core._hidden import _name")
    assert violations == ["bot/core/user.py:1: _name is private to bot.core._hidden"]


@pytest.mark.parametrize(
    ("file", "source"),
    [
        ("bot/core/user.py", "from bot.core import _hidden; _hidden.name"),
        ("bot/core/__init__.py", "from . import _hidden"),
        ("bot/core/below/user.py", "from bot.core._inner.part import name"),
        ("bot/app/user.py", "from bot.core import shared; shared.__name__"),
        ("bot/app/user.py", "import os; os._exit"),
        ("bot/_compat/old.py", "from bot.core.shared import _name"),
    ],
)
def test_allowed_use_is_not_reported(tmp_path, file, source):
    assert check(tmp_path, file, source) == []
