"""A backup lock is stale only if no backup task can hold it."""

import pytest

from bot.cluster.health.guests.locks import check_backup_locks
from bot.cluster.pve.guests.index import GuestEntry, GuestIndex
from bot.cluster.pve.tasks.history import TaskEntry, TaskHistory
from bot.cluster.work import NO_WORK
from bot.commands.replies.suggestions import extract_command
from tests.support.in_process import ACTIONS

NOW_S = 1_800_000_000


def tasks(id_, ended_s):
    return {"pve01": TaskHistory((TaskEntry("", "pve01", "vzdump", id_, "root@pam", 0, ended_s),), asked_at_s=NOW_S)}


@pytest.mark.parametrize(
    ("lock", "histories", "is_stale"),
    [
        ("backup", tasks("100", NOW_S - 3600), True),
        ("backup", tasks("101", None), True),
        ("backup", tasks("100", None), False),
        ("backup", tasks("", None), False),
        ("backup", tasks("100", NOW_S - 2), False),
        ("backup", {}, False),
        ("snapshot", tasks("100", NOW_S - 3600), False),
        ("", tasks("100", NOW_S - 3600), False),
    ],
)
def test_stale_lock_offers_unlock(lock, histories, is_stale):
    found = check_backup_locks(GuestIndex({100: GuestEntry(100, "qemu", "pve01", lock=lock)}), NO_WORK, histories)
    assert [extract_command(finding.fix, ACTIONS) for finding in found] == ["guest unlock 100"] * is_stale
