"""`pvecm addnode`: the member's side of a join."""

import re

from .command import CommandError, echo
from .conf_change import ConfChange, wait_until_loaded
from .links import links_of
from .members import require_quorum


def admit(name: str, options) -> None:
    require_quorum()
    links = {number: address for number, (address, _) in links_of(options).items()}
    if not links and "new_node_ip" not in options:
        raise CommandError("no links and no fallback ip (new_node_ip) given, cannot join cluster")
    with ConfChange() as change:
        nodes = change.conf["nodelist"]["node"]
        numbers = sorted(int(found[1]) for key in nodes[0] if (found := re.fullmatch(r"ring(\d)_addr", key)))
        links = links or _only_link(numbers, options["new_node_ip"])
        _check_addresses([node for node in nodes if node["name"] != name], links)
        _check_numbers(numbers, links)
        old: dict[str, str] = next((node for node in nodes if node["name"] == name), {})
        if old:
            _check_again(old, options)
            nodes.remove(old)
            change.leaves_lock = True
        id_ = options.get("nodeid") or old.get("nodeid")
        nodes.append(_entry(name, _free_id(nodes, id_), options.get("votes", "1"), links))
        nodes.sort(key=lambda node: node["name"])
    wait_until_loaded()


def _only_link(numbers: list[int], address: str) -> dict[int, str]:
    if len(numbers) > 1:
        raise CommandError(
            "no links given but multiple links found on other nodes, fallback only supported on single-link clusters"
        )
    return {numbers[0]: address}


def _check_addresses(others, links: dict[int, str]) -> None:
    for node in others:
        for key, value in node.items():
            if key.endswith("_addr") and value in links.values():
                raise CommandError(f"corosync: address '{value}' already used on link {key} by node '{node['name']}'")


def _check_numbers(numbers: list[int], links: dict[int, str]) -> None:
    if len(links) != len(numbers):
        raise CommandError(
            f"cluster has {len(numbers)} links, but only {len(links)} given "
            "at /usr/share/perl5/PVE/API2/ClusterConfig.pm line 375, <DATA> line 960."
        )
    for number in sorted({*numbers} ^ {*links}):
        if number in numbers:
            raise CommandError(f"corosync: link {number} exists in cluster config but wasn't specified for new node")
        raise CommandError(f"corosync: link {number} specified for new node doesn't exist in cluster config")


def _check_again(old, options) -> None:
    """Allow re-adding a listed node only by force, with the same ID and votes."""
    is_same = all(
        options.get(key, old[entry]) == old[entry] for key, entry in (("nodeid",) * 2, ("votes", "quorum_votes"))
    )
    if not options.get("force") or not is_same:
        raise CommandError(f"can't add existing node '{old['name']}'")
    echo(f"forcing overwrite of configured node '{old['name']}'")


def _free_id(nodes, wanted: str | None) -> str:
    used = {node["nodeid"] for node in nodes}
    if wanted in used:
        raise CommandError(f"nodeid '{wanted}' already used")
    return wanted or next(id_ for id_ in map(str, range(1, 10000)) if id_ not in used)


def _entry(name: str, id_: str, votes: str, links: dict[int, str]) -> dict[str, str]:
    entry = {"name": name, "nodeid": id_, **{f"ring{number}_addr": address for number, address in links.items()}}
    return entry | ({"quorum_votes": votes} if votes != "0" else {})
