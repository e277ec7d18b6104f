"""Keep other guests out of what a delegate reads about their own.

A delegate's views are built from their guests alone, but the checks behind a plan or a result look at the whole
cluster: HA may move a partner, or another VM may share a disk. Such a text is withheld as a whole. The bot names every
guest by its VMID, so a number that could be one counts as one. That takes no list of the cluster's guests, and so
cannot reveal which exist.
"""

import re
from collections.abc import Collection, Iterable
from dataclasses import dataclass, replace
from typing import Protocol

from bot.approvals.request import Request, State
from bot.core.action import Cell, Finding, Report, Severity, Step, Table
from bot.core.claims import Claims
from bot.core.delegation import DELEGATION_KEY
from bot.core.i18n import Text, per_language
from bot.core.plan import Plan
from bot.core.preconditions import DescribedShell
from bot.core.run_result import RunResult

_VMID = r"([1-9]\d{2,8})"
# As Proxmox VE writes a guest into the name of a resource, a volume, a backup, an interface or a file.
_IN_A_NAME = re.compile(
    rf"\b(?:vm|ct|base|subvol|basevol|qemu|lxc|tap|veth)[-:/]?{_VMID}(?!\d)|\b{_VMID}\.conf", re.IGNORECASE
)
_NUMBER = re.compile(rf"(?<![\w.-]){_VMID}(?!\w|\.\d)")
# A guest's name follows its VMID, and may begin like a unit, as ms-sql does.
_NO_VMID = re.compile(
    r"\b\d{4}-\d\d-\d\d"
    r"|(?<!VM )(?<!CT )\b\d[\d.]* ?(?:%|(?:[KMGTP]i?B|B|bytes|ms|s|seconds|min|h|days|guests|CPUs)(?![\w-]|\.\w))"
    r"|Showing [a-z ]*\d+ of \d+"
    r"|(?:\b(?:code|process|PID|port|version|line)|--timeout) \d+"
)
# A quoted command line has its guests as they were typed, which may be by name.
_TYPED_GUESTS = re.compile(r"(?:^|`|/[\w-]+ )guest [a-z]+ ([\w.:,-]*\w)")
_PLAN_LIST_KEY = "guest_list"

WITHHELD = Text(
    "The details concern other guests, so only an operator can read them", code="delegation.details-withheld"
)
_WITHHELD_STEP = Text("A step that only an operator can read")


class _Guest(Protocol):
    @property
    def id(self) -> int: ...
    @property
    def name(self) -> str: ...


@dataclass(frozen=True)
class OwnGuests:
    """The guests that a text may name: their VMIDs, and their names in lowercase."""

    vmids: frozenset[int] = frozenset()
    names: frozenset[str] = frozenset()

    @classmethod
    def of(cls, guests: Collection[_Guest]) -> OwnGuests:
        return cls(frozenset(guest.id for guest in guests), frozenset(guest.name.lower() for guest in guests))

    @classmethod
    def of_plan(cls, plan: Plan) -> OwnGuests:
        stored = plan.preconditions.get(_PLAN_LIST_KEY, [plan.preconditions])
        guests = [guest for guest in stored if isinstance(guest, dict)] if isinstance(stored, list) else []
        vmids = frozenset(int(str(guest["vmid"])) for guest in guests if "vmid" in guest)
        return cls(vmids, frozenset(str(guest.get("guest_name", "")).lower() for guest in guests))

    def admits(self, text: Cell | None) -> bool:
        """Return whether the text names no other guest."""
        english = text.render("en") if isinstance(text, Text) else text or ""
        numbers = {int(number) for number in _NUMBER.findall(_NO_VMID.sub("", english))}
        typed = {word for words in _TYPED_GUESTS.findall(english) for word in words.lower().split(",")}
        typed_names = {word for word in typed if not word.rpartition(":")[2].isdecimal()}
        words = " ".join(word for word in english.split() if word.lower().strip(".,:;()“”") not in self.names)
        return numbers | _find_in_names(words) <= self.vmids and typed_names <= self.names

    def screen(self, text: Text) -> Text:
        return text if self.admits(text) else WITHHELD

    def mask(self, cell: Cell) -> Cell:
        """Hide the VMID in a volume that a guest has from another, as a linked clone does from its template."""

        def mask_word(word: str) -> str:
            others = set() if word.lower() in self.names else _find_in_names(word) - self.vmids
            return re.sub(r"\d+", lambda number: "…" if int(number[0]) in others else number[0], word)

        def mask_words(text: str) -> str:
            return " ".join(map(mask_word, text.split(" ")))

        if isinstance(cell, str):
            return mask_words(cell)
        is_clean = mask_words(cell.render("en")) == cell.render("en")
        return cell if is_clean else per_language(lambda language: mask_words(cell.render(language)))

    def screen_report(self, report: Report) -> Report:
        """Rebuild a report about these guests from the fields that it needs. Its values must be about them alone."""
        # A headline with a summary is a finding's. Any other names the guests that were asked for, or counts them.
        is_shown = report.summary is None or self.admits(report.headline)
        return Report(
            report.level,
            report.headline if is_shown else report.summary or WITHHELD,
            tuple((label, self.mask(value)) for label, value in report.pairs),
            self.screen_findings(report.findings),
            tuple(map(self._mask_table, report.tables)),
            next=tuple(filter(self.admits, report.next)),
            data={"guests": report.data["guests"]} if "guests" in report.data else {},
            commands=tuple(filter(self.admits, report.commands)),
            buttons=tuple(button for button in report.buttons if self.admits(button.line)),
            attachment=report.attachment,
            findings_first=report.findings_first,
            summary=report.summary if is_shown else None,
            small_pairs=report.small_pairs,
            web_target=report.web_target,
        )

    def _mask_table(self, table: Table) -> Table:
        return replace(table, rows=tuple(tuple(map(self.mask, row)) for row in table.rows))

    def screen_findings(self, findings: Iterable[Finding]) -> tuple[Finding, ...]:
        """Drop a note about other guests. Anything worse keeps its level, so that no view is greener than the facts."""
        kept: list[Finding] = []
        for finding in findings:
            if not self.admits(finding.text):
                stand_in = Finding(finding.level, WITHHELD, blocks=finding.blocks)
                if _is_risk(finding) and stand_in not in kept:
                    kept.append(stand_in)
            elif self.admits(finding.fix) and self.admits(finding.command):
                kept.append(finding)
            else:
                kept.append(replace(finding, fix=None, command=""))
        return tuple(kept)


def _find_in_names(text: str) -> set[int]:
    return {int(in_name or in_file) for in_name, in_file in _IN_A_NAME.findall(text)}


def _is_risk(finding: Finding) -> bool:
    return finding.blocks or finding.level not in {Severity.NOTE, Severity.GOOD}


def is_delegated(plan: Plan) -> bool:
    return DELEGATION_KEY in plan.preconditions


def names_other_guests(plan: Plan) -> bool:
    """Return whether a delegate cannot read all steps and risks of a plan. They must then not approve it."""
    own = OwnGuests.of_plan(plan)
    risks = [finding.text for finding in plan.findings if _is_risk(finding)]
    if not all(map(own.admits, (plan.summary, plan.statement, *risks))):
        return True
    return not all(_admits_step(step, plan, own) for step in plan.steps)


def _admits_step(step: Step, plan: Plan, own: OwnGuests) -> bool:
    """Count a bare number in a script only if the plan depends on a guest with that VMID: most are timeouts."""
    texts = [step.title, step.phase]
    if isinstance(step.guard, DescribedShell):
        texts += [text for description in step.guard.descriptions for text in vars(description).values()]
    script = " ".join((*step.argv, step.guard))
    numbers = {int(number) for number in _NUMBER.findall(script)}
    named = _find_in_names(script) | (numbers & _list_involved(plan))
    return named <= own.vmids and all(map(own.admits, texts))


def _list_involved(plan: Plan) -> set[int]:
    keys = set(plan.claims.guests) if plan.claims else set()
    for step in plan.claims.steps if plan.claims else ():
        keys |= step.related
    return {*plan.guests, *map(_vmid_of, keys)}


def _vmid_of(guest_key: str) -> int:
    return int(guest_key.partition("@")[0])


def screen_plan(plan: Plan) -> Plan:
    """Return the plan as a delegate may read it. It is only for display."""
    own = OwnGuests.of_plan(plan)
    steps = tuple(step if _admits_step(step, plan, own) else _withhold_step(step) for step in plan.steps)
    return replace(
        plan,
        summary=own.screen(plan.summary),
        steps=steps,
        undo=own.screen(plan.undo),
        findings=own.screen_findings(plan.findings),
        statement=plan.statement and own.screen(plan.statement),
        claims=plan.claims and _screen_claims(plan.claims, own),
        profiles=tuple(profile for profile in plan.profiles if profile.vmid in own.vmids),
    )


def _withhold_step(step: Step) -> Step:
    return replace(step, title=_WITHHELD_STEP, argv=("…",), guard="", phase=None, key_commands=(), key_files=())


def _screen_claims(claims: Claims, own: OwnGuests) -> Claims:
    guests = frozenset(key for key in claims.guests if _vmid_of(key) in own.vmids)
    return replace(claims, guests=guests, resources=frozenset(filter(own.admits, claims.resources)))


def screen_request(request: Request) -> Request:
    """Return the request as a delegate may read it, without the output of its steps. It is only for display."""
    own = OwnGuests.of_plan(request.plan)
    next_steps = [step for step in request.next_steps if step.command.startswith(("guest ", "guests "))]
    next_steps = [step for step in next_steps if own.admits(step.command) and own.admits(step.advice)]
    is_explained_by_person = request.state is State.DENIED
    return replace(
        request,
        plan_text=screen_plan(request.plan).text,
        why=request.why if is_explained_by_person else request.why and own.screen(request.why),
        steps=tuple(replace(step, output="") for step in request.steps),
        result=request.result and _screen_result(request.result, own),
        next_steps=tuple(next_steps),
    )


def screen_outcome(report: Report, plan: Plan) -> Report:
    """Return a report on a run as a delegate may read it. Its values and its headline can be about any guest."""
    own = OwnGuests.of_plan(plan)
    return own.screen_report(replace(report, headline=own.screen(report.headline), pairs=(), tables=(), summary=None))


def _screen_result(result: RunResult, own: OwnGuests) -> RunResult:
    findings = own.screen_findings([result.finding] if result.finding else [])
    return replace(result, finding=next(iter(findings), None), cause=result.cause and own.screen(result.cause))
