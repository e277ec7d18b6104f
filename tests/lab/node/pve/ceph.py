"""`ceph node ls`, in JSON."""

import json

from .command import CommandError, echo
from .osds import osds


def run(args: list[str]) -> None:
    words = [word for word in args if not word.startswith("-") and not word.isdigit() and word != "json"]
    found = osds()
    if not found:
        raise CommandError(
            "Error initializing cluster client: ObjectNotFound('RADOS object not found (error calling conf_read_file)')",
            1,
        )
    if words != ["node", "ls"]:
        raise CommandError("no valid command found\nError EINVAL: invalid command", 22)
    echo("\n" + json.dumps({"mon": {}, "osd": found, "mds": {}, "mgr": {}}))
