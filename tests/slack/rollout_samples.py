"""Rollouts and their children in every state, for rendering."""

from dataclasses import replace

from bot.approvals.request import Progress, Request, State, StepRun, Verdict, Vote
from bot.cluster.operations.guests import scripts
from bot.cluster.operations.reboot import phases
from bot.cluster.operations.reboot.boot import ARM_NAME
from bot.core.action import Finding, Step
from bot.core.i18n import verbatim
from bot.core.identity import Account
from bot.core.names import NodeName
from bot.core.rollout import ChildLink, ClusterShape, Effects, GuestImpact, HostIdentity, NodeScope, Scope
from tests.support.builders import MINUTE_US, NOON_US, make_plan, make_request

START_US = NOON_US + 12 * 60 * MINUTE_US
KERNEL = "6.17.4-2-pve"
NO_IMPACT = GuestImpact()
LINE = "update --all --at 2026-01-01T02:00+01:00 --soak 5m --zone Europe/Paris --shutdown 101 --reboot"


def rollout(
    count: int = 3,
    *,
    state: State = State.ACTIVE,
    guests: GuestImpact = NO_IMPACT,
    findings: tuple[Finding, ...] = (),
    packages: int = 12,
    **fields: object,
) -> Request:
    lines = (
        "pve-manager 9.2.1 -> 9.2.2",
        *(f"libexample{n} 3.5.4-1~deb13u1 -> 3.5.4-1~deb13u2" for n in range(packages - 1)),
    )
    names = [NodeName(f"pve{number:02}") for number in range(1, count + 1)]
    scope = Scope(
        "update",
        tuple(NodeScope(name, f"b007{name[-2:]}00-of-{name}", lines, kernel=KERNEL) for name in names),
        tuple(HostIdentity(name, f"root@{name}:22", f"SHA256:key-of-{name}") for name in names),
        ClusterShape("prod", 7, tuple(range(1, count + 1)), count),
        START_US,
        START_US + 240 * MINUTE_US,
        "Europe/Paris",
        targets=tuple(names),
        guests=guests,
        scheduled=True,
    )
    plan = replace(make_plan(steps=0), action="update", subcommand="update", line=LINE, scope=scope, findings=findings)
    plan = replace(plan, summary=verbatim(f"Update {count} nodes"), preconditions={"guests": {"101": "101 (web)"}})
    votes = (
        ()
        if state is State.PENDING
        else (Vote(Verdict.APPROVE, Account("T1", "UBOB"), "bob", "Bob", "", NOON_US, "modal"),)
    )
    values = {"id": "all", "reason": "patch day", "ticket": "CHG-7", "votes": votes, "not_before_us": START_US}
    return make_request(state=state, made=plan, **{**values, **fields})


def child(
    parent: Request,
    position: int,
    state: State = State.SUCCEEDED,
    *,
    done: int = 5,
    last: Progress = Progress.TODO,
    is_skipped: bool = False,
    findings: tuple[Finding, ...] = (),
    **fields: object,
) -> Request:
    """Build a run of five steps, of a minute each, that keeps guest 101 down from the second to the last."""
    assert parent.plan.scope
    work = parent.plan.scope.nodes[position]

    def step(phase, *argv, key=()):
        return Step(work.node, phase, ("sh", "-c", "true", *argv), phase=phase, key_commands=key)

    steps = (
        ()
        if is_skipped
        else (
            step(phases.PREPARE, "record"),
            step(phases.DRAIN, scripts.SHUTDOWN_NAME, "qm", "101", "180"),
            step(phases.INSTALL, "install"),
            step(phases.REBOOT, ARM_NAME, key=("systemctl reboot",)),
            step(phases.RETURN, scripts.START_NAME, "qm", "101", "0"),
        )
    )
    effects = Effects(work, guests=parent.plan.scope.guests, skipped=is_skipped)
    link = ChildLink(parent.id, parent.plan_hash, position, effects)
    plan = replace(parent.plan, scope=None, parent=link, steps=steps, findings=findings, line=f"update {work.node}")
    plan = replace(plan, hosts={work.node: next(iter(make_plan().hosts.values()))}, summary=verbatim(plan.line))
    began_us = START_US + position * 20 * MINUTE_US
    runs = tuple(
        StepRun(
            n,
            Progress.DONE if n < done else last,
            started_us=began_us + n * MINUTE_US,
            finished_us=began_us + (n + 1) * MINUTE_US,
        )
        if n <= done
        else StepRun(n)
        for n in range(len(steps))
    )
    made = make_request(
        state=state, made=plan, id=f"node{position}", steps=runs, parent_id=parent.id, position=position, **fields
    )
    return replace(made, parent=parent, ended_us=None if made.is_open else began_us + 5 * MINUTE_US)
