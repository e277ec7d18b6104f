"""What an answer to an unknown outcome needs. It releases a request's claims, so its step must no longer be running."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, replace

from bot.approvals.repository import OVERRULED_BY_KEY, RequestUpdate, request_event
from bot.approvals.request import Progress, Request, StepRun, Verdict, Vote
from bot.approvals.requirements import ANYONE, MEMBER, REQUESTER, ApproverQuota
from bot.core.action import Step
from bot.core.bmc import BmcCommand, Power
from bot.core.events import EventType
from bot.core.i18n import Text, UserError

SECOND_PERSON = (ApproverQuota(ANYONE),)


@dataclass(frozen=True)
class StepCheck:
    """What the bot has just found out about a step with an unknown outcome.

    Attributes:
        evidence: Without a `question` or `is_refused`, the proof that the step is over.
        question: What approvers have to answer in place of a proof.
        is_refused: Whether no statement can outweigh the evidence, which then ends with the way forward.
        is_active: Whether the node itself reports that the step runs or can still start.
        power_cut: The approved request that waits to cut the power of the step's node. "Cannot tell" frees only that.
    """

    evidence: Text
    question: Text | None = None
    is_refused: bool = False
    is_active: bool = False
    power_cut: Request | None = None

    @property
    def power_cut_id(self) -> str:
        return self.power_cut.id if self.power_cut else ""

    def require_answerable(self, verdict: Verdict) -> None:
        """Raise `UserError` if the evidence rules out this answer, whoever gives it.

        Whoever says that the step ran, or did not, has checked the node. That counts while the bot cannot.
        """
        if self.is_active or (self.is_refused and verdict is Verdict.CANNOT_TELL):
            raise UserError(self.evidence)

    def is_answered_by(self, vote: Vote) -> bool:
        """Return whether a "cannot tell" answers the present question. The evidence may have changed since it was cast."""
        return vote.typed == self.power_cut_id and (self.question is None or bool(vote.statement))


@dataclass(frozen=True)
class AnswerForm:
    """What one user has to enter to answer "cannot tell"."""

    request: Request
    check: StepCheck
    is_approver: bool
    offers_break_glass: bool

    @property
    def has_inputs(self) -> bool:
        return self.check.question is not None or self.offers_break_glass


def switches_power_off(step: Step) -> bool:
    return step.on_bmc and not step.wait and BmcCommand.of(step).power is Power.OFF


def find_doubtful_steps(request: Request) -> list[StepRun]:
    """Return the commands that may be running on a node.

    Unless the runner itself gave up on a step, later ones may have started: the database may have been restored.
    """
    lost = [run for run in request.steps if run.progress is Progress.UNKNOWN]
    doubtful = lost or [run for run in request.steps if run.progress in {Progress.STARTED, Progress.TODO}]
    return [
        run for run in doubtful if not (request.plan.steps[run.number].wait or request.plan.steps[run.number].on_bmc)
    ]


def find_followable_step(request: Request) -> StepRun | None:
    """Return the step that the bot follows again once its node shows its status."""
    return next((run for run in find_doubtful_steps(request) if run.progress is Progress.UNKNOWN), None)


def admit_power_cut(request: Request, power_cut: Request, answer: RequestUpdate) -> RequestUpdate:
    """Turn the answer that would resolve a request into one that lets only the power cut pass it.

    The request keeps its claims, since the cut may never happen. `is_shared` only takes it out of the index that
    allows one holder of the cluster lock, so that the cut can be claimed. The queue keeps everything else waiting.
    """
    why = answer.moved.why if answer.moved else None
    fields = {"why": why, "stop_by": request.stop_by or f"{power_cut.name} ({power_cut.id})", "is_shared": True}
    detail = {OVERRULED_BY_KEY: power_cut.id, "reason": f"{power_cut.plan.line} ({power_cut.id})"}
    event = request_event(request, EventType.RUN_STOPPING, answer.actor, "stopping", **detail)
    return replace(answer, moved=None, fields=fields, events=(event,))


def with_approvers(request: Request, quotas: Sequence[ApproverQuota]) -> Request:
    """Require these approvers as well as the request's own. One person can count for both, but never the requester."""
    counts: Counter[str] = Counter()
    total = 1
    for required in (request.requirements.slots, quotas):
        total = max(total, sum(quota.count for quota in required))
        for quota in required:
            if quota.group not in {ANYONE, MEMBER, REQUESTER}:
                counts[quota.group] = max(counts[quota.group], quota.count)
    if total > counts.total():
        counts[ANYONE] = total - counts.total()
    # A delegated team still stands in for a group, unless `quotas` ask for that group itself.
    alternatives = {quota.group: quota.alternatives for quota in (*request.requirements.slots, *quotas)}
    merged = tuple(ApproverQuota(group, count, alternatives.get(group, ())) for group, count in counts.items())
    return replace(request, requirements=request.requirements.with_quotas(merged))


def describe_guest_lock(request: Request) -> Text | None:
    """Say which changes wait for the answer. Return None if the request holds the cluster lock."""
    claims = request.plan.claims
    if claims is None or not claims.is_shared:
        return None
    guests = sorted(claims.guests, key=lambda key: (len(key), key))
    text = _NEIGHBORS_WAIT if claims.memory_nodes or claims.resources or claims.pools else _GUESTS_WAIT
    return text.format(n=len(guests), guests=", ".join(guests))


UNCHECKED = StepCheck(
    Text("The bot cannot read the status of the step"), Text("How do you know that the step is no longer running?")
)
_GUESTS_WAIT = Text(
    "Changes to {n:guest|guests} {guests} and cluster maintenance wait until this request is resolved. "
    "Other guests are not locked"
)
_NEIGHBORS_WAIT = Text(
    "Changes to {n:guest|guests} {guests} and cluster maintenance wait until this request is resolved. "
    "Other guests wait only if they need the same resources, such as a node's memory"
)
