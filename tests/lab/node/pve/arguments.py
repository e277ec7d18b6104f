"""Parse and validate arguments as the real pvecm does."""

from .command import CommandError, warn
from .options import split

LINKS = dict.fromkeys((f"link{number}" for number in range(8)), "link")
SYNTAX = {  # command: (its arguments, its options), each with its kind; a number is an integer's minimum
    "qdevice remove": ({}, {}),
    "qdevice setup": ({"address": "address"}, {"force": "bool", "network": "text"}),
    "addnode": (
        {"node": "node"},
        {"apiversion": "0", "force": "bool", "new_node_ip": "text", "nodeid": "1", "votes": "0", **LINKS},
    ),
    "apiver": ({}, {}),
    "create": ({"clustername": "cluster"}, {"nodeid": "1", "token-coefficient": "0", "votes": "1", **LINKS}),
    "delnode": ({"node": "node"}, {}),
    "add": (
        {"hostname": "text"},
        {"fingerprint": "fingerprint", "force": "bool", "nodeid": "1", "use_ssh": "bool", "votes": "0", **LINKS},
    ),
    "expected": ({"expected": "1"}, {}),
    "keygen": ({"filename": "text"}, {}),
    "nodes": ({}, {}),
    "status": ({}, {}),
    "updatecerts": ({}, {"force": "bool", "silent": "bool", "unmerge-known-hosts": "bool"}),
}
NODE_NAME = r"[a-zA-Z0-9](?:[a-zA-Z0-9-]*[a-zA-Z0-9])?"
NO_NODE = "invalid format - value does not look like a valid node name\n"
FORMATS = {  # kind: (pattern, error message)
    "node": (NODE_NAME, NO_NODE),
    "cluster": (NODE_NAME, NO_NODE),
    "address": (
        r"\d+\.\d+\.\d+\.\d+|[0-9a-fA-F:]*:[0-9a-fA-F:]*",
        "invalid format - value does not look like a valid IP address\n",
    ),
    "fingerprint": (r"(?:[A-Fa-f0-9]{2}:){31}[A-Fa-f0-9]{2}", "value does not match the regex pattern"),
}
YES, NO = ("1", "yes", "on", "true"), ("0", "no", "off", "false")


def usage(name: str) -> str:
    places, options = SYNTAX[name]
    return f"pvecm {name} {' '.join(f'<{place}>' for place in places)}" + (" [OPTIONS]" if options else "")


def parse(name: str, args: list[str]):
    """Return positional arguments and options. Accept `--key value`, `--key=value`, `-key` and unique prefixes."""

    def option(beginning: str, value: str | None, rest: list[str]):
        key = _full_name(name, beginning)
        return key, _value(name, key, value, rest)

    values, options = split(args, option)
    _check(name, values, options)
    return values, options


def _check(name: str, values: list[str], options) -> None:
    places, known = SYNTAX[name]
    if len(values) != len(places):
        count = "not enough" if len(values) < len(places) else "too many"
        raise CommandError(f"400 {count} arguments\n{usage(name)}")
    kinds, given = places | known, dict(zip(places, values, strict=True)) | options
    problems = sorted(f"{key}: {problem}" for key in given if (problem := _problem(kinds[key], given[key])))
    if problems:
        raise CommandError("\n".join(["400 Parameter verification failed.", *problems, usage(name)]))


def _full_name(name: str, beginning: str) -> str:
    known = SYNTAX[name][1]
    found = [key for key in known if key.startswith(beginning)]
    if beginning in known:
        return beginning
    if len(found) == 1:
        return found[0]
    if found:
        raise _unable(name, f"Option {beginning} is ambiguous ({', '.join(sorted(found))})")
    raise _unable(name, f"Unknown option: {beginning}")


def _value(name: str, key: str, given: str | None, rest: list[str]) -> str | bool:
    """Return the value after `=` or in the next argument. Boolean values are optional."""
    if SYNTAX[name][1][key] == "bool":
        if given is None:
            given = rest.pop(0) if rest and rest[0].lower() in YES + NO else "1"
        return given.lower() in YES
    if given is None and not rest:
        raise _unable(name, f"Option {key} requires an argument")
    return rest.pop(0) if given is None else given


def _unable(name: str, problem: str) -> CommandError:
    warn(problem)
    return CommandError(f"400 unable to parse option\n{usage(name)}")


def _problem(kind: str, value: str) -> str | None:
    if kind.isdigit():
        return _integer_problem(int(kind), value)
    if kind == "cluster" and len(value) > 15:
        return "value may only be 15 characters long"
    if kind not in FORMATS:
        return None
    import re

    pattern, problem = FORMATS[kind]
    return None if re.fullmatch(pattern, value) else problem


def _integer_problem(minimum: int, value: str) -> str | None:
    if not value.removeprefix("-").isdecimal():
        return f"type check ('integer') failed - got '{value}'"
    return f"value must have a minimum value of {minimum}" if int(value) < minimum else None
