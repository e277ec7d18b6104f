"""The stand-in settings passed to `Lab.up`."""

from .files import LAB, load

_KNOWN: dict[str, object] = {}  # `functools.cache` takes long to import


def setting(name: str, default=None):
    if not _KNOWN:
        _KNOWN.update(load(f"{LAB}/lab.json"))
    return _KNOWN.get(name, default)
