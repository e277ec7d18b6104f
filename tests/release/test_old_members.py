"""Released names of fields, protocol methods and parameters still work, and warn."""

import inspect
from dataclasses import dataclass, fields, is_dataclass, replace
from importlib import import_module
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from bot._compat.member_table import MEMBERS, PARAMETERS, PROTOCOL_USERS
from bot.core.action import Finding, Severity, blocker, change_from_module
from bot.core.i18n import Text
from tests.support.builders import make_request

TEXT = Text("pve01 is offline", code="test.offline")
pytestmark = pytest.mark.filterwarnings("ignore::DeprecationWarning")


def resolve(key):
    module, _, path = key.partition(":")
    value = import_module(module)
    for name in path.split("."):
        value = getattr(value, name)
    return value


def without_validation(cls):
    @dataclass(frozen=cls.__dataclass_params__.frozen)
    class Plain(cls):
        def __post_init__(self):
            pass

    return Plain


@pytest.mark.parametrize("key", MEMBERS)
def test_old_member_is_read_passed_and_replaced(key):
    cls = resolve(key)
    declared = {field.name for field in fields(cls) if field.init} if is_dataclass(cls) else set()
    for old, new in MEMBERS[key].items():
        if new not in declared:
            with pytest.deprecated_call():
                assert getattr(cls, old) == getattr(cls, new)
            continue
        for built in {cls, without_validation(cls)} - ({cls} if hasattr(cls, "__post_init__") else set()):
            with pytest.deprecated_call():
                value = built(**dict.fromkeys(declared - {new}, TEXT), **{old: "first"})
            assert getattr(value, new) == getattr(value, old) == "first"
            assert getattr(replace(value, **{old: "second"}), new) == "second"


@pytest.mark.parametrize("key", PARAMETERS)
def test_old_parameter_names_a_current_one(key):
    function = resolve(key)
    assert function.old_keywords == PARAMETERS[key]
    assert set(PARAMETERS[key].values()) <= inspect.signature(function).parameters.keys()


def test_old_keyword_reaches_a_function():
    with pytest.deprecated_call():
        assert blocker(TEXT, ask="status").command == "status"


def test_subclass_with_its_own_constructor_keeps_its_parameter_names():
    class Offline(Finding):
        def __init__(self, ask):
            super().__init__(Severity.BAD, TEXT, ask=ask)

    assert Offline(ask="status").command == "status"


def test_renamed_stored_field_is_replaced_by_its_old_name():
    assert replace(make_request(), by_glass=True).is_break_glass


def test_change_module_may_use_the_old_function_names():
    module = SimpleNamespace(words=Mock(), plan=Mock(), rests_on=Mock(), undo=Mock(), votes=Mock())
    change = change_from_module(module, Mock())
    assert (change.summary, change.preconditions) == (module.words, module.rests_on)


@pytest.mark.parametrize("key", [key for key in PROTOCOL_USERS if inspect.isclass(resolve(key))])
def test_protocol_implementation_may_use_the_old_method_names(key):
    cls = resolve(key)
    implementation = SimpleNamespace(**{old: Mock() for old in PROTOCOL_USERS[key]})
    names = [field.name for field in fields(cls) if field.init]
    with pytest.deprecated_call():
        passed = getattr(cls(**dict.fromkeys(names, implementation)), names[0])
    assert all(getattr(passed, new) is getattr(implementation, old) for old, new in PROTOCOL_USERS[key].items())
