"""Parse and hash an answer of a node only once. The site repeats the same object until the cluster changes."""

from contextlib import contextmanager
from copy import copy
from unittest.mock import patch

from bot.commands.reads import read_runner

_MAX_REMEMBERED = 3000


@contextmanager
def cached_parsing():
    with (
        patch.object(read_runner, "_parse_once", _cache(read_runner._parse_once, copy)),
        patch.object(read_runner, "_digest", _cache(read_runner._digest, lambda digest: digest)),
    ):
        yield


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
