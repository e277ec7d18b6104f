"""Messages are module constants, so a second assignment silently replaces one. Neither ruff nor mypy reports that."""

import ast
from collections import Counter
from pathlib import Path

SOURCE = Path(__file__).parents[2] / "bot"


def assigned_twice(source):
    targets = (target for node in ast.parse(source).body if isinstance(node, ast.Assign) for target in node.targets)
    names = Counter(name.id for target in targets for name in ast.walk(target) if isinstance(name, ast.Name))
    return [name for name, count in names.items() if count > 1]


def test_no_module_assigns_a_constant_twice():
    assert assigned_twice("A, B = 1, 2\nB = 3") == ["B"]
    found = {str(path): assigned_twice(path.read_text(encoding="utf-8")) for path in SOURCE.rglob("*.py")}
    assert {path: names for path, names in found.items() if names} == {}
