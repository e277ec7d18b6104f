"""The alert names five guests, and counts the rest."""

import pytest

from bot.cluster.impact.outlook import describe_outlook
from bot.core.wording.guest_label import guest_label


@pytest.mark.parametrize(
    ("by_node", "words"),
    [
        (
            [{"restarts": ["web2"], "manual": ["db", "wiki", "dns2"]}],
            "db, wiki and dns2 stay down until you recover them. HA restarts web2.",
        ),
        (
            [{"manual": [*"abc"], "restarts": [*"xyz"]}, {"manual": [*"def"]}],
            "a, b, c, d and 2 more stay down until you recover them. HA restarts x and 2 more.",
        ),
        ([{"no-disks": ["db"]}], "db stays down: no online node has all its disks. For a restore, see the impact."),
    ],
)
def test_guests_that_need_a_person_come_first(by_node, words):
    assert describe_outlook(by_node).render("en") == words


def test_nothing_is_said_without_guests():
    assert describe_outlook([{}]) is None


@pytest.mark.parametrize(("name", "label"), [("VM 108", "108"), ("CT108", "108"), ("", "108"), ("db", "108 db")])
def test_label_has_the_id_once(name, label):
    assert guest_label(108, name) == label
