"""`python -m bot.ledger.batch_verify FD`: reads a part of a ledger. Its `Share` comes in there, what it says of each span goes out."""

from __future__ import annotations

import gc
import sys
from multiprocessing.connection import Connection


def main() -> None:
    gc.disable()  # of what is read nothing refers to itself
    with Connection(int(sys.argv[1])) as asker:
        for one in asker.recv().read():
            asker.send(one)


main()
