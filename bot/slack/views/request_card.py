"""Rendering of a request's card: status, plan, votes, progress and buttons."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from html import unescape

from bot.approvals.labels import STATE_ICONS, STATE_LABELS
from bot.approvals.messages import InteractionType
from bot.approvals.repository import QueueEntry
from bot.approvals.request import REVIEW_WAIVED, Progress, Request, State, StepRun, Verdict
from bot.approvals.requirements import describe_approvers, missing_approvals
from bot.core.action import Cell, CodeBlock, Finding, Json, Severity, Step
from bot.core.i18n import Language, Text
from bot.core.identity import MembershipStatus, User
from bot.core.plan import Plan
from bot.core.step_ticket import NODE_STATE_DIR, ticket_id, unit_name
from bot.core.timeparse import format_timestamp
from bot.services.audit.history import format_elapsed
from bot.services.inbox_worker import TOO_LONG
from bot.slack.views import block_kit
from bot.slack.views.block_kit import Block, Object, plain
from bot.slack.views.modals import fits_in_modal
from bot.slack.views.notification import shorten
from bot.slack.views.plan import plan_text, render_outline, render_overview, render_plan

OUTPUT_MAX = 2_000  # characters, shared between the steps shown
STEPS_MAX = 10  # only the latest steps are shown


def render_header(request: Request, now_us: int, language: Language, ahead: QueueEntry | None = None) -> list[Block]:
    """Render the rows above the plan. `ahead` is the request that an approved one is queued behind."""
    title = TITLE.format(mark=STATE_ICONS[request.state], state=STATE_LABELS[request.state], words=request.plan.words)
    rows: list[tuple[Text, Cell]] = [
        (REQUEST, f"{request.id} · /pve-cluster {request.plan.line}"),
        *([(CLUSTER, request.cluster)] if request.cluster else []),
        (ASKED_BY, f"{request.name} ({request.requester}) · {format_timestamp(request.created_us)}"),
    ]
    rows += [(label, value) for label, value in ((REASON, request.reason), (TICKET, request.ticket)) if value]
    rows += [(OUTCOME, request.why)] if request.why else []
    rows += [
        *_running_rows(request),
        *_queue_rows(ahead),
        *_deadlines(request, now_us),
        *_break_glass_rows(request),
        *_investigation_rows(request),
    ]
    return [*block_kit.title(title, language), *block_kit.pairs(tuple(rows), language)]


def summary(request: Request, language: Language) -> str:
    """Return the escaped notification text: change, state, cluster, requester and deadline."""
    words = shorten(block_kit.escape(request.plan.words.render(language)), 110)
    title = TITLE.format(mark=STATE_ICONS[request.state], state=STATE_LABELS[request.state], words=words).render(
        language
    )
    facts = [request.cluster, shorten(block_kit.escape(request.name), 30), request.id]
    if request.state is State.PENDING:
        facts.append(REVIEW_BY.format(moment=format_timestamp(request.approve_by_us)).render(language))
    return shorten(block_kit.clean(" · ".join([title, *filter(None, facts)])))


def render_footer(request: Request, language: Language) -> list[Block]:
    rows: list[tuple[Text, Cell]] = [(NEEDS, describe_approvers(request.demand))]
    rows += [(_VERDICTS[vote.verdict], _vote(vote.name, vote.at_us, vote.statement)) for vote in request.votes]
    is_begun = request.state is State.PENDING and request.votes_for(Verdict.APPROVE)
    if is_begun and (needed := still_needed(request)):
        rows.append((STILL_NEEDED, needed))
    digest = block_kit.context(f"SHA-256 {request.plan_hash}")
    return [*block_kit.pairs(tuple(rows), language), *_render_progress(request, language), digest]


def still_needed(request: Request) -> Text | None:
    """Describe the missing approvals, based on the recorded votes."""
    voters = [
        User(v.account, v.person, v.name, MembershipStatus.MEMBER, "en", v.groups)
        for v in request.votes_for(Verdict.APPROVE)
    ]
    empty = missing_approvals(request.demand, voters, request.person)
    return describe_approvers(request.demand.with_quotas(empty)) if empty else None


def _deadlines(request: Request, now_us: int) -> list[tuple[Text, Cell]]:
    if request.state is State.PENDING:
        within = _within(request.demand.execute_within_s)
        return [(APPROVE_BY, format_timestamp(request.approve_by_us)), (EXECUTE, within), *_hours(request)]
    if request.state is State.APPROVED and request.execute_by_us:
        waits = (request.not_before_us or 0) > now_us
        begins = [(NOT_BEFORE, format_timestamp(request.not_before_us or 0))] if waits else []
        return [*begins, (EXECUTE_BY, format_timestamp(request.execute_by_us)), *_hours(request)]
    return []


def _running_rows(request: Request) -> list[tuple[Text, Cell]]:
    """Describe the running step and its start time."""
    if request.state is not State.RUNNING:
        return []
    begun = (step for step in request.steps if step.progress is Progress.STARTED)
    of = len(request.steps)
    return [
        (
            NOW,
            SINCE.format(
                number=s.number + 1, of=of, node=request.plan.steps[s.number].on, moment=format_timestamp(s.started_us)
            ),
        )
        for s in begun
        if s.started_us
    ]


def _queue_rows(ahead: QueueEntry | None) -> list[tuple[Text, Cell]]:
    if ahead is None:
        return []
    text = WAITS_TO_SETTLE if ahead.state is State.INDETERMINATE else WAITS
    return [(WAITS_FOR, text.format(id=ahead.id, state=STATE_LABELS[ahead.state]))]


def _investigation_rows(request: Request) -> list[tuple[Text, Cell]]:
    """Point to the evidence on the nodes for resolving an unknown outcome."""
    if request.state is not State.INDETERMINATE:
        return []
    begun = [step for step in request.steps if step.progress in {Progress.STARTED, Progress.UNKNOWN}]
    return [(LOCKED, CLUSTER_LOCKED), *((LOOK_AT, _evidence_location(request, step)) for step in begun)]


def _evidence_location(request: Request, step: StepRun) -> Text:
    id_ = ticket_id(request.id, step.number)
    return EVIDENCE_LOCATION.format(
        node=request.plan.steps[step.number].on, unit=unit_name(id_), folder=NODE_STATE_DIR, id=id_
    )


def _hours(request: Request) -> list[tuple[Text, Cell]]:
    return [(HOURS, hours) for hours in request.demand.hours]


def _within(seconds: int) -> Text:
    return SECONDS.format(seconds=seconds) if seconds % 60 else WITHIN.format(minutes=seconds // 60)


def _break_glass_rows(request: Request) -> list[tuple[Text, Cell]]:
    if not request.by_glass:
        return []
    if request.reviewed_by == REVIEW_WAIVED:
        return [(BY_GLASS, NO_REVIEW)]
    return [(BY_GLASS, REVIEWED_BY.format(name=request.reviewed_by) if request.reviewed_by else UNREVIEWED)]


def _vote(name: str, at_us: int, statement: str) -> str:
    return f"{name} · {format_timestamp(at_us)}" + (f" · {statement}" if statement else "")


def _render_progress(request: Request, language: Language) -> list[Block]:
    """Render the state and the output tail of the most recently started steps."""
    ran = [step for step in request.steps if step.progress is not Progress.TODO]
    shown = ran[-STEPS_MAX:]
    each = max(200, OUTPUT_MAX // max(1, len(shown)))
    of = len(request.steps)
    # Steps run in order, so all earlier ones succeeded.
    earlier = [EARLIER.format(last=shown[0].number, of=of).render(language)] if len(ran) > len(shown) else []
    lines = [_describe_step(step, request.plan.steps[step.number], each, language) for step in shown]
    return block_kit.code(CodeBlock(STEPS, "\n".join([*earlier, *lines])), language) if ran else []


def _describe_step(step: StepRun, planned: Step, limit: int, language: Language) -> str:
    title = STEP.format(number=step.number + 1, progress=PROGRESS[step.progress]).render(language)
    title += f" · {planned.on} · {block_kit.clean(planned.title.render(language))}"
    if step.started_us and step.finished_us:
        title += f" · {format_elapsed(step.finished_us - step.started_us).render(language)}"
    before = len(step.said) - limit
    cut = [OUTPUT_OMITTED.format(count=before).render(language)] if before > 0 else []
    return "\n".join([title, *cut, *([step.said[-limit:].rstrip("\n")] if step.said else [])])


TITLE = Text(en="{mark} {words} — {state}", fr="{mark} {words} — {state}")
REQUEST = Text(en="Request", fr="Demande")
CLUSTER = Text(en="Cluster", fr="Cluster")
ASKED_BY = Text(en="Asked by", fr="Demandé par")
REASON = Text(en="Reason", fr="Raison")
TICKET = Text(en="Ticket", fr="Ticket")
OUTCOME = Text(en="Outcome", fr="Issue")
APPROVE_BY = Text(en="Approve by", fr="À approuver avant")
EXECUTE_BY = Text(en="Runs by", fr="S'exécute avant")
EXECUTE = Text(en="Then runs within", fr="Puis s'exécute sous")
SECONDS = Text(en="{seconds} s", fr="{seconds} s")
WITHIN = Text(en="{minutes} min", fr="{minutes} min")
NOT_BEFORE = Text(en="Runs not before", fr="Pas avant")
HOURS = Text(en="Allowed only", fr="Permis seulement")
BY_GLASS = Text(en="Break-glass", fr="Bris de glace")
REVIEWED_BY = Text(en="reviewed by {name}", fr="examiné par {name}")
UNREVIEWED = Text(en="waits for its review", fr="attend son examen")
NO_REVIEW = Text(en="nothing ran, so it needs no review", fr="rien n'a été exécuté, donc rien à examiner")
STEPS = Text(en="Steps", fr="Étapes")
OUTPUT_OMITTED = Text(en="… {count} characters before this:", fr="… {count} caractères avant ceci :")
REVIEW_BY = Text(en="review the plan in the card by {moment}", fr="plan à relire dans la carte avant {moment}")
NOW = Text(en="Now", fr="Maintenant")
SINCE = Text(
    en="step {number} of {of} on {node}, since {moment}", fr="étape {number} sur {of} sur {node}, depuis {moment}"
)
WAITS_FOR = Text(en="Waits for", fr="Attend")
WAITS = Text(en="request {id}, {state}", fr="la demande {id}, {state}")
WAITS_TO_SETTLE = Text(
    en="request {id}, {state}: people must settle it first (/pve-cluster requests {id})",
    fr="la demande {id}, {state} : des personnes doivent d'abord la trancher (/pve-cluster requests {id})",
)
LOCKED = Text(en="Locked", fr="Verrouillé")
CLUSTER_LOCKED = Text(
    en="the cluster takes no other change until people have said here what happened",
    fr="le cluster n'accepte aucun autre changement tant que personne n'a dit ici ce qui s'est passé",
)
LOOK_AT = Text(en="Look at", fr="Regardez")
EVIDENCE_LOCATION = Text(
    en="on {node}: `systemctl status {unit}`, and in {folder} the files {id}.result, {id}.spent, {id}.out and {id}.err "
    "(docs/run-once.md says what they mean)",
    fr="sur {node} : `systemctl status {unit}`, et dans {folder} les fichiers {id}.result, {id}.spent, {id}.out et "
    "{id}.err (docs/run-once.md dit leur sens)",
)
NEEDS = Text(en="Needs", fr="Il faut")
STILL_NEEDED = Text(en="Still needed", fr="Il manque encore")
EARLIER = Text(en="Steps 1 to {last} of {of}: done", fr="Étapes 1 à {last} sur {of} : faites")
STEP = Text(en="Step {number}: {progress}", fr="Étape {number} : {progress}")
PROGRESS: Mapping[Progress, Text] = {
    Progress.STARTED: Text(en="started", fr="lancée"),
    Progress.DONE: Text(en="done", fr="faite"),
    Progress.FAILED: Text(en="failed", fr="échouée"),
    Progress.REFUSED: Text(en="never ran", fr="jamais exécutée"),
    Progress.NEVER: Text(en="never ran", fr="jamais exécutée"),
    Progress.UNKNOWN: Text(en="outcome unknown", fr="issue inconnue"),
}
_VERDICTS: Mapping[Verdict, Text] = {
    Verdict.APPROVE: Text(en="Approved by", fr="Approuvé par"),
    Verdict.DID: Text(en="It did, says", fr="Elle a eu lieu, dit"),
    Verdict.DID_NOT: Text(en="It did not, says", fr="Elle n'a pas eu lieu, dit"),
}


PLAN_BLOCKS_MAX, PLAN_MAX = 30, 5_500  # a whole message holds 50 blocks and about 13,000 characters


@dataclass(frozen=True)
class RenderedCard:
    """A card's notification text and blocks. `plan_file` holds the full plan if it does not fit, otherwise ""."""

    text: str
    blocks: list[Object]
    plan_file: str = ""


def render_card(
    request: Request, now_us: int, language: Language, *, has_glass: bool = False, ahead: QueueEntry | None = None
) -> RenderedCard:
    """Render a card. A plan that does not fit goes into a file, and can be approved only in the modal that shows it.

    `ahead` is the request that this one is queued behind.
    """
    plan = render_plan(request.plan, language)
    # Depends only on the plan, so the card stays consistent with its attached file in every state.
    is_short = _fits(plan)
    top, bottom = render_header(request, now_us, language, ahead), render_footer(request, language)
    top += [] if fits_in_modal(request) else block_kit.finding(Finding(Severity.BAD, TOO_LONG), language)
    buttons = render_buttons(request, language, is_short=is_short, has_glass=has_glass)
    if is_short:
        return _assemble(summary(request, language), [*top, *plan, *bottom], buttons)
    in_file = block_kit.finding(Finding(Severity.WARNING, IN_FILE), language)
    shown = [*top, *in_file, *_abridge_plan(request.plan, language), *bottom]
    return _assemble(summary(request, language), shown, buttons, plan_text(request.plan, language))


def fallbacks(request: Request, language: Language, *, has_glass: bool = False) -> list[RenderedCard]:
    """Return simpler cards to try if Slack rejects the blocks. They omit the plan, so approval needs the modal."""
    text = summary(request, language)
    shown = block_kit.context(f"{unescape(text)}\n{REJECTED.render(language)}")
    buttons = render_buttons(request, language, is_short=False, has_glass=has_glass)
    return [
        _assemble(text, [shown], buttons),
        RenderedCard(f"{text}\n{REJECTED.render(language)}. {IN_HOME.render(language)}", []),
    ]


def _fits(plan: list[Block]) -> bool:
    return len(plan) <= PLAN_BLOCKS_MAX and sum(part.size for part in plan) <= PLAN_MAX


def _abridge_plan(plan: Plan, language: Language) -> list[Block]:
    """Render as much as fits of a long plan, keeping its findings, quorum table and undo instructions."""
    shorter = (render_outline(plan, language), render_overview(plan, language))
    return next((one for one in shorter if _fits(one)), [])


def _assemble(text: str, shown: list[Block], buttons: list[Object], plan_file: str = "") -> RenderedCard:
    blocks = [part.block for part in shown] + ([{"type": "actions", "elements": [*buttons]}] if buttons else [])
    return RenderedCard(text, blocks, plan_file)


def render_buttons(request: Request, language: Language, *, is_short: bool, has_glass: bool) -> list[Object]:
    """Render the buttons for the current state. `is_short` means the full plan is visible, allowing direct approval."""
    buttons: list[tuple[str, Text, str]] = list(_BUTTONS_BY_STATE.get(request.state, ()))
    if request.state is State.PENDING and fits_in_modal(request):
        needs_form = request.plan.confirm or request.plan.statement or not is_short
        buttons.insert(
            0, ("form/approve", REVIEW, "primary") if needs_form else (InteractionType.APPROVE, APPROVE, "primary")
        )
        buttons.append(("form/plan", FULL_PLAN, ""))
        buttons += [("form/break_glass", BREAK_GLASS, "danger")] if has_glass else []
    if request.waits_for_review:
        buttons.append((InteractionType.REVIEW, REVIEWED, "primary"))
    value = f"{request.id} {request.plan_hash}"
    return [_button(action_id, label.render(language), style, value) for action_id, label, style in buttons]


def _button(action_id: str, label: str, style: str, value: str) -> Object:
    button: dict[str, Json] = {"type": "button", "action_id": action_id, "value": value}
    button["text"] = plain(label)
    return button | ({"style": style} if style else {})


IN_FILE = Text(
    code="request.plan-attached",
    en="The plan is longer than a message, so its commands are not here. The approval form shows all of it",
    fr="Le plan est plus long qu'un message, donc ses commandes n'y sont pas. Le formulaire d'approbation le montre en entier",
)
REJECTED = Text(en="Slack rejected the full card", fr="Slack a refusé la carte complète")
IN_HOME = Text(en="Open the request in the bot's Home tab", fr="Ouvrez la demande dans l'onglet Accueil du bot")
APPROVE = Text(en="Approve", fr="Approuver")
REVIEW = Text(en="Review and approve…", fr="Relire et approuver…")
FULL_PLAN = Text(en="Whole plan…", fr="Plan entier…")
BREAK_GLASS = Text(en="Break glass…", fr="Bris de glace…")
REVIEWED = Text(en="Reviewed", fr="Examiné")
ASK_AGAIN = ("again", Text(en="Ask again", fr="Redemander"), "")
_BUTTONS_BY_STATE: Mapping[State, tuple[tuple[str, Text, str], ...]] = {
    State.PENDING: (
        (InteractionType.DENY, Text(en="Deny", fr="Rejeter"), "danger"),
        (InteractionType.CANCEL, Text(en="Cancel my request", fr="Annuler ma demande"), ""),
    ),
    State.APPROVED: (
        (InteractionType.STOP, Text(en="Stop", fr="Arrêter"), "danger"),
        (InteractionType.CANCEL, Text(en="Cancel my request", fr="Annuler ma demande"), ""),
    ),
    State.RUNNING: (
        (InteractionType.STOP, Text(en="Stop before the next step", fr="Arrêter avant la suite"), "danger"),
    ),
    State.DENIED: (("form/explain", Text(en="Say why…", fr="Dire pourquoi…"), ""),),
    State.EXPIRED: (ASK_AGAIN,),
    State.SUPERSEDED: (ASK_AGAIN,),
    State.FAILED: (ASK_AGAIN,),
    State.ABORTED: (ASK_AGAIN,),
    State.INDETERMINATE: (
        (InteractionType.DID, Text(en="It did run", fr="Elle a eu lieu"), ""),
        (InteractionType.DID_NOT, Text(en="It did not run", fr="Elle n'a pas eu lieu"), ""),
    ),
}
