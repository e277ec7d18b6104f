"""API endpoints under /cluster/ha."""

import hashlib

from .files import read
from .ha import RESOURCES, resources
from .ha_status import rows


def _resources():
    digest = hashlib.sha1(read(RESOURCES).encode()).hexdigest()
    return [
        {"sid": sid, "type": sid[:2], "digest": digest, **_numbers(keys)} for sid, keys in sorted(resources().items())
    ]


def _numbers(keys: dict[str, str]):
    return {key: int(value) if value.isdigit() else value for key, value in keys.items()}


ANSWERS = {"/cluster/ha/resources": _resources, "/cluster/ha/status/current": rows}
