"""The warning for a released name."""

import sys
import warnings


def warn(old: str, new: str) -> None:
    """Warn at the line of the caller that used the old name."""
    frame, level = sys._getframe(), 1
    while frame.f_back and frame.f_globals.get("__name__", "").startswith((__package__, "importlib", "dataclasses")):
        level += "_bootstrap" not in frame.f_code.co_filename  # `warnings` does not count these frames
        frame = frame.f_back
    warnings.warn(f"{old} is deprecated; use {new}".replace(":", "."), DeprecationWarning, stacklevel=level)
