"""An answer as the messages that bring it, in the person's language. Pure: drawn from values, never read back."""

from __future__ import annotations

from dataclasses import dataclass

from bot.approvals.messages import InboundCommand, OutboundMessage
from bot.commands.parser import SLASH
from bot.commands.result import Response
from bot.core.action import Json, Report, Severity
from bot.core.i18n import Language, Text
from bot.core.identity import User
from bot.core.names import truncate
from bot.slack.outbound.uploads import build_file_message
from bot.slack.views import block_kit
from bot.slack.views.block_kit import EMPTY, FORM_ACTION_ID, VALUE_MAX, Block, escape

BLOCKS_MAX = 45  # Slack: 50
CHARACTERS_MAX = 11_000
MESSAGES_MAX = 4  # a response_url takes five


def build_replies(answer: Response, asked: InboundCommand, who: User) -> list[OutboundMessage]:
    """What the person gets: seen by nobody else, unless they want it so. Files follow by themselves."""
    if answer.is_interim:
        return [_build_interim(answer, asked, who.language)]
    enclosed = answer.report.enclosed if answer.report else None
    follows = (
        [block_kit.context((CHART_IN_CHANNEL if enclosed.channel else CHART_IN_DM).render(who.language))]
        if enclosed
        else []
    )
    drawn = [*_render_response(answer, asked, who.language), *follows, block_kit.context(_footer_text(answer, asked))]
    packed = split_messages(drawn, who.language)
    is_public = answer.report is not None and answer.report.is_public
    found = [
        _build_message(message, _choose_route(asked, number, is_public=is_public))
        for number, message in enumerate(packed)
    ]
    return [
        *found,
        *([build_file_message(enclosed, asked.account.user, who.language, asked.at_us)] if enclosed else []),
    ]


def _build_interim(answer: Response, asked: InboundCommand, language: Language) -> OutboundMessage:
    """One new private message. It replaces nothing, so it cannot overwrite the answer, however late it arrives."""
    footer = block_kit.context(_footer_text(answer, asked))
    marked = Block({**footer.block, "block_id": asked.interim_id}, footer.text)
    return _build_message(
        [*split_messages(_render_response(answer, asked, language), language)[0], marked], _ReplyRoute(asked, {})
    )


def _render_response(answer: Response, asked: InboundCommand, language: Language) -> list[Block]:
    if answer.report is not None:
        return render_report(answer.report, language, answer.cluster or "")
    if answer.refusal is None and answer.said is not None:
        return block_kit.headline(Severity.NOTE, answer.said, language)
    if answer.is_incomplete and len(asked.line) <= VALUE_MAX:
        return [
            *block_kit.headline(Severity.NOTE, INCOMPLETE.format(line=truncate(asked.line, 60)), language),
            _form_button(asked.line, language),
        ]
    return render_refusal(answer.refusal, language)


def _form_button(line: str, language: Language) -> Block:
    """The form opened by itself; this opens it again, and where Slack was too slow for it."""
    label = FILL_IN.render(language)
    button: Json = {
        "type": "button",
        "action_id": FORM_ACTION_ID,
        "text": {"type": "plain_text", "text": label},
        "value": line,
    }
    return Block({"type": "actions", "elements": [button]}, label)


def render_report(told: Report, language: Language, cluster: str) -> list[Block]:
    """*cluster*: of which it tells, "" for none."""
    drawn = block_kit.headline(told.level, told.headline, language)
    drawn += block_kit.pairs(told.pairs, language)
    for found in told.findings:
        drawn += [*block_kit.finding(found, language), *block_kit.suggestion_button(found, cluster, language)]
    for number, one in enumerate(told.tables):
        drawn += (block_kit.plain_table if number else block_kit.table)(one, language)
    for lines in told.code:
        drawn += block_kit.code(lines, language)
    drawn += block_kit.next_steps(told.next, language)
    for ask in told.asks:
        drawn += block_kit.command_button(ask, cluster, language)
    return drawn + block_kit.navigation_buttons(told.turns, language)


def render_refusal(why: Text | None, language: Language) -> list[Block]:
    return block_kit.headline(Severity.BAD, why or NO_RESPONSE, language)


def split_messages(drawn: list[Block], language: Language) -> list[list[Block]]:
    """Pack the parts in order; what does not fit into the last message gives way in the middle, and that is said."""
    packed: list[list[Block]] = [[]]
    for part in drawn:
        if packed[-1] and not _fits(packed[-1], part):
            packed.append([])
        packed[-1].append(part)
    if len(packed) <= MESSAGES_MAX:
        return packed
    first, middle, last = packed[: MESSAGES_MAX - 2], packed[MESSAGES_MAX - 2 : -2], packed[-2:]
    lines = sum(one.text.count("\n") + 1 for message in middle for one in message)
    notice = block_kit.context(LEFT_OUT.format(lines=lines).render(language))
    return [*first, [notice, *last[0]], last[1]]


def _fits(message: list[Block], part: Block) -> bool:
    return (
        len(message) < BLOCKS_MAX
        and sum(one.size for one in [*message, part]) <= CHARACTERS_MAX
        and not (part.is_table and any(p.is_table for p in message))
    )


@dataclass(frozen=True)
class _ReplyRoute:
    """How one message of an answer goes out. *flags*: of a response_url."""

    asked: InboundCommand
    flags: dict[str, Json]


def _choose_route(asked: InboundCommand, number: int, *, is_public: bool) -> _ReplyRoute:
    """The first of several takes the place of the one whose button was pressed."""
    flags: dict[str, Json] = {"replace_original": True} if asked.replaces and not number else {}
    return _ReplyRoute(asked, flags | ({"response_type": "in_channel"} if is_public else {}))


def _build_message(message: list[Block], way: _ReplyRoute) -> OutboundMessage:
    asked = way.asked
    payload: dict[str, Json] = {
        "text": escape("\n".join(part.text for part in message)),
        "blocks": [part.block for part in message],
    }
    here = f"{asked.channel or asked.account.user}/{asked.account.user}"
    if asked.reply_url:
        return OutboundMessage("response", f"{asked.reply_url} {here}", payload | way.flags, asked.at_us)
    return OutboundMessage("ephemeral", here, payload, asked.at_us)


def _footer_text(answer: Response, asked: InboundCommand) -> str:
    if asked.act is not None:
        return truncate(asked.act.request_id) or EMPTY
    line = f"{SLASH} {truncate(asked.line, 200)}".rstrip()
    return f"{answer.cluster} · {line}" if answer.cluster else line


INCOMPLETE = Text(
    en="“{line}” needs more: the form asks for it", fr="« {line} » demande plus : le formulaire le demande"
)
FILL_IN = Text(en="Fill in the form", fr="Remplir le formulaire")
CHART_IN_CHANNEL = Text(en="The picture follows here", fr="L'image suit ici")
CHART_IN_DM = Text(en="The picture comes to you in a direct message", fr="L'image vous arrive en message direct")
NO_RESPONSE = Text(en="There is no answer", fr="Il n'y a pas de réponse")
LEFT_OUT = Text(
    en="… {lines} {lines:line is|lines are} left out here: Slack takes no more. All of it: pve-cluster-bot do",
    fr="… {lines} {lines:ligne est omise|lignes sont omises} ici : Slack n'en prend pas plus. L'ensemble : pve-cluster-bot do",
)
