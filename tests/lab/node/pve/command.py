"""Output, error handling and the entry point shared by all commands."""

import os
import sys


class CommandError(Exception):
    """A fatal error, with its message and exit code."""

    def __init__(self, message: str, exit_code: int = 255) -> None:
        super().__init__(message)
        self.exit_code = exit_code


def main(name: str, run) -> None:
    """Call `run` with the arguments and exit with its result."""
    os.environ.update(PATH="/sbin:/bin:/usr/sbin:/usr/bin", HOME="/root")
    os.umask(0o022)
    if os.geteuid():
        sys.exit("please run as root")
    exit_code = _exit_code(name, run)
    sys.stdout.flush()
    sys.exit(exit_code)


def _exit_code(name: str, run) -> int:
    try:
        return run(sys.argv[1:]) or 0
    except CommandError as failure:
        warn(str(failure))
        return failure.exit_code
    except BrokenPipeError:
        return 141
    except OSError as error:
        warn(f"{error.filename or name}: {error.strerror or error}")
        return error.errno or 255


def echo(text: str = "", end: str = "\n") -> None:
    sys.stdout.write(text + end)
    sys.stdout.flush()


def echo_json(value, form: str | None) -> None:
    """Print JSON, indented unless `form` (the `--output-format`) is `json`."""
    import json

    compact = form == "json"
    separators = (",", ":") if compact else (",", " : ")
    echo(json.dumps(value, sort_keys=True, separators=separators, indent=None if compact else 3))


def warn(text: str) -> None:
    sys.stdout.flush()
    sys.stderr.write(text + "\n")
    sys.stderr.flush()
