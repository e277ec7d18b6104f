"""Keep the Python names of earlier releases working, with a DeprecationWarning.

`table.py` lists the names. An import hook applies them, so that no other module has to know about them.
"""

from __future__ import annotations

import sys
import warnings
from collections.abc import Sequence
from functools import partial
from importlib import import_module
from importlib.machinery import ModuleSpec, PathFinder
from importlib.util import find_spec
from types import CodeType, ModuleType
from typing import Any

from bot._compat.table import RENAMED


def install() -> None:
    """Register the import hook."""
    sys.meta_path.insert(0, _Finder())


def _warn(old: str, new: str) -> None:
    """Warn at the line of the caller that used the old name."""
    frame, level = sys._getframe(), 1
    while frame.f_back and frame.f_globals.get("__name__", "").startswith((__name__, "importlib")):
        level += "_bootstrap" not in frame.f_code.co_filename  # `warnings` does not count these frames
        frame = frame.f_back
    warnings.warn(f"{old} is deprecated; use {new}".replace(":", "."), DeprecationWarning, stacklevel=level)


def _old_attribute(module: str, name: str) -> object:
    """Look up a name that is not in the module's namespace."""
    if target := RENAMED.get(f"{module}:{name}"):
        _warn(f"{module}:{name}", target)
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


class _OldMethod:
    """A descriptor that stands for a renamed method or property."""

    def __init__(self, owner: type, old: str, new: str) -> None:
        self._names = (f"{owner.__name__}.{old}", f"{owner.__name__}.{new}")
        self._member = next(vars(base)[new] for base in owner.__mro__ if new in vars(base))

    def __get__(self, instance: object, owner: type | None = None) -> object:
        _warn(*self._names)
        return self._member.__get__(instance, owner)


def _add_old_methods(owner: Any, renamed: dict[str, str]) -> None:
    def honor_overrides(subclass: Any, /, **options: object) -> None:
        # The bot calls the new name, which must reach a subclass that overrides the old one.
        super(owner, subclass).__init_subclass__(**options)
        for old, new in renamed.items():
            if old in vars(subclass) and new not in vars(subclass):
                _warn(f"{owner.__name__}.{old}", f"{owner.__name__}.{new}")
                setattr(subclass, new, vars(subclass)[old])

    for old, new in renamed.items():
        setattr(owner, old, _OldMethod(owner, old, new))
    owner.__init_subclass__ = classmethod(honor_overrides)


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
        _warn(module.__name__, RENAMED[module.__name__])
        import_module(RENAMED[module.__name__])
        vars(module)["__getattr__"] = partial(_old_attribute, module.__name__)

    def get_code(self, name: str) -> CodeType:
        """Return the successor's code, for `python -m`."""
        _warn(name, RENAMED[name])
        spec: Any = find_spec(RENAMED[name])
        code: CodeType = spec.loader.get_code(spec.name)
        return code


class _AliasingLoader:
    """Load an existing module with its usual loader, then add the old names."""

    def __init__(self, loader: Any, methods: dict[str, dict[str, str]]) -> None:
        self._loader, self._methods = loader, methods

    def __getattr__(self, name: str) -> Any:
        return getattr(self._loader, name)

    def exec_module(self, module: ModuleType) -> None:
        self._loader.exec_module(module)
        vars(module)["__getattr__"] = partial(_old_attribute, module.__name__)
        for class_name, renamed in self._methods.items():
            _add_old_methods(getattr(module, class_name), renamed)


class _Finder:
    """Find the modules that the table mentions, and leave all others to Python."""

    def __init__(self) -> None:
        self._old_packages = {key.rpartition(".")[0] for key in RENAMED if ":" not in key}
        self._methods: dict[str, dict[str, dict[str, str]]] = {}  # module -> class -> old name -> new name
        for key, target in RENAMED.items():
            old_module, _, old_name = key.partition(":")
            self._methods.setdefault(old_module, {})
            if "." in old_name:
                module, new_name = target.split(":")
                class_name, method = new_name.split(".")
                self._methods.setdefault(module, {}).setdefault(class_name, {})[old_name.partition(".")[2]] = method

    def find_spec(self, name: str, path: Sequence[str] | None, target: ModuleType | None = None) -> ModuleSpec | None:
        # The loaders do not inherit from importlib.abc.Loader, whose import would slow down every start.
        loader: Any
        if name in RENAMED:
            loader = _MovedModuleLoader()
            return ModuleSpec(name, loader, origin=RENAMED[name], is_package=name in self._old_packages)
        if name in self._methods and (spec := PathFinder.find_spec(name, path)):
            loader = _AliasingLoader(spec.loader, self._methods[name])
            spec.loader = loader
            return spec
        return None
