"""Build the task that announces a lead of the bot's time."""

from __future__ import annotations

from functools import partial

from bot import store
from bot.approvals.messages import OutboundMessage
from bot.config.loader import Config
from bot.core.action import Finding
from bot.services.clock import now_us
from bot.services.clock_lead import INTERVAL_S, LeadAnnouncer
from bot.services.periodic import PeriodicTask
from bot.slack.views import block_kit
from bot.store.admin.clock_reset import announced_lead_us


def build_task(config: Config, requests: store.SqlRequestRepository) -> PeriodicTask:
    def render(finding: Finding) -> list[OutboundMessage]:
        blocks = block_kit.finding(finding, config.slack.language)
        return [block_kit.build_message(channel, blocks, now_us()) for channel in _channels(config)]

    record, announced_us = store.SqlLedger(requests.engine, now_us).record, partial(announced_lead_us, requests.engine)
    return PeriodicTask((LeadAnnouncer(requests.clock_lead_us, announced_us, record, render).check,), INTERVAL_S)


def _channels(config: Config) -> list[str]:
    """Return the audit channel, and each cluster's channel for alerts."""
    alerts = (
        (table.watch and table.watch.channel) or min(table.channels, default="") for table in config.clusters.values()
    )
    return sorted(filter(None, {config.audit.channel, *alerts}))
