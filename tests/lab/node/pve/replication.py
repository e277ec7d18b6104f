"""Parse storage replication jobs."""

import re

from .files import PVE, read
from .guests import all_guests

FILE = f"{PVE}/replication.cfg"


def jobs():
    guests = all_guests()
    return [
        _job(int(head[1]), int(head[2]), section, guests)
        for section in re.split(r"\n(?=local:)", read(FILE))
        if (head := re.match(r"local: (\d+)-(\d+)", section))
    ]


def _job(vmid: int, number: int, section: str, guests: dict[int, tuple[str, str]]):
    keys = dict(line.strip().partition(" ")[::2] for line in section.splitlines()[1:] if line.strip())
    source = guests.get(vmid, ("",))[0]
    return {"id": f"{vmid}-{number}", "guest": vmid, "jobnum": number, "type": "local", "source": source, **keys}
