"""Conversion of a command's response into outbox messages in the user's language."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from hashlib import sha256
from itertools import chain, zip_longest

from bot.approvals.messages import (
    ANSWERS_KEY,
    DEFERRED_KEY,
    DRY_RUN_KEY,
    MESSAGE,
    SHARE_KEY,
    THREAD_KEY,
    InboundCommand,
    OutboundMessage,
    as_follower,
)
from bot.cluster.health.headlines import split_lead
from bot.commands.plans.planner import DryRunReport
from bot.commands.result import Response
from bot.core.action import Finding, Json, Report, Severity
from bot.core.attachments import Attachment
from bot.core.i18n import Language, Text
from bot.core.identity import User
from bot.core.names import truncate
from bot.core.output.redact import redact
from bot.core.overrides import CAN_ACCEPT, end_with_override
from bot.core.times.parsing import format_timestamp
from bot.core.wording.slash_command import slash_command
from bot.services.monitoring.snoozes import ACK
from bot.services.selftest import starts_selftest
from bot.services.sharing import is_shareable
from bot.slack.views import block_kit
from bot.slack.views.answer_modal import render_answer_modal, render_notice_modal
from bot.slack.views.block_kit import EMPTY, FORM_ACTION_ID, SHARE_ACTION_ID, VALUE_MAX, Block, escape
from bot.slack.views.brief import render_brief
from bot.slack.views.button_labels import clarify_buttons, label_shows
from bot.slack.views.dry_run import render_dry_run
from bot.slack.views.guest_search import needs_search_menu, render_search_menu
from bot.slack.views.overview import render_sections
from bot.slack.views.pressable import keep_pressable
from bot.slack.views.refusal_forms import render_accept_button, render_reason_button
from bot.slack.views.request_submitted import render_duplicate, render_submitted
from bot.slack.views.small_type import render_pairs
lazy from bot.slack.api.channel_kinds import DM_PREFIXES
lazy from bot.slack.outbound.delivery import IF_PRIVATE_KEY
lazy from bot.slack.outbound.uploads import build_file_message

BLOCKS_MAX = 45  # Slack: 50
CHARACTERS_MAX = 11_000
MESSAGES_MAX = 4  # a response_url takes five
_LEFT_OUT_MAX = 300


def build_replies(answer: Response, asked: InboundCommand, who: User) -> list[OutboundMessage]:
    """Build the reply, which is private unless the user asked otherwise. An attachment is a separate message."""
    is_on_card = answer.is_on_card and not asked.left_out
    if is_on_card or (answer.report and starts_selftest(asked)):  # the test sends its own result
        return _refresh_modal(answer, asked, who.language)
    if answer.is_interim:
        return [_build_interim(answer, asked, who.language)]
    if answer.shared and answer.message:
        return _build_shared(answer, answer.message, asked, who.language)
    attachment = answer.report.attachment if answer.report else None
    follows = (
        [block_kit.context((CHART_IN_CHANNEL if attachment.channel else CHART_IN_DM).render(who.language))]
        if attachment
        else []
    )
    understood = [block_kit.context(answer.understood.render(who.language))] if answer.understood else []
    body, footer = _render_response(answer, asked, who.language), block_kit.context(_footer_text(answer, asked))
    details = None
    if isinstance(answer.report, DryRunReport):
        body, details = render_dry_run(answer.report, _share_id(asked), answer.cluster or "", who.language)
        body = clarify_buttons(body, who.language)
    body = block_kit.with_web_links(body, answer.links, who.language)
    if answer.unused:  # the reader must learn this before trusting the report
        body, understood = [*understood, *body], []
    left_out = _render_left_out(asked, who.language)
    can_share = is_shareable(answer) and bool(asked.channel) and not str(asked.channel).startswith(DM_PREFIXES)
    share = [_share_button(answer, asked, who.language)] if can_share else []
    offers = [block for line in answer.offers for block in block_kit.command_button(line, "", who.language)]
    search = [render_search_menu(who.language)] if needs_search_menu(answer) else []
    form = block_kit.command_button(answer.line, "", who.language, _OPEN_FORM) if answer.offers_form else []
    buttons = [*form, *clarify_buttons(offers, who.language)]
    blocks = [*left_out, *body, *buttons, *search, *follows, *share, *understood, footer]
    deferred = answer.report.deferred if answer.report else ""
    is_public = answer.report is not None and answer.report.is_public
    if deferred and not is_public:
        notice = _TASKS_FOLLOW_IN_DM if asked.view_id else _TASKS_FOLLOW
        blocks[-1] = block_kit.context(notice.render(who.language))  # the deferred report has the footer
    packed = split_messages(_keep_allowed(blocks, answer, is_shared=is_public), who.language)
    messages = _route_messages(packed, asked, who.language, is_public=is_public)
    messages[0] = _follow_request(messages[0], answer, asked)
    if can_share:
        shared = _keep_allowed([*body, *understood, footer], answer, is_shared=True)
        copy = _copy_for_sharing(answer, asked, split_messages(shared, who.language))
        messages[0] = replace(messages[0], payload={**messages[0].payload, SHARE_KEY: copy})
    if details:
        subject = {"id": _share_id(asked), "user": asked.account.user, "line": answer.line, "cluster": answer.cluster}
        messages[0] = replace(messages[0], payload={**messages[0].payload, DRY_RUN_KEY: {**subject, "modal": details}})
    if deferred:
        messages.append(_build_deferred(deferred, _footer_text(answer, asked), asked, who.language))
        messages = [_in_own_queue(message, asked) for message in messages]
    return [*messages, _build_file(attachment, asked, who.language)] if attachment else messages


def _keep_allowed(blocks: list[Block], answer: Response, *, is_shared: bool) -> list[Block]:
    if answer.gate is None:
        return blocks
    request = answer.duplicate or answer.submitted
    return keep_pressable(blocks, answer.gate.shared() if is_shared else answer.gate, [request] if request else [])


def _render_left_out(command: InboundCommand, language: Language) -> list[Block]:
    if not command.left_out:
        return []
    words = truncate(redact(command.left_out), _LEFT_OUT_MAX)
    return [block_kit.context(_NOT_READ.format(words=words).render(language))]


def _build_file(attachment: Attachment, command: InboundCommand, language: Language) -> OutboundMessage:
    file = build_file_message(attachment, command.account.user, language, command.at_us)
    return replace(file, payload={**file.payload, THREAD_KEY: command.thread}) if command.thread else file


def _refresh_modal(answer: Response, command: InboundCommand, language: Language) -> list[OutboundMessage]:
    """Have the modal in which the user decided show the card. If it has been closed, nothing is sent."""
    if not command.view_id:
        return []
    reply = _build_modal_reply(_render_message(answer, command, language), [], command, language)
    return [_follow_request(reply, answer, command)]


def _follow_request(reply: OutboundMessage, answer: Response, command: InboundCommand) -> OutboundMessage:
    """Have a modal follow the request that it names: from its next change, or at once after a decision."""
    if not command.view_id:
        return reply
    if request := answer.duplicate or answer.submitted:
        return as_follower(reply, request.id, request.version)
    if command.act and answer.refusal is None:
        return as_follower(reply, command.act.request_id, 0)
    return reply


def _route_messages(
    packed: list[list[Block]], command: InboundCommand, language: Language, *, is_public: bool
) -> list[OutboundMessage]:
    messages = [
        _build_message(message, _choose_route(command, number, is_public=is_public))
        for number, message in enumerate(packed)
    ]
    if command.view_id:
        return [_build_modal_reply([*chain.from_iterable(packed)], messages, command, language)]
    return messages


def _build_modal_reply(
    blocks: list[Block], direct: list[OutboundMessage], command: InboundCommand, language: Language
) -> OutboundMessage:
    """Build the content of the command's modal. If Slack does not show it, the user gets the `direct` messages."""
    payload: dict[str, Json] = {"view": render_answer_modal(blocks, language)}
    if direct:
        payload["direct"] = [dict(message.payload) for message in direct]
        payload["notice"] = render_notice_modal(Severity.NOTE, _ANSWER_IN_DM, language)
    return OutboundMessage("view", f"{command.view_id}/{command.account.user}", payload, command.at_us)


def _build_deferred(deferred: str, footer: str, command: InboundCommand, language: Language) -> OutboundMessage:
    """Build the placeholder of a deferred report. Its own text is sent only if the report is not read."""
    route = _choose_route(command, 1, is_public=False)
    message = _build_message([block_kit.context(_TASKS_NOT_READ.render(language))], route)
    description: Json = {"of": deferred, "footer": footer, "language": language}
    return replace(message, payload={**message.payload, DEFERRED_KEY: description})


def _in_own_queue(message: OutboundMessage, command: InboundCommand) -> OutboundMessage:
    """Make the address unique, as a response_url does, so that the user's later replies do not wait for this one."""
    if command.reply_url or message.way == "view":
        return message
    return replace(message, to=f"{_share_id(command)} {message.to}")


def _share_id(command: InboundCommand) -> str:
    return sha256(command.key.encode(errors="replace")).hexdigest()[:32]


def _share_button(answer: Response, command: InboundCommand, language: Language) -> Block:
    value = f"{_share_id(command)} {block_kit.clean(truncate(answer.line, 150))}"
    return block_kit.button_row(SHARE_ACTION_ID, value, SHARE.render(language))


def _copy_for_sharing(answer: Response, command: InboundCommand, packed: list[list[Block]]) -> Json:
    """Keep the report as it was shown: a press in an ephemeral message does not carry that message."""
    return {
        "id": _share_id(command),  # first, for `SqlOutbox.shareable`
        "user": command.account.user,
        "channel": command.channel,
        "line": answer.line,
        "action": answer.action,
        "verb": answer.subcommand,
        "cluster": answer.cluster,
        "includes": [*answer.includes],
        "moment": format_timestamp(command.at_us),
        "messages": [dict(block_kit.build_message("", blocks, command.at_us).payload) for blocks in packed],
    }


def _build_shared(answer: Response, byline: Text, command: InboundCommand, language: Language) -> list[OutboundMessage]:
    """Build the public copy of a report, below the name of the user who shares it."""
    words = block_kit.cell_text(byline, language)
    heading = block_kit.rich(*block_kit.localize_dates(words), text=words)
    first, *rest = answer.shared
    first = {**first, "text": f"{escape(words)}\n{first['text']}", "blocks": [heading.block, *first["blocks"]]}
    route = _ReplyRoute(command, {"response_type": "in_channel"})
    failure = _NOT_SHARED if not rest else _PART_NOT_SHARED
    notice = _build_message(render_refusal(failure, language), route)
    if not command.reply_url:
        return [notice]
    private: Json = {key: notice.payload[key] for key in ("text", "blocks")}
    return [_address({**payload, IF_PRIVATE_KEY: private}, route) for payload in (first, *rest)]


def _build_interim(answer: Response, command: InboundCommand, language: Language) -> OutboundMessage:
    """Build a private progress message. It replaces nothing, so it cannot overwrite the answer if it arrives late."""
    footer = block_kit.context(_footer_text(answer, command))
    marked = Block({**footer.block, "block_id": command.interim_id}, footer.text)
    blocks = [*split_messages(_render_response(answer, command, language), language)[0], marked]
    if command.view_id:
        return _build_modal_reply(blocks, [], command, language)
    return _build_message(blocks, _ReplyRoute(command, {}))


def _render_response(answer: Response, command: InboundCommand, language: Language) -> list[Block]:
    if answer.report is not None:
        return render_report(answer.report, language, answer.cluster or "", render_accept_button(answer, language))
    if answer.submitted and answer.message:
        notice = block_kit.paragraph(answer.notice.render(language)) if answer.notice else []
        return [*render_submitted(answer.submitted, answer.message, language), *notice]
    if answer.duplicate:
        return render_duplicate(answer.duplicate, language)
    return _render_message(answer, command, language)


def _render_message(answer: Response, command: InboundCommand, language: Language) -> list[Block]:
    if answer.refusal is None and answer.message is not None:
        return block_kit.headline(Severity.NOTE, answer.message, language)
    if answer.offers and answer.refusal is not None:
        return block_kit.headline(Severity.NOTE, answer.refusal, language)
    if answer.is_incomplete and len(answer.line) <= VALUE_MAX:
        return [
            *block_kit.headline(Severity.NOTE, INCOMPLETE.format(line=truncate(command.line, 60)), language),
            _form_button(answer.line, language),
        ]
    return [*render_refusal(answer.refusal, language), *render_reason_button(answer, language)]


def _form_button(line: str, language: Language) -> Block:
    """Render a button that reopens the command form, in case it was closed or failed to open in time."""
    label = FILL_IN.render(language)
    button: Json = {
        "type": "button",
        "action_id": FORM_ACTION_ID,
        "text": {"type": "plain_text", "text": label},
        "value": line,
    }
    return Block({"type": "actions", "elements": [button]}, label)


def render_report(told: Report, language: Language, cluster: str, override: Sequence[Block] = ()) -> list[Block]:
    """Render a report. `cluster`, if not empty, is added to its buttons. `override` follows the offer of `--accept`."""
    if told.brief:
        blocks = render_brief(told, told.brief, language, cluster)
    else:
        blocks = _render_full(told, language, cluster, override)
    return block_kit.with_web_links(clarify_buttons(blocks, language), told.links, language)


def _render_full(report: Report, language: Language, cluster: str, override: Sequence[Block]) -> list[Block]:
    blocks = block_kit.headline(report.level, report.headline, language)
    lead, others = split_lead(report, language)
    code = [block for lines in report.code for block in block_kit.code(lines, language)]
    if lead:
        blocks += block_kit.lead_details(replace(lead, details=""), language)
    if report.code_first:
        blocks += code
    if lead:
        blocks += block_kit.suggestion_button(lead.finding, cluster, language) + block_kit.paragraph(lead.details)
    if report.summary:
        blocks += block_kit.paragraph(report.summary.render(language))
    pairs = render_pairs(report, language)
    findings: list[Block] = []
    ordered = end_with_override(others)
    for finding, following in zip_longest(ordered, ordered[1:]):
        findings += _render_finding(finding, following, cluster, language)
        findings += override if finding.code == CAN_ACCEPT.code else ()
    blocks += findings + pairs if report.findings_first else pairs + findings
    blocks += render_sections(report.sections, language)
    for number, table in enumerate(report.tables):
        blocks += (block_kit.plain_table if number else block_kit.table)(table, language)
    if not report.code_first:
        blocks += code
    buttons = {ask: block_kit.command_button(ask, cluster, language) for ask in report.commands}
    in_full = {f"{slash_command()} {ask}" for ask, button in buttons.items() if button and label_shows(ask, language)}
    blocks += block_kit.next_steps(tuple(step for step in report.next if step.render("en") not in in_full), language)
    blocks += [block for button in buttons.values() for block in button]
    return blocks + block_kit.navigation_buttons(report.buttons, language)


def _render_finding(finding: Finding, following: Finding | None, cluster: str, language: Language) -> list[Block]:
    """Give the same advice once for consecutive refusals, and leave a bare command to its button."""
    fix = finding.fix.render(language) if finding.fix else ""
    without_fix = block_kit.finding(replace(finding, fix=None), language)
    is_repeated = following and following.fix and following.fix.render(language) == fix
    if finding.blocks and following and is_repeated and following.command == finding.command:
        return without_fix
    button = block_kit.suggestion_button(finding, cluster, language)
    if button and fix == f"{slash_command()} {finding.command}" and label_shows(finding.command, language):
        return [*without_fix, *button]
    return [*block_kit.finding(finding, language), *button]


def render_refusal(why: Text | None, language: Language) -> list[Block]:
    return block_kit.headline(Severity.BAD, why or NO_RESPONSE, language)


def split_messages(drawn: list[Block], language: Language) -> list[list[Block]]:
    """Distribute blocks over messages. If there are too many messages, replace the middle ones with a notice."""
    packed: list[list[Block]] = [[]]
    for block in drawn:
        (part,) = block_kit.fit_message([block])
        if packed[-1] and not _fits(packed[-1], part):
            packed.append([])
        packed[-1].append(part)
    if len(packed) <= MESSAGES_MAX:
        return packed
    first, middle, last = packed[: MESSAGES_MAX - 2], packed[MESSAGES_MAX - 2 : -2], packed[-2:]
    lines = sum(block.text.count("\n") + 1 for message in middle for block in message)
    notice = block_kit.context(LEFT_OUT.format(lines=lines).render(language))
    return [*first, [notice, *last[0]], last[1]]


def _fits(message: list[Block], part: Block) -> bool:
    return (
        len(message) < BLOCKS_MAX
        and sum(block.size for block in [*message, part]) <= CHARACTERS_MAX
        and sum(block.json_size for block in [*message, part]) <= block_kit.MESSAGE_JSON_MAX
        and not (part.is_table and any(p.is_table for p in message))
    )


@dataclass(frozen=True)
class _ReplyRoute:
    """The command being answered and the response_url flags for one message of the reply."""

    asked: InboundCommand
    flags: dict[str, Json]


def _choose_route(command: InboundCommand, number: int, *, is_public: bool) -> _ReplyRoute:
    """Choose the flags of one message. Only the first may replace the message whose button was clicked."""
    flags: dict[str, Json] = {"replace_original": True} if command.replaces and not number else {}
    # Nobody else reads a direct conversation, where an ephemeral answer would vanish and leave the question.
    return _ReplyRoute(command, flags | ({"response_type": "in_channel"} if is_public or command.is_direct else {}))


def _build_message(message: list[Block], route: _ReplyRoute) -> OutboundMessage:
    return _address(block_kit.message_payload(message), route)


def _address(payload: dict[str, Json], route: _ReplyRoute) -> OutboundMessage:
    command = route.asked
    here = f"{command.channel or command.account.user}/{command.account.user}"
    if command.thread:
        payload = {**payload, THREAD_KEY: command.thread}
    elif command.is_message:
        payload = {**payload, ANSWERS_KEY: command.key.removeprefix(MESSAGE)}
    if command.reply_url:
        return OutboundMessage("response", f"{command.reply_url} {here}", payload | route.flags, command.at_us)
    return OutboundMessage("ephemeral", here, payload | route.flags if command.is_message else payload, command.at_us)


def _footer_text(answer: Response, command: InboundCommand) -> str:
    if command.act is not None:
        return truncate(command.act.request_id) or EMPTY
    is_ack_button = answer.action == ACK and not command.is_typed  # its line has finding codes
    line = f"{slash_command()} {ACK if is_ack_button else truncate(command.line, 200)}".rstrip()
    return f"{answer.cluster} · {line}" if answer.cluster else line


INCOMPLETE = Text("“{line}” needs more arguments. Enter them in the form.")
_NOT_READ = Text("Left out as quoted, struck through or on a further line: “{words}”")
SHARE = Text("Share in channel")
_NOT_SHARED = Text(
    "The report was not shared: Slack did not accept it. Run the command again, then share the new report."
)
_PART_NOT_SHARED = Text(
    "Part of the report was not shared: Slack did not accept it. Run the command again, then share the new report."
)
_TASKS_FOLLOW = Text("Proxmox's own tasks follow, visible only to you")
_TASKS_FOLLOW_IN_DM = Text("Proxmox's own tasks follow in a direct message")
_ANSWER_IN_DM = Text("The answer could not be shown here, so it was sent to you in a direct message")
_TASKS_NOT_READ = Text("Proxmox's tasks could not be sent. Run the command again.")
_OPEN_FORM = Text("Open the form")
FILL_IN = Text("Fill in the form")
CHART_IN_CHANNEL = Text("The chart will be posted here")
CHART_IN_DM = Text("The chart will be sent to you in a direct message")
NO_RESPONSE = Text("The command could not be completed")
LEFT_OUT = Text(
    "… {lines} {lines:line|lines} omitted to fit Slack's limit. For the full output, use pve-cluster-bot do"
)
