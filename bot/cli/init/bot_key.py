"""Install the bot's key on a host, for every address from which the bot reaches that host's cluster."""

import re
from collections.abc import Collection, Mapping, Sequence
from contextlib import closing
from dataclasses import dataclass, field, replace
from pathlib import Path

from bot.app.factories.allowed_reads import allowed_reads
from bot.cli.init import files
from bot.cli.init.prompts import Prompts, tell, warn
from bot.cluster.host.ssh_keys import parse_key
from bot.connectors.ssh import enrollment, key_restrictions
from bot.connectors.ssh.admin import AdminSsh
from bot.connectors.ssh.checked_nodes import CheckedNodes
from bot.connectors.ssh.enrollment import DiscoveredNode, Discovery
from bot.connectors.ssh.key_copy import SURVEY
from bot.connectors.ssh.login import Login
from bot.connectors.ssh.nodes import SshNodes
from bot.core.action import CommandResult, RemoteCommand
from bot.core.i18n import Text, UserError
from bot.core.names import NodeName
from bot.services.clock import system_time_us

_ADDRESS = re.compile(r"[0-9A-Fa-f:.]+(%[\w.-]+)?")  # an unprivileged login's answer can end up in root's `from=`


@dataclass(frozen=True)
class Access:
    """The bot's login on one node: the address that the node sees, and the lines of root's authorized_keys."""

    source: str
    lines: Sequence[str]


def survey(logins: Mapping[NodeName, Login]) -> dict[NodeName, Access]:
    """Log in as the bot. Nodes that do not answer are left out."""
    # sudo drops SSH_CONNECTION
    plain = {name: replace(login, sudo=False, reader=None) for name, login in logins.items()}
    with closing(CheckedNodes(plain, allowed_reads(), now_us=system_time_us)) as nodes:
        answers = nodes.ask([RemoteCommand(name, SURVEY) for name in plain])
    return {
        answer.node: Access(source, [line for line in answer.stdout.splitlines() if _has_key(line, answer.key)])
        for answer in answers
        if isinstance(answer, CommandResult) and _ADDRESS.fullmatch(source := answer.stdout.partition(" ")[0])
    }


def _has_key(line: str, public_key: str) -> bool:
    key = None if line.lstrip().startswith("#") else parse_key(line)
    return key is not None and [key.type, key.blob] == public_key.split()[:2]


def login_problem(name: NodeName, login: Login) -> Text | None:
    with closing(SshNodes({name: login}, now_us=system_time_us)) as nodes:
        return nodes.probes()[0].problem


@dataclass(frozen=True)
class KeyInstaller:
    """Only ever appends to authorized_keys. `given` are the addresses from `--from`; without them, it detects them."""

    prompts: Prompts
    given: Sequence[str]
    _public_keys: dict[Path, str | None] = field(default_factory=dict, init=False)

    def sources(self, ssh: AdminSsh, found: Discovery, logins: Collection[Login], seen: Collection[str]) -> list[str]:
        """Return the addresses for `from=`, or none if they cannot be known.

        A join replaces a host's authorized_keys with the cluster's, so each line must suit all hosts.

        Args:
            ssh: The administrator's connection to the host.
            found: What the host reports.
            logins: The bot's logins on the cluster's hosts.
            seen: The addresses from which other hosts see the bot.
        """
        if self.given:
            return ",".join(self.given).split(",")
        has_jump = any(login.jump for login in logins)
        if ssh.is_proxied != has_jump:  # the host sees the administrator and the bot at different addresses
            return sorted(seen)
        routed = [] if has_jump else [DiscoveredNode(found.entry, x.host, x.port, True, frozenset()) for x in logins]
        return sorted({*seen, *enrollment.source_addresses(found.client_address, routed)})

    def install(self, ssh: AdminSsh, found: Discovery, login: Login, sources: Sequence[str]) -> str | None:
        """Authorize the key unless it is authorized for all `sources`. Return the line that was added.

        `login` must already trust the host's key.
        """
        public_key = self.public_key(login)
        if public_key is None:
            return None
        paths = enrollment.key_files(ssh, login.user, is_node=found.is_node)
        listed = enrollment.authorized_lines(ssh, public_key, paths)
        if all(listed):
            missing = [source for source in sources if not all(key_restrictions.allows(x, source) for x in listed)]
            if not missing:
                tell(ALREADY_INSTALLED)
                self._compare(paths[0], listed[0], public_key)
                return None
            if not found.is_writable or not all(map(key_restrictions.is_generated, listed[0])):
                line = key_restrictions.key_line(public_key, sources)
                warn(OTHER_OPTIONS.format(path=paths[0], installed=listed[0][0], line=line))
                return None
            tell(MORE_SOURCES.format(host=found.entry, sources=", ".join(missing)))
        elif _may_log_in_otherwise(login) and login_problem(found.entry, login) is None:
            tell(ALREADY_INSTALLED)
            return None
        line = key_restrictions.key_line(public_key, sources or fallback_sources(ssh, found, login))
        self._confirm(found, login, paths[0], line)
        enrollment.append_line(ssh, line, paths, login.user)
        tell(INSTALLED)
        return line

    def _compare(self, path: str, installed: Sequence[str], public_key: str) -> None:
        """Report a line that allows more than `--from` asks for."""
        line = key_restrictions.key_line(public_key, self.given)
        if self.given and all(old_line.split()[:3] != line.split()[:3] for old_line in installed):
            warn(OTHER_OPTIONS.format(path=path, installed=installed[0], line=line))

    def _confirm(self, discovery: Discovery, login: Login, path: str, line: str) -> None:
        if login.user == "root" and not discovery.is_writable:
            raise UserError(NO_QUORUM.format(node=discovery.entry))
        text = WILL_INSTALL if discovery.cluster and login.user == "root" else WILL_INSTALL_ON_HOST
        tell(text.format(path=path, sources=line.split('"')[1], line=line, user=login.user, host=discovery.entry))
        if not self.prompts.is_unattended and not self.prompts.confirm(INSTALL, "--yes"):
            raise UserError(INSTALL_DECLINED)

    def public_key(self, login: Login) -> str | None:
        """Return None for an agent whose key the config does not name."""
        if login.key not in self._public_keys:
            self._public_keys[login.key] = _agent_key(login) if login.agent else files.ensure_ssh_key(login.key)
        return self._public_keys[login.key]


def _agent_key(login: Login) -> str | None:
    path = login.key if login.key.suffix == ".pub" else login.key.with_name(f"{login.key.name}.pub")
    key = parse_key(path.read_text("utf-8", "replace")) if path.exists() and not login.any_agent_key else None
    return f"{key.type} {key.blob}" if key else None


def _may_log_in_otherwise(login: Login) -> bool:
    """Return whether a manual setup may authorize the bot with a certificate or in another file."""
    return login.user != "root" or login.agent or login.key.with_name(f"{login.key.name}-cert.pub").exists()


def fallback_sources(ssh: AdminSsh, found: Discovery, login: Login) -> list[str]:
    """Return the addresses for `from=` when the bot and the administrator take different routes to a host."""
    if login.jump:
        raise UserError(JUMP_SOURCE.format(jump=login.jump.host))
    warn(PROXIED.format(host=ssh.host))
    return enrollment.source_addresses(found.client_address, ())


PROXIED = Text(
    "Your ssh config reaches {host} through a proxy, but the bot does not read that config. Add a jump host to "
    "the bot's config afterwards (docs/ssh.md), or pass --from if the bot can connect directly."
)
JUMP_SOURCE = Text("The bot connects through {jump}. Pass that host's address, as the nodes see it, with --from.")
WILL_INSTALL = Text("\nThis line in {path} gives the bot root access to every node, from {sources} only:\n  {line}")
WILL_INSTALL_ON_HOST = Text(
    "\nThis line in {path} lets the bot log in to {host} as {user}, from {sources} only:\n  {line}"
)
MORE_SOURCES = Text("{host} does not yet accept the bot's key from {sources}. The existing line is kept.")
INSTALL = Text("Install the bot's key?")
INSTALLED = Text("Installed the bot's key")
ALREADY_INSTALLED = Text("The bot's key is already installed")
OTHER_OPTIONS = Text(
    "The key has different restrictions in {path}. To change them, replace\n  {installed}\nwith\n  {line}"
)
INSTALL_DECLINED = Text("The cluster was not changed. You can add the line yourself and run init again.")
NO_QUORUM = Text(
    "Cannot install the bot's key: {node} is not quorate, so /etc/pve is read-only. Restore quorum, or run init "
    "with a quorate node."
)
