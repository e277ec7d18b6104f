"""`python -m tests.chaos.freezing_bot POINT MARKER WORDS`: run the bot, and stop it with SIGSTOP inside one write.

POINT is `KIND` or `KIND/batch`: the first audit event of that kind has been appended, but not committed.
With `/batch` the process stops in the middle of a pipeline, as it can in psycopg's executemany.
Only the process that creates the file MARKER stops.
"""

import runpy
import signal
import sys
from pathlib import Path

from sqlalchemy import Engine, event


def main():
    kind, _, batch = sys.argv[1].partition("/")
    marker = Path(sys.argv[2])

    @event.listens_for(Engine, "after_cursor_execute", named=True)
    def freeze(cursor, statement, parameters, **_):
        if marker.exists() or not (statement.startswith("INSERT INTO audit_event") and parameters["kind"] == kind):
            return
        marker.touch()
        if batch:
            with cursor.connection.pipeline():
                cursor.connection.execute("SELECT 1").fetchall()
                signal.raise_signal(signal.SIGSTOP)
        else:
            signal.raise_signal(signal.SIGSTOP)

    sys.argv = ["bot", *sys.argv[3:]]
    runpy.run_module("bot", run_name="__main__", alter_sys=True)


if __name__ == "__main__":
    main()
