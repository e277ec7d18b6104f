"""ARCHITECTURE.md defers to the packages' docstrings, so the modules that they name must exist."""

import ast
import re
from pathlib import Path

BOT = Path(__file__).parents[2] / "bot"
PACKAGES = sorted(BOT.rglob("__init__.py"))
# Commands and attributes that are written like a module's name.
NOT_MODULES = {"cat", "delsnapshot", "guarded", "pct", "pmxcfs.write", "pvesh", "qm", "return"}


def list_module_names():
    """Return each module's dotted name, and every shorter name that leaves out leading packages."""
    names = set()
    for path in BOT.rglob("*.py"):
        parts = path.relative_to(BOT.parent).with_suffix("").parts
        if parts[-1] == "__init__":
            parts = parts[:-1]
        names.update(".".join(parts[start:]) for start in range(len(parts)))
    return names


def test_package_docstrings_name_only_existing_modules():
    known = list_module_names() | NOT_MODULES
    unknown = {}
    for path in PACKAGES:
        docstring = ast.get_docstring(ast.parse(path.read_text(encoding="utf-8"))) or ""
        named = {name.removesuffix(".py") for name in re.findall(r"`([a-z_][a-z0-9_.]*)`", docstring)}
        if missing := named - known:
            unknown[str(path.relative_to(BOT))] = sorted(missing)
    assert not unknown, f"correct these names, or add them to NOT_MODULES: {unknown}"
