"""Lists of names in messages."""

import pytest

from bot.core.names import abbreviate, format_list


@pytest.mark.parametrize(("names", "shown"), [("", ""), ("ab", "a, b"), ("abc", "a, b (+1)")])
def test_names_beyond_the_limit_are_counted(names, shown):
    assert abbreviate([*names], 2) == shown


def test_card_lists_twelve_names():
    assert format_list([*"abcdefghijklmn"]) == "a, b, c, d, e, f, g, h, i, j, k, l (+2)"
