"""`pvecm updatecerts`: generate a node's files in /etc/pve."""

import os
import time

from .base_files import fill_if_empty
from .certificates import OWN, make_own, make_root_ca
from .command import CommandError, echo
from .locks import lab_lock
from .members import is_quorate
from .root_keys import merge_keys
from .settings import setting


def update_when_quorate(*, is_forced: bool, is_silent: bool) -> None:
    """Wait for quorum and update. With `is_silent`, a timeout is not an error."""
    if is_quorate() or _becomes_quorate():
        update(is_forced=is_forced, is_silent=is_silent)
    elif not is_silent:
        raise CommandError(
            "got timeout when trying to ensure cluster certificates and base file hierarchy is set up "
            "- no quorum (yet) or hung pmxcfs?",
            4,
        )


def _becomes_quorate() -> bool:
    """Return whether quorum arrives before the timeout."""
    end = time.monotonic() + setting("updatecerts_timeout", 80)
    while time.monotonic() < end:
        time.sleep(0.1)
        if is_quorate():
            return True
    return False


def update(*, is_forced: bool = False, is_silent: bool = False) -> None:
    """Create the CA and node certificate and merge SSH keys. `is_forced` replaces an existing certificate."""
    lock = lab_lock("certs")
    fill_if_empty()
    shows = is_forced and not is_silent
    if shows:
        echo("(re)generate node files")
    is_new = make_root_ca()
    if shows:
        echo("generate new node certificate")
    if is_forced or is_new or not os.path.exists(OWN):
        make_own()
    merge_keys()
    os.close(lock)
