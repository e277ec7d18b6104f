"""Sample users, plans and requests."""

from bot.approvals.request import Request, State, StepRun
from bot.approvals.requirements import ANYONE, ApprovalRequirements, ApproverQuota
from bot.core.action import Finding, Risk, Severity, Step, Votes
from bot.core.i18n import Text, verbatim
from bot.core.identity import Account, MembershipStatus, User
from bot.core.names import NodeName
from bot.core.plan import Host, Plan, hash_plan

PVE01, PVE02 = NodeName("pve01"), NodeName("pve02")
NOON_US = 1_800_014_400_000_000  # a Friday, 12:00 UTC
MINUTE_US = 60_000_000


def make_user(
    name: str,
    *groups: str,
    person: str = "",
    standing: MembershipStatus = MembershipStatus.MEMBER,
    team: str = "T1",
    user: str = "",
) -> User:
    account = Account(team, user or f"U{name.upper()}")
    return User(account, person or name, name, standing, "en", frozenset(groups))


ALICE, BOB, CAROL = make_user("alice", "ops"), make_user("bob", "ops"), make_user("carol", "net")


def make_plan(*, confirm: str = "", statement: Text | None = None, steps: int = 1) -> Plan:
    return Plan(
        cluster="pve-prod",
        line="expected set 1",
        action="expected",
        subcommand="set",
        risk=Risk.DESTRUCTIVE,
        summary=Text(en="Expect {n}", fr="Attendre {n}").format(n=1),
        steps=tuple(Step(PVE01, verbatim(f"step {n}"), ("pvecm", "expected", "1"), "true\n") for n in range(steps)),
        undo=Text(en="Expect {n} {{again}}", fr="Attendre {n} {{encore}}").format(n=5),
        preconditions={"cluster": "pve-prod", "config_version": 7, "present": ["pve01"]},
        hosts={PVE01: Host("root@192.0.2.1:22", "SHA256:one")},
        findings=(Finding(Severity.WARNING, verbatim("four are away"), fix=verbatim("switch them on")),),
        before=Votes(1, 5, 3, quorate=False, survives=0),
        after=Votes(1, 1, 1, quorate=True, survives=0),
        confirm=confirm,
        statement=statement,
    )


def make_request(
    *,
    state: State = State.PENDING,
    requirements: ApprovalRequirements | None = None,
    made: Plan | None = None,
    **fields: object,
) -> Request:
    """Build a request that Alice made at noon, with one hour to approve it."""
    made = made or make_plan()
    values: dict[str, object] = {
        "id": "abc-1",
        "version": 1,
        "cluster": made.cluster,
        "requester": ALICE.account,
        "person": ALICE.person,
        "name": ALICE.name,
        "channel": "C1",
        "plan_text": made.text,
        "plan_hash": hash_plan(made.text),
        "created_us": NOON_US,
        "approve_by_us": NOON_US + 60 * MINUTE_US,
        "steps": tuple(StepRun(number) for number in range(len(made.steps))),
        **fields,
    }
    return Request(state=state, requirements=requirements or ApprovalRequirements((ApproverQuota(ANYONE),)), **values)  # type: ignore[arg-type]  # keyword arguments
