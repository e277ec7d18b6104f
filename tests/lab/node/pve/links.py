"""Parse and format pvecm's link options."""

from .addresses import own_ip
from .arguments import LINKS
from .command import echo


def links_of(options) -> dict[int, tuple[str, str]]:
    """{number: (address, priority)}; a link is `ADDRESS` or `address=ADDRESS,priority=NUMBER`."""
    found = {}
    for key in sorted(set(options) & set(LINKS)):
        words = (word if "=" in word else f"address={word}" for word in options[key].split(","))
        parts = dict(word.split("=", 1) for word in words)
        found[int(key.removeprefix("link"))] = (parts.get("address", ""), parts.get("priority", ""))
    return found


def addnode_args(links: dict[int, tuple[str, str]]) -> list[str]:
    """Return the link arguments for `pvecm addnode`."""
    if links:
        return [word for number, (address, _) in links.items() for word in (f"--link{number}", address)]
    echo(f"No cluster network links passed explicitly, fallback to local node IP '{own_ip()}'")
    return ["--new_node_ip", own_ip()]
