"""A node's host name and its entry in its local corosync.conf."""

import re
from dataclasses import dataclass
from typing import ClassVar, Self

from bot.cluster.conf.model import CorosyncConf
from bot.cluster.conf.recorded import filter_conf
from bot.cluster.parsing import filters
from bot.cluster.parsing.masks import COROSYNC_CONF
from bot.core.action import CommandResult, Json, ParseError
from bot.core.masks import Masks

CONF = "/etc/corosync/corosync.conf"
_HOST = "/proc/sys/kernel/hostname"
_LIMIT = 900_000
_HEADER = re.compile(r"^==> (\S+) <==\n", re.MULTILINE)


@dataclass(frozen=True)
class Identity:
    """The node name (the first label of the host name) and the local corosync.conf, if there is one."""

    # Unlike cat, `head -v` labels each file.
    ARGV: ClassVar[tuple[str, ...]] = ("head", "-v", "-c", str(_LIMIT), _HOST, CONF)
    MASKS: ClassVar[Masks] = COROSYNC_CONF
    RECORDED: ClassVar[filters.Filter] = filters.files(
        {"/proc/sys/kernel/hostname": filters.unchanged, CONF: filter_conf}
    )

    host: str
    conf: CorosyncConf | None = None

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        before, *parts = _HEADER.split(output.stdout)
        files = dict(zip(parts[::2], parts[1::2], strict=True))
        if before or not files.get(_HOST, "").strip():
            raise ParseError(f"line 1: {output.stdout[:80]!r}")
        if output.truncated:
            raise ParseError("truncated output")
        if CONF not in files and "No such file or directory" not in output.stderr:
            raise ParseError(f"exit {output.exit}: {output.stderr.strip()[:200]!r}")
        host = files[_HOST].strip().partition(".")[0]
        return cls(host, CorosyncConf.from_text(files[CONF]) if CONF in files else None)

    @property
    def cluster(self) -> str:
        return self.conf.name if self.conf else ""

    def preconditions(self, node: str) -> dict[str, Json]:
        """Return the preconditions that every change to this node needs. `node` is its name in the bot's config."""
        return {"cluster": self.cluster, "config_version": self.conf.version if self.conf else 0, "node": node}

    @property
    def node_id(self) -> int | None:
        """The node's ID in its own file; None if it is not listed."""
        nodes = self.conf.nodes if self.conf else {}
        return next((node.id for name, node in nodes.items() if name == self.host), None)
