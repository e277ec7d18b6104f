"""Extend a subcommand for one guest, so that it also takes a list."""

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import Any

from bot.actions.guest.emergencies import with_emergencies
from bot.actions.guest.facts import Facts
from bot.actions.guest.lists.parts import followup_reads
from bot.actions.guest.lists.report import report
from bot.actions.guest.lists.request import ListRequest
from bot.core.action import AnySubcommand


def with_lists[T](kind: type[ListRequest]) -> AnySubcommand:
    single = with_emergencies(kind.SUBCOMMAND)
    change = single.change
    if change is None or change.failure_report is None:
        raise TypeError("only a change with a failure report can take a list of guests")

    def planned(for_one: Callable[..., T], method: Callable[[ListRequest], T]) -> Callable[..., T]:
        return _dispatch(kind, for_one, lambda args, facts: method(_build(kind, args, facts)))

    return replace(
        single,
        followup_reads=_dispatch(kind, single.followup_reads, partial(followup_reads, kind.split)),
        report=_dispatch(kind, single.report, partial(report, kind)),
        change=replace(
            change,
            summary=planned(change.summary, kind.summary),
            check=planned(change.check, kind.check),
            plan=planned(change.plan, kind.plan),
            preconditions=planned(change.preconditions, kind.preconditions),
            claims=_dispatch(kind, change.claims, lambda args, facts, steps: _build(kind, args, facts).claim(steps)),
            undo=planned(change.undo, kind.undo),
            votes=planned(change.votes, kind.votes),
            receivers=planned(change.receivers, kind.receivers),
            failure_report=_dispatch(kind, change.failure_report, partial(report, kind)),
        ),
    )


def _build(kind: type[ListRequest], args: Any, facts: Facts) -> ListRequest:
    if (kind, args) not in facts.list_requests:
        facts.list_requests[kind, args] = kind(args, facts)
    request: ListRequest = facts.list_requests[kind, args]
    return request


def _dispatch[T](kind: type[ListRequest], for_one: Callable[..., T], for_list: Callable[..., T]) -> Callable[..., T]:
    def call(args: Any, *others: Any) -> T:
        return for_list(args, *others) if kind.is_list(args) else for_one(args, *others)

    return call
