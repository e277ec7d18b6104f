"""Keep the Python names of earlier releases working, with a DeprecationWarning.

`table.py` and `member_table.py` list the names. An import hook applies them, so that no other module knows about them.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from importlib import import_module
from importlib.machinery import ModuleSpec, PathFinder
from importlib.util import find_spec
from types import CodeType, ModuleType
from typing import Any

from bot._compat.member_table import MEMBERS, PARAMETERS, PROTOCOL_USERS
from bot._compat.members import add_old_members, with_old_keywords, with_old_protocols
from bot._compat.table import RENAMED
from bot._compat.warning import warn


def install() -> None:
    """Register the import hook."""
    sys.meta_path.insert(0, _Finder())


def _old_attribute(module: str, name: str) -> object:
    """Look up a name that is not in the module's namespace."""
    if target := RENAMED.get(f"{module}:{name}"):
        warn(f"{module}:{name}", target)
        new_module, new_name = target.split(":")
        return getattr(import_module(new_module), new_name)
    if name == "__all__":  # for `import *`
        current = vars(import_module(RENAMED.get(module, module)))
        renamed = [key.partition(":")[2] for key in RENAMED if key.startswith(f"{module}:")]
        return [each for each in (*current, *renamed) if each.isidentifier() and not each.startswith("_")]
    if f"{module}.{name}" in RENAMED:
        return import_module(f"{module}.{name}")
    if module in RENAMED and (name == "__file__" or not name.startswith("__")):
        return getattr(import_module(RENAMED[module]), name)
    raise AttributeError(f"module {module!r} has no attribute {name!r}")


def _add_old_attributes(module: ModuleType) -> None:
    """Make the module answer to its old names, after its own `__getattr__` if it has one."""
    deferred_attribute = vars(module).get("__getattr__")

    def look_up(name: str) -> object:
        if deferred_attribute:
            with suppress(AttributeError):
                return deferred_attribute(name)
        return _old_attribute(module.__name__, name)

    vars(module)["__getattr__"] = look_up


class _OldConstant:
    """A descriptor that stands for a constant or property that its class no longer has."""

    def __init__(self, module: str, path: str) -> None:
        self._module, self._path = module, path

    def __get__(self, instance: object, owner: type | None = None) -> object:
        value = _old_attribute(self._module, self._path)
        return value.__get__(instance, owner) if isinstance(value, property) else value


class _MovedModule(ModuleType):
    def __setattr__(self, name: str, value: object) -> None:
        # Importing a submodule must not hide the released function of the same name.
        if not (isinstance(value, ModuleType) and f"{self.__name__}:{name}" in RENAMED):
            super().__setattr__(name, value)


class _MovedModuleLoader:
    """Load a module that no longer exists, as a view of its successor."""

    def create_module(self, spec: ModuleSpec) -> ModuleType:
        return _MovedModule(spec.name)

    def exec_module(self, module: ModuleType) -> None:
        warn(module.__name__, RENAMED[module.__name__])
        import_module(RENAMED[module.__name__])
        vars(module)["__getattr__"] = partial(_old_attribute, module.__name__)

    def get_code(self, name: str) -> CodeType:
        """Return the successor's code, for `python -m`."""
        warn(name, RENAMED[name])
        spec: Any = find_spec(RENAMED[name])
        code: CodeType = spec.loader.get_code(spec.name)
        return code


class _AliasingLoader:
    """Load an existing module with its usual loader, then add the old names."""

    def __init__(self, loader: Any, methods: dict[str, dict[str, str]], constants: Sequence[str]) -> None:
        self._loader, self._methods, self._constants = loader, methods, constants

    def __getattr__(self, name: str) -> Any:
        return getattr(self._loader, name)

    def exec_module(self, module: ModuleType) -> None:
        self._loader.exec_module(module)
        _add_old_attributes(module)
        for table, wrap in ((PARAMETERS, with_old_keywords), (PROTOCOL_USERS, with_old_protocols)):
            for key, renamed in table.items():
                if key.startswith(f"{module.__name__}:"):
                    _wrap_callable(module, key.partition(":")[2], wrap, renamed)
        for class_name, renamed in self._methods.items():
            add_old_members(getattr(module, class_name), renamed)
        for path in self._constants:
            class_name, name = path.split(".")
            setattr(getattr(module, class_name), name, _OldConstant(module.__name__, path))


def _wrap_callable(module: ModuleType, path: str, wrap: Callable[..., Any], renamed: dict[str, str]) -> None:
    """Wrap the function, method or constructor at `path`."""
    name, _, method = path.partition(".")
    owner = getattr(module, name)
    if not isinstance(owner, type):
        setattr(module, name, wrap(owner, renamed))
    elif isinstance(member := vars(owner)[method or "__init__"], classmethod):
        setattr(owner, method, classmethod(wrap(member.__func__, renamed)))
    else:
        setattr(owner, method or "__init__", wrap(member, renamed))


class _Finder:
    """Find the modules that the table mentions, and leave all others to Python."""

    def __init__(self) -> None:
        self._old_packages = {key.rpartition(".")[0] for key in RENAMED if ":" not in key}
        self._methods: dict[str, dict[str, dict[str, str]]] = {}  # module -> class -> old name -> new name
        self._constants: dict[str, list[str]] = {}  # module -> Class.NAME
        for key, target in RENAMED.items():
            old_module, _, old_name = key.partition(":")
            self._methods.setdefault(old_module, {})
            if "." in old_name and "." not in target.partition(":")[2]:
                self._constants.setdefault(old_module, []).append(old_name)
            elif "." in old_name:
                module, new_name = target.split(":")
                class_name, method = new_name.split(".")
                self._methods.setdefault(module, {}).setdefault(class_name, {})[old_name.partition(".")[2]] = method
        for key in (*PARAMETERS, *PROTOCOL_USERS):
            self._methods.setdefault(key.partition(":")[0], {})
        for key, renamed in MEMBERS.items():
            module, class_name = key.split(":")
            self._methods.setdefault(module, {}).setdefault(class_name, {}).update(renamed)

    def find_spec(self, name: str, path: Sequence[str] | None, target: ModuleType | None = None) -> ModuleSpec | None:
        # The loaders do not inherit from importlib.abc.Loader, whose import would slow down every start.
        loader: Any
        if name in RENAMED:
            loader = _MovedModuleLoader()
            return ModuleSpec(name, loader, origin=RENAMED[name], is_package=name in self._old_packages)
        if name in self._methods and (spec := PathFinder.find_spec(name, path)):
            loader = _AliasingLoader(spec.loader, self._methods[name], self._constants.get(name, ()))
            spec.loader = loader
            return spec
        return None
