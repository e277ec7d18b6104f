"""Declare a `Change` whose functions are those of one module."""

from __future__ import annotations

from collections.abc import Callable
from typing import Protocol, TypeVar

from bot.core.action import A, Change, F, Finding, Json, Report, Step, Votes
from bot.core.i18n import Text

A_contra = TypeVar("A_contra", contravariant=True)
F_contra = TypeVar("F_contra", contravariant=True)


class ChangeModule(Protocol[A_contra, F_contra]):
    """A module with the functions of a `Change`, under their usual names."""

    def summarize(self, args: A_contra, facts: F_contra, /) -> Text: ...
    def plan(self, args: A_contra, facts: F_contra, /) -> tuple[Step, ...]: ...
    def preconditions(self, args: A_contra, facts: F_contra, /) -> dict[str, Json]: ...
    def describe_undo(self, args: A_contra, facts: F_contra, /) -> Text: ...
    def predict_votes(self, args: A_contra, facts: F_contra, /) -> tuple[Votes | None, Votes | None]: ...


def change_from_module(
    by: ChangeModule[A, F],
    check: Callable[[A, F], list[Finding]],
    *,
    settle_s: int = 0,
    failure_report: Callable[[A, F, F, int], Report] | None = None,
) -> Change[A, F]:
    """Build a `Change` from a module's functions. Set other fields with `dataclasses.replace`."""
    return Change(
        summary=by.summarize,
        check=check,
        plan=by.plan,
        preconditions=by.preconditions,
        undo=by.describe_undo,
        votes=by.predict_votes,
        settle_s=settle_s,
        failure_report=failure_report,
    )
