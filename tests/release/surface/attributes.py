"""Describe every public attribute of a class, whatever its kind, and check a description.

That covers class constants, enum members, fields, nested classes, special methods and what methods assign to `self`.
A description has one `module.Class: name name ...` line per class.
"""

import ast
import inspect
import pkgutil
from collections.abc import Iterator
from functools import cache
from importlib import import_module
from pathlib import Path

import bot
from tests.release.surface import Entries


def describe() -> Entries:
    for info in pkgutil.walk_packages(bot.__path__, "bot."):
        if "._" in info.name:
            continue
        for name, value in vars(import_module(info.name)).items():
            is_own_class = inspect.isclass(value) and value.__module__ == info.name
            if is_own_class and not name.startswith("_") and (names := _declared(value)):
                yield f"{info.name}.{name}", names


def find_missing(lines: list[str]) -> Iterator[str]:
    """Yield each described attribute that the class, or its successor, neither has nor gives to its instances."""
    for line in lines:
        path, _, names = line.partition(": ")
        module, _, class_name = path.rpartition(".")
        cls = getattr(import_module(module), class_name)
        present = {*dir(cls), *_declared(cls)}
        yield from (f"{path}.{name}" for name in names.split() if name not in present and not hasattr(cls, name))


def _declared(cls: type) -> set[str]:
    """Return the public names in the source of the class and of its bases in this package."""
    bases = [base for base in getattr(cls, "__mro__", ()) if base.__module__.startswith("bot.")]
    return {name for base in bases for name in _names_by_class(base.__module__).get(base.__name__, ())}


@cache
def _names_by_class(module: str) -> dict[str, set[str]]:
    return parse_classes(Path(import_module(module).__file__).read_text(encoding="utf-8"))


def parse_classes(source: str) -> dict[str, set[str]]:
    """Return the public attribute names of each class."""
    classes = [node for node in ast.parse(source).body if isinstance(node, ast.ClassDef)]
    return {cls.name: {name for node in cls.body for name in _bound(node) if _is_public(name)} for cls in classes}


def _bound(node: ast.AST) -> Iterator[str]:
    if isinstance(node, ast.ClassDef):
        yield node.name
    elif isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
        yield node.name
        stores = [one for one in ast.walk(node) if isinstance(one, ast.Attribute) and isinstance(one.ctx, ast.Store)]
        yield from (one.attr for one in stores if isinstance(one.value, ast.Name) and one.value.id == "self")
    elif isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store):
        yield node.id
    elif not isinstance(node, ast.comprehension):
        for child in ast.iter_child_nodes(node):
            yield from _bound(child)


def _is_public(name: str) -> bool:
    """Special methods are public, except those that only build the class or an instance."""
    is_special = name.startswith("__") and name.endswith("__")
    return name not in {"__init__", "__new__", "__post_init__", "__slots__"} if is_special else name[0] != "_"
