"""The card of a request: everything about it, drawn from what the database holds, and the buttons it has now. Pure."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from html import unescape

from bot.act import Deed
from bot.action import Finding, Json, Level
from bot.desk import TOO_LONG
from bot.docket import InLine
from bot.plan import Plan
from bot.request import Request, State
from bot.slack import parts
from bot.slack.forms import is_whole
from bot.slack.parts import Object, Part, plain
from bot.slack.plan_parts import around_parts, outline_parts, plan_parts, plan_text
from bot.slack.request_rows import foot, head, summary
from bot.text import Language, Text

PLAN_BLOCKS_MAX, PLAN_MAX = 30, 5_500  # what is around it needs its place too: 50 blocks, some 13,000 characters


@dataclass(frozen=True)
class Drawn:
    """*text*: for notifications. *plan_file*: the whole plan, when the message cannot hold it; else ""."""

    text: str
    blocks: list[Object]
    plan_file: str = ""


def draw(
    request: Request, now_us: int, language: Language, *, has_glass: bool = False, ahead: InLine | None = None
) -> Drawn:
    """Complete: what does not fit is in the file, and can be approved only from the form that shows it.

    *ahead*: the request that this one waits for.
    """
    plan = plan_parts(request.plan, language)
    # By the plan alone: so its file, once there, is what the card says for as long as it hangs.
    is_short = _fits(plan)
    top, bottom = head(request, now_us, language, ahead), foot(request, language)
    top += [] if is_whole(request) else parts.finding(Finding(Level.BAD, TOO_LONG), language)
    buttons = buttons_of(request, language, is_short=is_short, has_glass=has_glass)
    if is_short:
        return _drawn(summary(request, language), [*top, *plan, *bottom], buttons)
    in_file = parts.finding(Finding(Level.WARNING, IN_FILE), language)
    shown = [*top, *in_file, *_what_fits(request.plan, language), *bottom]
    return _drawn(summary(request, language), shown, buttons, plan_text(request.plan, language))


def fallbacks(request: Request, language: Language, *, has_glass: bool = False) -> list[Drawn]:
    """Simpler cards to try if Slack rejects the blocks. They omit the plan, so approval needs the form."""
    text = summary(request, language)
    shown = parts.context(f"{unescape(text)}\n{REJECTED.to(language)}")
    buttons = buttons_of(request, language, is_short=False, has_glass=has_glass)
    return [_drawn(text, [shown], buttons), Drawn(f"{text}\n{REJECTED.to(language)}. {IN_HOME.to(language)}", [])]


def _fits(plan: list[Part]) -> bool:
    return len(plan) <= PLAN_BLOCKS_MAX and sum(part.size for part in plan) <= PLAN_MAX


def _what_fits(plan: Plan, language: Language) -> list[Part]:
    """Findings, quorum and how to undo it stay on the card of a plan whose commands are too long for it."""
    shorter = (outline_parts(plan, language), around_parts(plan, language))
    return next((one for one in shorter if _fits(one)), [])


def _drawn(text: str, shown: list[Part], buttons: list[Object], plan_file: str = "") -> Drawn:
    blocks = [part.block for part in shown] + ([{"type": "actions", "elements": [*buttons]}] if buttons else [])
    return Drawn(text, blocks, plan_file)


def buttons_of(request: Request, language: Language, *, is_short: bool, has_glass: bool) -> list[Object]:
    """Those that its card has now. *is_short*: the whole plan is seen beside them, so nothing must be opened to approve it."""
    wanted: list[tuple[str, Text, str]] = list(_BY_STATE.get(request.state, ()))
    if request.state is State.PENDING and is_whole(request):
        needs_form = request.plan.confirm or request.plan.statement or not is_short
        wanted.insert(0, ("form/approve", REVIEW, "primary") if needs_form else (Deed.APPROVE, APPROVE, "primary"))
        wanted.append(("form/plan", WHOLE, ""))
        wanted += [("form/break_glass", GLASS, "danger")] if has_glass else []
    if request.waits_for_review:
        wanted.append((Deed.REVIEW, REVIEWED, "primary"))
    value = f"{request.id} {request.plan_hash}"
    return [_button(action_id, label.to(language), style, value) for action_id, label, style in wanted]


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
WHOLE = Text(en="Whole plan…", fr="Plan entier…")
GLASS = Text(en="Break glass…", fr="Bris de glace…")
REVIEWED = Text(en="Reviewed", fr="Examiné")
ASK_AGAIN = ("again", Text(en="Ask again", fr="Redemander"), "")
_BY_STATE: Mapping[State, tuple[tuple[str, Text, str], ...]] = {
    State.PENDING: (
        (Deed.DENY, Text(en="Deny", fr="Rejeter"), "danger"),
        (Deed.CANCEL, Text(en="Cancel my request", fr="Annuler ma demande"), ""),
    ),
    State.APPROVED: (
        (Deed.STOP, Text(en="Stop", fr="Arrêter"), "danger"),
        (Deed.CANCEL, Text(en="Cancel my request", fr="Annuler ma demande"), ""),
    ),
    State.RUNNING: ((Deed.STOP, Text(en="Stop before the next step", fr="Arrêter avant la suite"), "danger"),),
    State.DENIED: (("form/explain", Text(en="Say why…", fr="Dire pourquoi…"), ""),),
    State.EXPIRED: (ASK_AGAIN,),
    State.SUPERSEDED: (ASK_AGAIN,),
    State.FAILED: (ASK_AGAIN,),
    State.ABORTED: (ASK_AGAIN,),
    State.INDETERMINATE: (
        (Deed.DID, Text(en="It did run", fr="Elle a eu lieu"), ""),
        (Deed.DID_NOT, Text(en="It did not run", fr="Elle n'a pas eu lieu"), ""),
    ),
}
