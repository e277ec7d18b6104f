"""Describe the Python API, and check a description by import and getattr, so that aliases count.

A description has one line per module, followed by an indented line per function, class, method or property.
In a parameter list, `name=` has a default value.
"""

import ast
import inspect
import pkgutil
from collections.abc import Iterator
from enum import Enum
from functools import cached_property, reduce
from importlib import import_module
from inspect import Parameter
from pathlib import Path

import bot

VARIADIC = {Parameter.VAR_POSITIONAL: "*", Parameter.VAR_KEYWORD: "**"}
POSITIONAL = (Parameter.POSITIONAL_ONLY, Parameter.POSITIONAL_OR_KEYWORD)


def describe() -> Iterator[str]:
    for info in pkgutil.walk_packages(bot.__path__, "bot."):
        if "._" in info.name:
            continue
        yield info.name
        module = import_module(info.name)
        for name, value in sorted(vars(module).items()):
            if name.startswith("_") or not (inspect.isclass(value) or inspect.isroutine(value)):
                continue
            if getattr(value, "__module__", None) == info.name:
                yield f" {name}{_signature(value)}"
                if inspect.isclass(value):
                    yield from (f" {name}.{member}" for member in _members(value))
            elif name in vars(module).get("__all__", ()):
                yield f" {name}"


def describe_constants() -> Iterator[str]:
    """Yield a `module: NAME NAME ...` line with the public names that each module assigns."""
    package = Path(bot.__file__).parent
    for path in sorted(package.rglob("*.py")):
        module = ".".join(path.relative_to(package.parent).with_suffix("").parts).removesuffix(".__init__")
        body = ast.parse(path.read_text(encoding="utf-8")).body
        targets = [target for node in body if isinstance(node, ast.Assign) for target in node.targets]
        targets += [node.target for node in body if isinstance(node, ast.AnnAssign) and node.value]
        nodes = [node for target in targets for node in ast.walk(target) if isinstance(node, ast.Name)]
        names = {node.id for node in nodes if isinstance(node.ctx, ast.Store) and not node.id.startswith("_")}
        if names and "._" not in module:
            yield " ".join([f"{module}:", *sorted(names)])


def find_breaks(lines: list[str]) -> Iterator[str]:
    """Yield each difference that would break a caller of the described API."""
    module, module_name = None, ""
    for line in lines:
        if not line.startswith(" "):
            module, module_name = None, line
            try:
                module = import_module(line)
            except ImportError as error:
                yield f"{line}: {error}"
        elif module is not None:
            yield from (f"{module_name}.{problem}" for problem in _entry_breaks(module, line.strip()))


def find_missing_constants(lines: list[str]) -> Iterator[str]:
    """Yield each name of the `module: NAME NAME ...` lines that does not resolve."""
    for line in lines:
        module_name, _, names = line.partition(": ")
        module = import_module(module_name)
        yield from (f"{module_name}.{name}" for name in names.split() if not hasattr(module, name))


def _entry_breaks(module: object, entry: str) -> Iterator[str]:
    name, has_signature, parameters = entry.removesuffix(")").partition("(")
    try:
        value = reduce(getattr, name.split("."), module)
    except AttributeError:
        yield f"{name}: missing"
        return
    if has_signature and not callable(value):
        yield f"{name}: not callable"
    elif has_signature:
        yield from (f"{name}: {problem}" for problem in parameter_breaks(parameters, value))


def parameter_breaks(released: str, function) -> Iterator[str]:
    parameters = inspect.signature(function).parameters.values()
    named = {p.name: p for p in parameters if p.kind not in VARIADIC}
    variadic = {VARIADIC[p.kind] for p in parameters if p.kind in VARIADIC}
    positions = {p.name: index for index, p in enumerate(parameters) if p.kind in POSITIONAL}
    words = released.replace(",", " ").split()
    # A renamed parameter must be accepted under its old name. test_old_members.py calls each that way.
    accepted = getattr(function.__init__ if inspect.isclass(function) else function, "old_keywords", {})
    words = [word.replace(name, accepted.get(name, name)) for word in words for name in [word.strip("*=")]]
    keyword_only = False
    for index, word in enumerate(words):
        name = word.strip("*=")
        if word.startswith("*"):
            keyword_only = True
            if name and word.removesuffix(name) not in variadic:
                yield f"parameter {word} is missing"
        elif name not in named:
            yield f"parameter {name} is missing"
        elif not keyword_only and positions.get(name) != index:
            yield f"parameter {name} has moved"
    for name, parameter in named.items():
        if parameter.default is Parameter.empty and name not in words:
            yield f"parameter {name} is now required"


def _members(cls: type) -> Iterator[str]:
    names = {name for base in cls.__mro__ if base.__module__.startswith("bot.") for name in vars(base)}
    for name in sorted(names):
        if name.startswith("_") and name != "__call__":
            continue
        member = inspect.getattr_static(cls, name)
        if type(member).__module__.startswith("bot._compat"):  # listed with the release that had this name
            continue
        if isinstance(member, property | cached_property):
            yield name
        elif name not in getattr(cls, "__dataclass_fields__", ()) and inspect.isroutine(member):
            yield name + _signature(getattr(cls, name))


def _signature(value) -> str:
    """Return the parameter list, or "" for a constructor that Python or a library supplies."""
    if inspect.isclass(value) and not _has_own_constructor(value):
        return ""
    words: list[str] = []
    for p in inspect.signature(value).parameters.values():
        if p.name.startswith("_") and p.default is not Parameter.empty and inspect.isclass(value):
            words += [] if "*" in words else ["*"]  # a private field: later positions are not public
            continue
        if p.kind is Parameter.KEYWORD_ONLY and not any(word.startswith("*") for word in words):
            words.append("*")
        words.append(VARIADIC.get(p.kind, "") + p.name + ("" if p.default is Parameter.empty else "="))
    if words[-1:] == ["*"]:
        words.pop()
    return f"({', '.join(words)})"


def _has_own_constructor(cls: type) -> bool:
    if issubclass(cls, Enum) or getattr(cls, "_is_protocol", False):
        return False
    markers = {"__init__", "__new__", "__struct_fields__", "__pydantic_fields__"}
    return any(markers & vars(base).keys() for base in cls.__mro__ if base.__module__.startswith("bot."))
