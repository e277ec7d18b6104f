"""The summary of a request that its card and its approval form share."""

import re
from dataclasses import replace

from bot.approvals.outcomes import describe_outcome
from bot.approvals.request import Request, State
from bot.cluster.changes.conf_update import DIFF
from bot.cluster.operations.reboot.gates import OFFLINE_TOLERATED
from bot.cluster.operations.rollout.plan import OFFLINE
from bot.commands.plans.formatting import FEW_PACKAGES, format_packages, package_changes
from bot.commands.plans.guest_profiles import summarize_profiles
from bot.commands.plans.step_commands import changed_files, is_scripted
from bot.commands.plans.summary import StepGroup, describe_quorum, fold_findings, group_steps
from bot.commands.plans.whole_commands import format_calls, list_calls
from bot.commands.rollout.format import outline_scope, summarize_scope, summarize_window, with_start
from bot.commands.rollout.status import is_scheduled
from bot.core.action import Cell, CodeBlock, Finding, Json, Severity, Step
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Language, Text, verbatim
from bot.core.legacy.sentences import without_user_id
from bot.core.names import abbreviate
from bot.core.plan import Plan
from bot.slack.views import block_kit
from bot.slack.views.block_kit import Block, Object
from bot.slack.views.finding_order import is_ordinary_note, rank_risk
from bot.slack.views.plan import UNDO

RISKS = (Severity.BAD, Severity.WARNING, Severity.UNKNOWN)
DIFF_LINES_MAX = 10
MINUTE_FORMAT = "{date_num} {time}"
_IRREVERSIBLE_VERBS = frozenset({"rollback", "delsnapshot"})


def requester_rows(request: Request) -> list[tuple[Text, Cell]]:
    """Say where, who and why. The full plan adds the user ID, because anyone can change their display name."""
    is_named = request.cluster in re.findall(r"[\w-]+", request.plan.summary.render("en"))
    rows = ((CLUSTER, "" if is_named else request.cluster), (REQUESTED_BY, request.name))
    return [*((label, value) for label, value in rows if value), *explanation_rows(request)]


def explanation_rows(request: Request) -> list[tuple[Text, Cell]]:
    return [(label, value) for label, value in ((REASON, request.reason), (TICKET, request.ticket)) if value]


def render_byline(request: Request, language: Language) -> list[Block]:
    """Say where and who in one line. The cluster is bold, because the same VMID can exist in several."""
    who = block_kit.cell_text(_REQUESTER.format(requester=request.name), language)
    if (CLUSTER, request.cluster) not in requester_rows(request):
        return [block_kit.rich({"type": "text", "text": who}, text=who)]
    where: Object = {"type": "text", "text": request.cluster, "style": {"bold": True}}
    return [block_kit.rich(where, {"type": "text", "text": f" · {who}"}, text=f"{request.cluster} · {who}")]


def describe_change(request: Request, now_us: int | None) -> Text:
    """Return the title: what changes and, until a scheduled rollout has begun, when."""
    is_ahead = request.state is State.PENDING or (now_us is not None and is_scheduled(request, now_us))
    return with_start(request.plan) if is_ahead else request.plan.summary


def render_stakes(plan: Plan, language: Language) -> list[Block]:
    """Render the lines below the title: a rollout's window, and the guests."""
    window = block_kit.pairs((summarize_window(plan.scope),), language) if plan.scope else []
    return [*with_date_format(window, MINUTE_FORMAT), *render_guests(plan, language)]


def render_guests(plan: Plan, language: Language) -> list[Block]:
    """Render the guests' pools, tags and last backup, whose age Slack computes when it displays the message."""
    guests = summarize_profiles(plan)
    return with_date_format(block_kit.paragraph(guests.render(language)), "{ago}") if guests else []


def with_date_format(blocks: list[Block], date_format: str) -> list[Block]:
    """Show the times in these blocks in another of Slack's formats, and without seconds."""
    return [Block(_reformat_dates(part.block, date_format), part.text) for part in blocks]


def _reformat_dates(element: Object, date_format: str) -> Object:
    if element["type"] == "date":
        return {**element, "format": date_format, "fallback": cut_seconds(str(element["fallback"]))}
    children = element.get("elements")
    if not isinstance(children, list):
        return element
    changed: list[Json] = [_reformat_dates(child, date_format) for child in children if isinstance(child, dict)]
    return {**element, "elements": changed}


def cut_seconds(timestamp: str) -> str:
    return f"{timestamp.rpartition(':')[0]} UTC"


def undo_matters(plan: Plan) -> bool:
    """Return whether approvers need the undo. For a guest, it is only the opposite command, unless data is deleted."""
    return plan.action != "guest" or plan.subcommand in _IRREVERSIBLE_VERBS


def summarize_outcome(request: Request) -> Text | None:
    """Say why the request ended, without anyone's user ID."""
    outcome = describe_outcome(request)
    return without_user_id(outcome) if outcome else None


def render_risks(plan: Plan, language: Language, *, is_crowded: bool = False) -> list[Block]:
    """Render every risk and caution, starting with what is lost and what goes down."""
    blocks: list[Block] = []
    for risk in _list_risks(plan, language):
        omits_fix = is_crowded and risk.has(FindingTrait.OPTIONAL_ADVICE)
        blocks += _render_risk(replace(risk, fix=None) if omits_fix else risk, language)
    return blocks


def render_work(plan: Plan, language: Language, *, is_abridged: bool = False) -> list[Block]:
    """Render a rollout's nodes and packages. Like the steps of other plans, they follow the risks."""
    describe = outline_scope if is_abridged else summarize_scope
    return block_kit.pairs(describe(plan.scope), language) if plan.scope else []


def render_first_risks(plan: Plan, language: Language, room: int) -> list[Block]:
    """Render overrides, decisions, problems and the other risks that fit, for a card that can be approved only in the form."""
    shown: list[Block] = []
    omitted = 0
    for risk in _list_risks(plan, language):
        blocks = _render_risk(risk, language)
        is_essential = (
            risk.override or risk.question or risk.level is Severity.BAD or risk.has(FindingTrait.SKIPS_NODES)
        )
        if is_essential or length([*shown, *blocks]) <= room:
            shown += blocks
        else:
            omitted += 1
    return shown + (_line(MORE_RISKS.format(n=omitted), language) if omitted else [])


def _list_risks(plan: Plan, language: Language) -> list[Finding]:
    risks = [finding for level in RISKS for finding in fold_findings(plan, level, language)]
    risks += [note for note in fold_findings(plan, Severity.NOTE, language) if note.has(FindingTrait.CAUTION)]
    if _shows_quorum(plan) and any(risk.code == OFFLINE.code for risk in risks):  # together, they say the same
        risks = [risk for risk in risks if risk.code != OFFLINE_TOLERATED.code]
    return sorted(risks, key=rank_risk)


def _shows_quorum(plan: Plan) -> bool:
    return bool(plan.before and plan.after and (plan.before != plan.after or not plan.after.quorate))


def render_lasting_risks(plan: Plan, language: Language) -> list[Block]:
    """Render what still matters once a run has started: overrides by --accept, and hazards that outlive the run."""
    risks = (risk for level in RISKS for risk in fold_findings(plan, level, language))
    lasting = (risk for risk in risks if risk.override or risk.has(FindingTrait.LASTING_HAZARD))
    return block_kit.merge_rich_text([block for risk in lasting for block in block_kit.finding(risk, language)])


def _render_risk(risk: Finding, language: Language) -> list[Block]:
    if risk.has(FindingTrait.LOSES_DATA):
        return block_kit.bold_finding(risk, language)
    if risk.code != DIFF.code:
        return block_kit.finding(risk, language)
    title, _, lines = risk.text.render(language).partition("\n")
    heading = replace(risk, text=verbatim(title).with_code(risk.code))
    return [*block_kit.finding(heading, language), *block_kit.preformatted(block_kit.clean(lines))]


def render_diff(plan: Plan, language: Language, *, is_abridged: bool = False, is_over: bool = False) -> list[Block]:
    """Render the change to corosync.conf, if any. Abridged, it has only the first changed lines, without context."""
    diff = next((finding for finding in plan.findings if finding.code == DIFF.code), None)
    if diff is None or (diff.level in RISKS and not is_over):  # until it has run, a manual edit is among the risks
        return []
    title, *lines = diff.text.render(language).rstrip().split("\n")
    if is_abridged:
        lines = [line for line in lines if line.startswith(("+", "-"))]
        if omitted := lines[DIFF_LINES_MAX:]:
            lines[DIFF_LINES_MAX:] = [MORE_LINES.format(n=len(omitted)).render(language)]
    return block_kit.code(CodeBlock(verbatim(title), "\n".join(lines)), language)


def render_effects(plan: Plan, language: Language, *, with_undo: bool = True) -> list[Block]:
    """Render the effect on quorum, unless the cluster stays quorate with the same votes, and how to undo the change."""
    undo = render_undo(plan, language) if with_undo else []
    if not (plan.before and plan.after and _shows_quorum(plan)):
        return undo
    return [*_line(describe_quorum(plan.before, plan.after, plan.findings), language), *undo]


def render_undo(plan: Plan, language: Language) -> list[Block]:
    """Render how to undo the change. Lines after the first are left to the full plan."""
    summary, _, commands = plan.undo.render(language).partition("\n")
    if plan.scope:  # the report of a halt names the command for its node
        return block_kit.pairs(((UNDO, summary),), language)
    return block_kit.pairs(((UNDO, SEE_FULL_PLAN.format(summary=summary) if commands else plan.undo),), language)


def render_packages(plan: Plan, language: Language) -> list[Block]:
    """List a few packages. Of many, name only the kernels and the removals."""
    changes = package_changes(plan)
    if len(changes) <= FEW_PACKAGES:
        return [block for packages in format_packages(plan) for block in block_kit.code(packages, language)]
    rows: tuple[tuple[Text, Cell], ...] = (
        (PACKAGES, PACKAGE_COUNT.format(n=len(changes))),
        (NEW_KERNEL, ", ".join(dict.fromkeys(change.kernel for change in changes if change.kernel and change.new))),
        (REMOVED, abbreviate([change.name for change in changes if not change.new], FEW_PACKAGES)),
    )
    return block_kit.pairs(tuple(row for row in rows if row[1]), language)


def render_notes(plan: Plan, language: Language, room: int | None = None) -> list[Block]:
    """Render the ordinary notes that fit in `room` characters, and count the others. Skip the harmless ones."""
    if (plan.action, plan.subcommand) == ("guest", "backup"):  # its long commands would leave no room for any
        room = None
    notes: list[Finding] = [finding for finding in plan.findings if is_ordinary_note(finding)]
    shown: list[Block] = []
    omitted = 0
    for note in notes:
        blocks = block_kit.finding(note, language)
        if room is None or length([*shown, *blocks]) <= room:
            shown += blocks
        else:
            omitted += 1
    return shown + (_line(MORE_NOTES.format(n=omitted), language) if omitted else [])


def render_steps(plan: Plan, language: Language, *, fold_above: int = 0) -> list[Block]:
    """Render the main commands, with repeated steps folded."""
    steps = [
        block for group in group_steps(plan, fold_above=fold_above) for block in _render_group(group, plan, language)
    ]
    return block_kit.merge_rich_text(steps)


def render_key_steps(plan: Plan, language: Language, *, fold_above: int = 0) -> list[Block]:
    """Render the steps for approvers. The commands of a change to guests need no titles, and its waits change nothing."""
    groups = [group for group in group_steps(plan, fold_above=fold_above) if group.commands or not group.steps[0].wait]
    if plan.action != "guest" or not all(group.commands for group in groups):
        return render_steps(plan, language, fold_above=fold_above)
    lines = []
    for group in groups:
        lines.append(f"{group.steps[0].on}: " + "\n".join(group.commands))
        if group.repeats:
            lines.append(group.repeats.render(language))
    return block_kit.preformatted(block_kit.clean("\n".join(lines)))


def _render_group(group: StepGroup, plan: Plan, language: Language) -> list[Block]:
    step = group.steps[0]
    files = ", ".join(changed_files(step))
    pointer = SCRIPT if is_scripted(step) else _LONG_COMMAND
    commands = group.commands or ((FILE_SCRIPT.format(files=files) if files else pointer).render(language),)
    repeats_summary = len(plan.steps) == 1 and step.title.render(language) == plan.summary.render(language)
    title = [] if repeats_summary else _line(STEP.format(number=group.label, title=step.title), language)
    # A step that runs `true` exists only for its guard, and a wait changes nothing.
    code = "" if step.argv == ("true",) or (step.wait and not group.commands) else f"{step.on}: " + "\n".join(commands)
    repeats = _line(group.further_steps, language) if group.further_steps else []
    return [*title, *block_kit.preformatted(block_kit.clean(code)), *repeats]


def format_batch(command: str, steps: tuple[Step, ...]) -> str:
    """Complete a command that scripts run for each argument such as `qm:101:300` or `vm:101`. Return "" for any other."""
    calls = {call for step in steps if command in step.key_commands for call in list_calls(command, step)}
    return format_calls(sorted(calls, key=lambda call: (len(call), call)))  # the lowest ID first


def render_reference(request: Request, language: Language) -> Block:
    return block_kit.context(REFERENCE.format(id=request.id).render(language))


def request_button(request: Request, action_id: str, label: str, style: str = "") -> Object:
    """Render a button that refers to the request and to the full hash of its plan."""
    button: Object = {"type": "button", "action_id": action_id, "value": f"{request.id} {request.plan_hash}"}
    button["text"] = block_kit.plain(label)
    return button | ({"style": style} if style else {})


def length(blocks: list[Block]) -> int:
    return sum(len(block.text) + 1 for block in blocks)


def _line(text: Text, language: Language) -> list[Block]:
    content, most = block_kit.cell_text(text, language), block_kit.TEXT_MAX
    pieces = (content[start : start + most] for start in range(0, len(content), most))
    return [block_kit.rich({"type": "text", "text": piece}, text=piece) for piece in pieces]


CLUSTER = Text("Cluster")
REQUESTED_BY = Text("Requested by")
_REQUESTER = Text("Requested by {requester}")
REASON = Text("Reason")
TICKET = Text("Ticket")
STEP = Text("{number}. {title}")
SCRIPT = Text("(shell script: see the full plan)")
_LONG_COMMAND = Text("(long command: see the full plan)")
FILE_SCRIPT = Text("(script that changes {files})")
SEE_FULL_PLAN = Text("{summary} (see the full plan)")
MORE_NOTES = Text("💬 {n} {n:note|notes} in the full plan")
MORE_RISKS = Text("⚠️ {n} more {n:warning|warnings} in the approval form and the full plan")
REFERENCE = Text("Request {id}")
MORE_LINES = Text("… {n} more {n:line|lines} in the full plan")
PACKAGES = Text("Packages")
PACKAGE_COUNT = Text("{n} {n:change|changes}, listed in the full plan")
NEW_KERNEL = Text("New kernel")
REMOVED = Text("Removed packages")
