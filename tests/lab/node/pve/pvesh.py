"""The `pvesh` command. Only the requested part of the API is imported."""

import os
import re

from .arguments import NODE_NAME
from .command import CommandError, echo_json
from .files import NODE
from .members import listed, require_daemon
from .options import split

VERBS = ("get", "ls", "create", "set", "delete", "usage")


def run(args: list[str]) -> None:
    words, options = split(args)
    if not words:
        raise CommandError("ERROR: no command specified")
    if len(words) == 1 or words[0] not in VERBS:
        raise CommandError("400 not enough arguments\npvesh get <api_path> [OPTIONS] [FORMAT_OPTIONS]")
    require_daemon()
    method, path = words[0], "/" + words[1].strip("/")
    found = re.match(rf"/nodes/({NODE_NAME})(?:/|$)", path)
    if found and found[1] != NODE:
        _proxy_to(found[1], args)
    if method == "get":
        echo_json(_answer(path, options), options.get("output-format"))
    elif method == "delete" and (member := re.fullmatch(rf"/cluster/config/nodes/({NODE_NAME})", path)):
        from .removing import remove

        remove(member[1])
    elif method == "delete" and path.startswith(f"/nodes/{NODE}/tasks/"):
        from .shutdown_tasks import end

        end(path.rpartition("/")[2])
    else:
        raise CommandError(f"No '{method}' handler defined for '{path}'", 1)


def _proxy_to(node: str, args: list[str]) -> None:
    """Replace this process with pvesh on another node."""
    if node not in listed():
        raise CommandError(f"no such cluster node '{node}'")
    from .programs import remote_argv

    argv = remote_argv(node, "pvesh", *args)
    os.execv(argv[0], argv)


def _answer(path: str, options: dict[str, str]):
    if content := re.fullmatch(rf"/nodes/{NODE}/storage/([^/]+)/content", path):
        from .backup_archives import archives

        return archives(content[1])
    if path.startswith(f"/nodes/{NODE}/"):
        from .api_node import answer

        return answer(path)
    if path == "/cluster/resources":
        from .api_resources import resources

        return resources(options.get("type"))
    if path.startswith("/cluster/config/"):
        from .api_config import ANSWERS
    elif path.startswith("/cluster/ha/"):
        from .api_ha import ANSWERS
    else:
        from .api_cluster import ANSWERS
    if path not in ANSWERS:
        raise CommandError(f"No 'get' handler defined for '{path}'", 1)
    return ANSWERS[path]()
