"""Forwarding of ledger events to other systems, in order and at least once."""

from bot.connectors.event_sinks.errors import SinkError
from bot.connectors.event_sinks.forwarder import EventForwarder
from bot.connectors.event_sinks.syslog_tls import SyslogTlsSink
from bot.connectors.event_sinks.webhook import WebhookSink

__all__ = ["EventForwarder", "SinkError", "SyslogTlsSink", "WebhookSink"]
