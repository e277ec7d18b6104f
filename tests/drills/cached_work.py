"""Do the bot's costly computations once: parsing and hashing a node's answer, and measuring a plan's forms.

The site repeats an answer, as the same object, until the cluster changes.
"""

from contextlib import contextmanager
from copy import copy
from unittest.mock import patch

from bot.commands.reads import read_runner
from bot.slack.handlers import buttons
from bot.slack.views import modals, request_card

_MAX_REMEMBERED = 3000


@contextmanager
def cached_work():
    fits_in_modal = _cache_by_plan(modals.fits_in_modal)
    with (
        patch.object(request_card, "fits_in_modal", fits_in_modal),
        patch.object(buttons, "fits_in_modal", fits_in_modal),
        patch.object(read_runner, "_parse_once", _cache(read_runner._parse_once, copy)),
        patch.object(read_runner, "_digest", _cache(read_runner._digest, lambda digest: digest)),
    ):
        yield


def _cache_by_plan(function):
    known = {}

    def cached(request):
        if request.plan_hash not in known:
            known[request.plan_hash] = function(request)
        return known[request.plan_hash]

    return cached


def _cache(function, hand_out):
    known = {}

    def cached(subject, output, *args):
        key = subject, id(output)
        entry = known.get(key)
        if entry is None:
            if len(known) > _MAX_REMEMBERED:
                known.clear()
            entry = known[key] = function(subject, output, *args), output  # keeps its ID in use
        return hand_out(entry[0])

    return cached
