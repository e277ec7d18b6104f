"""Type phrases at the demo's pve-prod, in process."""

import re
from dataclasses import replace
from types import SimpleNamespace

from bot.app.factories.base import all_actions
from bot.commands.phrases.answer import answer_line
from bot.commands.replies.help import with_help
from bot.core.action import Report, Severity
from bot.core.i18n import verbatim
from bot.core.plan import Host
from bot.demo.cluster.simulated import SimulatedCluster, pve_prod
from tests.support.builders import ALICE
from tests.support.in_process import ACTIONS, OPT_IN_RULES
from tests.support.processors import make_processor
from tests.support.simulated_nodes import SimulatedNodes

_NOW_US = 1_798_106_400_000_000  # Thursday 2026-12-24 10:00 UTC


def demo_processor(rules=OPT_IN_RULES):
    """Commands that need the database, such as `requests`, are parsed and authorized, and get an empty report."""
    cluster = replace(
        SimulatedNodes(SimulatedCluster(pve_prod())).as_cluster("pve-prod"),
        executor=SimpleNamespace(host=lambda node: Host(f"root@{node}:22", f"SHA256:{node}")),
    )
    own = dict.fromkeys(all_actions().keys() - ACTIONS.keys(), lambda *_: Report(Severity.NOTE, verbatim("empty")))
    return make_processor(
        {cluster.name: cluster}, with_help(all_actions()), rules, local_handlers=own, now_us=lambda: _NOW_US
    )


def outcome(phrase, processor=None):
    """Return "run LINE", "offer LINE; LINE", "form LINE", "request LINE", or "say MESSAGE" with any offers."""
    answer = answer_line(processor or demo_processor(), phrase, ALICE)
    if answer.refusal is None or answer.is_incomplete:
        return f"{'request' if answer.proposal else 'form' if answer.is_incomplete else 'run'} {answer.line}"
    message, offers = answer.refusal.render("en"), "; ".join(answer.offers)
    return f"offer {offers}" if message.startswith("Nothing was run.") else f"say {message} {offers}".strip()


def unused_words(phrase, processor):
    """Return the words that the reply names as not used."""
    answer = answer_line(processor, phrase, ALICE)
    notices = "\n".join(text.render("en") for text in (answer.understood, answer.refusal) if text)
    return re.findall("“(.*?)”", notices.partition("Words not used: ")[2])
