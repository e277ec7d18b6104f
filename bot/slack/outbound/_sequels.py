"""The sequel of a reply. The outbox holds only its description, and its content is read when it is delivered."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

from bot.approvals.messages import SEQUEL_KEY, OutboundMessage
from bot.core.action import Report
from bot.core.i18n import Language, UserError
from bot.slack.outbound.replies import render_refusal, render_report
from bot.slack.views import block_kit

SequelReader = Callable[[str], Report]
"""Build the report that a `Report.sequel` describes, or raise `UserError`."""


async def fill_sequel(message: OutboundMessage, read: SequelReader) -> OutboundMessage:
    # Not in the loop's few threads, which other deliveries need while this one waits for a node.
    pool = ThreadPoolExecutor(1, "sequel")
    try:
        return await asyncio.wrap_future(pool.submit(_fill, message, read))
    finally:
        pool.shutdown(wait=False)


def _fill(message: OutboundMessage, read: SequelReader) -> OutboundMessage:
    sequel = message.payload[SEQUEL_KEY]
    if not isinstance(sequel, dict):
        return message
    language: Language = "fr" if sequel["language"] == "fr" else "en"
    try:
        body = render_report(read(str(sequel["of"])), language, "")
    except UserError as refused:
        body = render_refusal(refused.text, language)
    content = block_kit.build_message("", [*body, block_kit.context(str(sequel["footer"]))], message.due_us)
    return replace(message, payload={**message.payload, **content.payload})
