"""Check that only its own package imports a `_module`, and only its own module uses a `_name`: `make static`."""

from __future__ import annotations

import ast
import sys
from collections.abc import Iterator
from pathlib import Path

_ROOT = Path(__file__).resolve().parents[1]


def _is_private(name: str) -> bool:
    return name.startswith("_") and not name.startswith("__")


def _used_paths(tree: ast.Module, package: tuple[str, ...]) -> Iterator[tuple[int, tuple[str, ...]]]:
    """Yield the line and the dotted path of each import, and of each attribute of an imported name."""
    imported: dict[str, tuple[str, ...]] = {}
    attributes = []
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            for alias in node.names:
                path = tuple(alias.name.split("."))
                imported[alias.asname or alias.name] = path
                yield node.lineno, path
        elif isinstance(node, ast.ImportFrom):
            parent = package[: len(package) - node.level + 1] if node.level else ()
            source = (*parent, *node.module.split(".")) if node.module else parent
            for alias in node.names:
                path = (*source, alias.name)
                imported[alias.asname or alias.name] = path
                yield node.lineno, path
        elif isinstance(node, ast.Attribute) and _is_private(node.attr):
            attributes.append(node)
    for attribute in attributes:
        if owner := imported.get(ast.unparse(attribute.value)):
            yield attribute.lineno, (*owner, attribute.attr)


def _is_module(root: Path, path: tuple[str, ...]) -> bool:
    location = root.joinpath(*path)
    return location.with_suffix(".py").exists() or (location / "__init__.py").exists()


def _violations(root: Path, file: Path) -> Iterator[str]:
    package = file.parent.parts
    tree = ast.parse((root / file).read_text(encoding="utf-8"))
    for line, path in _used_paths(tree, package):
        for depth, name in enumerate(path):
            owner = path[:depth]
            if not (_is_private(name) and _is_module(root, owner)):
                continue
            is_own_module = _is_module(root, (*owner, name)) and package[:depth] == owner
            if not is_own_module:
                yield f"{file}:{line}: {name} is private to {'.'.join(owner)}"


def _find_violations(root: Path) -> list[str]:
    violations: set[str] = set()
    for path in (root / "bot").rglob("*.py"):
        file = path.relative_to(root)
        if not file.is_relative_to("bot/_compat"):  # it rebuilds released functions from today's internals
            violations.update(_violations(root, file))
    return sorted(violations)


if __name__ == "__main__":
    if _messages := _find_violations(_ROOT):
        sys.exit("\n".join([*_messages, "Give each a plain name, or move the code that uses it."]))
