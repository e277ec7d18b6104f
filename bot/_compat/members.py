"""Add the released names of fields, methods and parameters to a class or function."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import wraps
from inspect import getattr_static, iscoroutinefunction
from typing import Any

from bot._compat.warning import warn


class _OldMethod:
    """A descriptor that stands for a renamed method or property."""

    def __init__(self, owner: type, old: str, new: str) -> None:
        self._names = (f"{owner.__name__}.{old}", f"{owner.__name__}.{new}")
        self._member = getattr_static(owner, new)

    def __get__(self, instance: object, owner: type | None = None) -> object:
        warn(*self._names)
        return self._member.__get__(instance, owner)


class _OldField:
    """A descriptor that stands for a renamed field or instance attribute."""

    def __init__(self, owner: type, old: str, new: str) -> None:
        self._names, self._new = (f"{owner.__name__}.{old}", f"{owner.__name__}.{new}"), new

    def __get__(self, instance: object, owner: type | None = None) -> object:
        warn(*self._names)
        return getattr(owner if instance is None else instance, self._new)

    def __set__(self, instance: object, value: object) -> None:
        warn(*self._names)
        object.__setattr__(instance, self._new, value)

    def __delete__(self, instance: object) -> None:
        object.__delattr__(instance, self._new)


def add_old_members(owner: Any, renamed: Mapping[str, str]) -> None:
    """Make the old names readable and overridable, and let the constructor accept those of fields."""
    declared = {name for base in owner.__mro__ for name in vars(base).get("__annotations__", ())}
    fields = {old: new for old, new in renamed.items() if new in declared or not hasattr(owner, new)}
    methods = {old: new for old, new in renamed.items() if old not in fields}

    def accept_old_fields(subclass: Any, /, *_args: object, **_options: object) -> object:
        # @dataclass writes a subclass's constructor after __init_subclass__ has run, so this waits for an instance.
        if not hasattr(subclass.__init__, "old_keywords"):
            subclass.__init__ = with_old_keywords(subclass.__init__, fields, only_if_declared=True)
        return object.__new__(subclass)

    def prepare_subclass(subclass: Any, /, **options: object) -> None:
        # The bot calls the new name, which must reach a subclass that overrides the old one.
        super(owner, subclass).__init_subclass__(**options)
        for old, new in methods.items():
            if old in vars(subclass) and new not in vars(subclass):
                warn(f"{owner.__name__}.{old}", f"{owner.__name__}.{new}")
                setattr(subclass, new, vars(subclass)[old])
        if fields and subclass.__new__ is object.__new__ and not subclass.__module__.startswith("bot."):
            subclass.__new__ = staticmethod(accept_old_fields)

    for old, new in renamed.items():
        setattr(owner, old, (_OldField if old in fields else _OldMethod)(owner, old, new))
    if fields:
        owner.__init__ = with_old_keywords(owner.__init__, fields)
    owner.__init_subclass__ = classmethod(prepare_subclass)


def with_old_keywords(function: Any, renamed: Mapping[str, str], *, only_if_declared: bool = False) -> Any:
    """Wrap a function so that it also accepts the old names of its parameters.

    The old name wins over the new one, because `dataclasses.replace` passes the current value under the new name.
    """
    if only_if_declared:  # a hand-written constructor may still use an old name
        renamed = {old: new for old, new in renamed.items() if new in function.__code__.co_varnames}
    old_names = frozenset(renamed)

    def translate(options: dict[str, object]) -> dict[str, object]:
        for old in old_names.intersection(options):
            warn(f"{function.__qualname__}({old}=)", f"{renamed[old]}=")
            options[renamed[old]] = options.pop(old)
        return options

    def call(*args: object, **options: object) -> object:
        return function(*args, **(options if old_names.isdisjoint(options) else translate(options)))

    async def call_async(*args: object, **options: object) -> object:
        return await function(*args, **translate(options))

    wrapper: Any = wraps(function)(call_async if iscoroutinefunction(function) else call)
    wrapper.old_keywords = {**getattr(function, "old_keywords", {}), **renamed}
    return wrapper


class _OldImplementation:
    """An implementation of a protocol with its released method names, seen under the current ones."""

    def __init__(self, wrapped: object, old_names: Mapping[str, str]) -> None:
        vars(self).update(_wrapped=wrapped, _old_names=old_names)

    def __getattr__(self, name: str) -> object:
        return getattr(self._wrapped, vars(self)["_old_names"].get(name, name))

    def __setattr__(self, name: str, value: object) -> None:
        setattr(self._wrapped, name, value)


def with_old_protocols(function: Callable[..., object], renamed: Mapping[str, str]) -> Any:
    """Wrap a function so that its arguments may implement the old names of protocol methods."""

    def adapt(value: object) -> object:
        old_names = {new: old for old, new in renamed.items() if _has_own(value, old)}
        for new, old in old_names.items():
            warn(f"{type(value).__name__}.{old}", new)
        return _OldImplementation(value, old_names) if old_names else value

    @wraps(function)
    def call(*args: object, **options: object) -> object:
        return function(*map(adapt, args), **{name: adapt(value) for name, value in options.items()})

    return call


def _has_own(value: object, name: str) -> bool:
    return not isinstance(getattr_static(value, name, None), _OldMethod | _OldField | None)
