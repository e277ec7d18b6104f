"""Give the bot the read-only login on a group of hosts, then take away the root access that it had."""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import closing, contextmanager
from dataclasses import dataclass, field, replace
from pathlib import Path

from bot import store
from bot.app.factories import base, configuration, database
from bot.app.factories.allowed_reads import allowed_reads
from bot.approvals.repository import RequestRepository
from bot.approvals.request import BUSY
from bot.cli.init import bot_key, config_file, inventory, known_hosts
from bot.cli.init.login_refusal import explain_refusal
from bot.cli.init.node_login import LoginState, NodeLogin, reader_user, sources_of
from bot.cli.init.prompts import tell, warn
from bot.cli.init.shells import AccessLog, Entry, HostGroup, RootShells, command_for
from bot.cluster.host.versions import Booted
from bot.connectors.ssh import key_restrictions
from bot.connectors.ssh.admin import PeerSsh
from bot.connectors.ssh.checked_nodes import CheckedNodes
from bot.connectors.ssh.login import Login
from bot.connectors.ssh.messages import ADDRESS_FAILURES
from bot.connectors.ssh.reader import READER_PATH, sudoers_rule
from bot.connectors.ssh.sudoers import is_per_command_rule
from bot.core.action import CommandResult, RemoteCommand
from bot.core.i18n import Text, UserError
from bot.core.names import NodeName
from bot.services.clock import now_us, system_time_us
from bot.services.measures.outages import find_outage

_MAX_RIGHTS_SHOWN = 5


@dataclass(frozen=True)
class _Wanted:
    user: str
    public_key: str
    sources: Sequence[str]

    @property
    def line(self) -> str:
        return key_restrictions.key_line(self.public_key, self.sources)


@dataclass
class ReaderAccess:
    """One run's setup of the read-only login. `command` is how the administrator runs init."""

    path: Path
    installer: bot_key.KeyInstaller
    shells: RootShells
    command: str
    _wanted: dict[HostGroup, _Wanted] = field(default_factory=dict, init=False)
    _is_confirmed: bool = field(default=False, init=False)

    def prepare(self, group: HostGroup, entry: Entry, logins: Mapping[NodeName, Login], sources: Sequence[str]) -> None:
        """Work out the key's line. Raise `UserError` if the group must keep its present login."""
        login = logins[entry.name]
        if not _is_reader(login):
            _require_idle(self.path, group.cluster, self.command)
        others = (host.login for host in inventory.configured_hosts(config_file.load_existing(self.path)))
        require_no_root_hop(logins, others)
        public_key = required_key(self.installer, login)
        user = reader_user(login)
        if not self.installer.given:
            state = NodeLogin(entry.ssh, user, public_key).inspect()
            known = [*(self._wanted[group].sources if group in self._wanted else ()), *earlier_sources(state)]
            sources = merge_sources(known, sources) or bot_key.fallback_sources(entry.ssh, entry.found, login)
        self._wanted[group] = _Wanted(user, public_key, sources)

    def confirm(self, group: HostGroup, names: Collection[str]) -> None:
        """Show the steps and ask, once in a run."""
        if self._is_confirmed:
            return
        wanted, prompts = self._wanted[group], self.installer.prompts
        rule = sudoers_rule(wanted.user).replace("\n", "\n     ")
        values = {"user": wanted.user, "reader": READER_PATH, "rule": rule, "line": wanted.line}
        tell(_PLAN.format(hosts=", ".join(dict.fromkeys(names)), **values))
        if not prompts.is_unattended and not prompts.confirm(_SET_UP, "--yes"):
            raise UserError(_DECLINED)
        self._is_confirmed = True

    def set_up(self, group: HostGroup) -> list[str]:
        """Set up the group's hosts, and return those that failed. An offline host is only reported."""
        logins = group.logins(configuration.load_config(self.path))
        if all(map(_is_reader, logins.values())):  # the other hosts do not depend on this run
            logins = {name: login for name, login in logins.items() if name in self.shells.members(group)}
        return _Setup(self, group, self._wanted[group], logins).run()


@dataclass
class _Setup:
    """Adds the new login everywhere, tests it, switches the config, and only then removes the old access."""

    access: ReaderAccess
    group: HostGroup
    wanted: _Wanted
    logins: Mapping[NodeName, Login]
    hosts: dict[NodeName, NodeLogin] = field(default_factory=dict)  # those on which no step has failed
    states: dict[NodeName, LoginState] = field(default_factory=dict)
    problems: dict[NodeName, Text] = field(default_factory=dict)
    misaddressed: list[NodeName] = field(default_factory=list)  # reached by a peer, but not by the bot

    def run(self) -> list[str]:
        path, shells = self.access.path, self.access.shells
        reached, unreached = shells.reach(self.group, self.logins)
        self.hosts = {
            name: NodeLogin(shell, self.wanted.user, self.wanted.public_key) for name, shell in reached.items()
        }
        self.problems |= unreached
        self._inspect()
        is_switch = not all(map(_is_reader, self.logins.values()))
        if is_switch or any(map(self._needs_change, self.states.values())):
            self.access.confirm(self.group, self.logins)
        with self.group.recording(path) as log:
            self._install(log)
        self._verify()
        if is_switch and not self._switch():
            return [*self.problems]
        with self.group.recording(path) as log:
            self._revoke(log)
        self._report_rights()
        self._report_problems(had_other_login=is_switch)
        online = shells.members(self.group) - shells.offline(self.group)
        return [name for name in self.problems if name in reached or name in online]

    @contextmanager
    def _attempt(self, name: NodeName, log: AccessLog | None = None) -> Iterator[None]:
        try:
            yield
        except KeyboardInterrupt:
            if log:  # the host may still finish the step
                log.note(name, "interrupted")
            raise
        except UserError as error:
            self._fail(name, error.text)

    def _fail(self, name: NodeName, problem: Text) -> None:
        self.problems[name] = problem
        del self.hosts[name]

    def _inspect(self) -> None:
        for name, host in [*self.hosts.items()]:
            with self._attempt(name):
                self.states[name] = host.inspect()

    def _lines(self, state: LoginState) -> list[str]:
        return state.wanted_lines(self.wanted.line, is_exact=bool(self.access.installer.given))

    def _needs_change(self, state: LoginState) -> bool:
        is_complete = state.has_sudo and state.has_reader(base.node_reader().program)
        has_old_access = bool(state.removable_root_lines or state.old_rule_files)
        return not is_complete or self._lines(state) != state.lines or has_old_access

    def _install(self, log: AccessLog) -> None:
        reader = base.node_reader()
        for name, host in [*self.hosts.items()]:
            state = self.states[name]
            lines = self._lines(state)
            details = {"user": host.user, "reader": reader.version, "authorized_key": "\n".join(lines)}
            if self._needs_change(state):
                tell(_SETTING_UP.format(node=name))
            with self._attempt(name, log):
                for change in host.install(state, reader.program, lines):
                    log.note(name, change, **details)

    def _verify(self) -> None:
        """Read as the bot. sshd penalizes failed logins, so only the hosts that have the key are asked."""
        user, reader = self.wanted.user, base.node_reader()
        logins = {name: replace(self.logins[name], user=user, sudo=True, reader=reader) for name in self.hosts}
        with closing(CheckedNodes(logins, allowed_reads(), now_us=system_time_us)) as nodes:
            answers = nodes.ask([RemoteCommand(name, Booted.ARGV) for name in logins])
        for name, answer in zip(logins, answers, strict=True):
            if not isinstance(answer, CommandResult):
                if answer.text.code in ADDRESS_FAILURES and isinstance(self.hosts[name].shell, PeerSsh):
                    self.misaddressed.append(name)
                why = explain_refusal(self.hosts[name].shell, user, answer.text)
                self._fail(name, _NO_READS.format(user=user, why=why))
            elif answer.exit:
                self._fail(name, _NO_READS.format(user=self.wanted.user, why=answer.stderr.strip()[:200]))

    def _switch(self) -> bool:
        """Switch the config, unless the bot would lose a host that it reaches now."""
        path = self.access.path
        lost = bot_key.survey({name: self.logins[name] for name in self.problems})
        if lost or not self.hosts:
            for name, problem in self.problems.items():
                warn(_HOST_PROBLEM.format(node=name, why=problem))
            warn(_NOT_SWITCHED.format(hosts=self.group.label, nodes=", ".join(lost or self.problems)))
            return False
        _require_idle(path, self.group.cluster, self.access.command)
        self.group.set_login(path, user=self.wanted.user, reader=True)
        tell(_SWITCHED.format(hosts=self.group.label, user=self.wanted.user))
        return True

    def _revoke(self, log: AccessLog) -> None:
        for name, host in [*self.hosts.items()]:
            state = self.states[name]
            with self._attempt(name, log):
                if state.old_rule_files:
                    host.remove_old_rules()
                    log.note(name, "per-command sudo rules removed")
                if state.removable_root_lines:
                    state = host.inspect()  # the members share a file
                if lines := state.removable_root_lines:
                    self._remove_root_key(host, state)
                    removed = "\n".join(dict.fromkeys(line for file_lines in lines.values() for line in file_lines))
                    log.note(name, "root key removed", removed_key=removed)
                    tell(_ROOT_KEY_REMOVED.format(node=name, paths=", ".join(lines)))
        self._inspect()

    def _remove_root_key(self, host: NodeLogin, state: LoginState) -> None:
        try:
            host.remove_root_lines(state, state.removable_root_lines)
        except UserError as error:
            raise UserError(_ROOT_KEY_STAYS.format(why=error.text)) from None

    def _report_rights(self) -> None:
        confined = []
        for name in self.hosts:
            excess = [*_excess_rights(name, self.wanted.user, self.states[name], self.logins[name])]
            for text in excess:
                warn(text)
            confined += [] if excess else [name]
        if confined:
            tell(_CONFINED.format(nodes=", ".join(confined)))
        if open_homes := [name for name in self.hosts if not self.states[name].is_home_protected]:
            warn(_OPEN_HOME.format(user=self.wanted.user, nodes=", ".join(open_homes)))
        if shared := [name for name in self.hosts if self.states[name].other_keys]:
            warn(_OTHER_KEYS.format(user=self.wanted.user, nodes=", ".join(shared)))

    def _report_problems(self, *, had_other_login: bool) -> None:
        for name, problem in self.problems.items():
            command = command_for(self.access.command, self.logins[name])
            warn(_HOST_PROBLEM.format(node=name, why=problem))
            if name in self.misaddressed:
                tell(_OTHER_ADDRESS.format(node=name))
                command = self._command_with_addresses()
            tell((_LATER_WITH_ROOT if had_other_login else _LATER).format(node=name, command=command))

    def _command_with_addresses(self) -> str:
        entry = self.access.shells.entries[self.group][0]
        options = " ".join(f"--node {name}=ADDRESS" for name in self.misaddressed)
        return f"{command_for(self.access.command, self.logins[entry.name])} {options}"


def _is_reader(login: Login) -> bool:
    return login.reader is not None and login.user != "root"


def _excess_rights(name: NodeName, user: str, state: LoginState, login: Login) -> Iterator[Text]:
    """Yield each way in which the key may still act as root. init leaves them, because it did not grant them."""
    for path in state.root_lines:
        yield _OWN_ROOT_LINE.format(node=name, path=path)
    old = [*filter(is_per_command_rule, state.other_rights)]
    if old:
        yield _OLD_RULES.format(user=user, node=name)
    if others := [right for right in state.other_rights if right not in old]:
        yield _OTHER_RIGHTS.format(user=user, node=name, rules="\n  ".join(others[:_MAX_RIGHTS_SHOWN]))
    if state.groups:
        yield _OTHER_GROUPS.format(user=user, node=name, groups=", ".join(state.groups))
    if login.key.with_name(f"{login.key.name.removesuffix('.pub')}-cert.pub").exists():
        yield _CERTIFICATE.format(node=name)


def require_no_root_hop(logins: Mapping[NodeName, Login], routes: Iterable[Login]) -> None:
    """Refuse to take root's key from a host that is also the jump host of one of `routes`, with that key."""
    for route in routes:
        hop = route.jump
        while hop:
            for name, login in logins.items():
                if hop.user == "root" and hop.key == login.key and _is_same_host(hop, login):
                    raise UserError(_ROOT_HOP.format(node=name))
            hop = hop.jump


def _is_same_host(target: Login, other: Login) -> bool:
    first, second = ({*known_hosts.trusted_keys(login).fingerprints} for login in (target, other))
    return (target.host, target.port) == (other.host, other.port) or bool(first & second)


def required_key(installer: bot_key.KeyInstaller, login: Login) -> str:
    if (public_key := installer.public_key(login)) is None:
        raise UserError(_UNNAMED_KEY)
    return public_key


def earlier_sources(state: LoginState) -> list[str]:
    """Return the addresses in the key's lines that only root can have written, so that `--from` outlasts a switch."""
    lines = [line for lines in state.root_lines.values() for line in lines]
    lines += state.lines if state.is_home_protected else ()
    return [source for line in filter(key_restrictions.is_generated, lines) for source in sources_of(line)]


def merge_sources(known: Sequence[str], detected: Sequence[str]) -> list[str]:
    """Return `known`, and those of `detected` that it does not cover."""
    lines = [key_restrictions.key_line("ssh-ed25519 AAAA", known)] if known else []
    return [*dict.fromkeys([*known, *(source for source in detected if not key_restrictions.allows(lines, source))])]


def _require_idle(path: Path, cluster: str, command: str) -> None:
    with database.LedgerSession.open(configuration.load_config(path)) as session:
        if reason := find_open_change(store.SqlRequestRepository(session.ledger.engine, now_us), cluster, command):
            raise UserError(reason)


def find_open_change(requests: RequestRepository, cluster: str, command: str) -> Text | None:
    """Return why the bot needs its present login to finish or undo a change, if it does."""
    if busy := requests.find(BUSY, cluster=cluster):
        return _BUSY.format(cluster=cluster, id=busy[0].id)
    if outage := find_outage(requests, cluster):
        return _POWERED_OFF.format(cluster=cluster, id=outage.id, command=command)
    return None


_PLAN = Text(
    "\nThe read-only login gives the bot no root access. On {hosts}, init does whichever of these is needed:\n"
    "  1. Install the package sudo.\n"
    "  2. Create the user {user}, without a password or extra groups.\n"
    "  3. Install {reader}, which runs only the bot's reads, and this sudo rule:\n"
    "     {rule}\n"
    "  4. Authorize the bot's key for {user}:\n"
    "     {line}\n"
    "  5. Once that works, remove the key from root's authorized_keys, and the sudo rules of earlier releases."
)
_ROOT_HOP = Text(
    "{node} is also a jump host, where the bot logs in as root with the key that init would remove. Give that jump host "
    "its own user (docs/ssh.md, Jump hosts), then run init again."
)
_SET_UP = Text("Set up the read-only login?")
_DECLINED = Text("The read-only login was not set up, and the hosts were not changed.")
_SETTING_UP = Text("Setting up {node}")
_NO_READS = Text("The bot cannot read as {user}: {why}")
_OTHER_ADDRESS = Text(
    "The cluster reaches {node}, but the bot does not. Open the firewall, or give --node an address that the bot reaches."
)
_HOST_PROBLEM = Text("{node}: {why}")
_NOT_SWITCHED = Text(
    "The bot keeps its present login and rights on {hosts}, because the read-only login does not work on {nodes}."
)
_SWITCHED = Text("The bot now logs in to {hosts} as {user}")
_ROOT_KEY_REMOVED = Text("Removed the bot's key from {paths} on {node}")
_ROOT_KEY_STAYS = Text("The bot's key still has root access. Removing it from /etc/pve needs quorum. {why}")
_CONFINED = Text("Verified on {nodes}: reads work, and the bot's key has no root access")
_LATER = Text("The read-only login is not verified on {node}. Once the problem is fixed, run:\n  {command} --read-only")
_LATER_WITH_ROOT = Text(
    "The read-only login is not verified on {node}, and the bot's key may still have root access there. Once the "
    "problem is fixed, run:\n  {command} --read-only"
)
_OWN_ROOT_LINE = Text(
    "The bot's key still logs in to {node} as root. init did not write its line in {path}, and you may depend on it. "
    "Delete the line, or give the bot a key of its own."
)
_OLD_RULES = Text(
    "{user} can still become root on {node}, through per-command sudo rules that init could not remove. List them with "
    "`sudo -l -U {user}` and delete them with visudo."
)
_OTHER_RIGHTS = Text(
    "The bot's key may still have root access on {node}, because init keeps the sudo rights that you granted {user}. "
    "For a read-only login, delete them with visudo:\n  {rules}"
)
_OTHER_GROUPS = Text("On {node}, {user} is also in these groups, which may give the bot's key root access: {groups}")
_CERTIFICATE = Text("The bot's key has a certificate. init cannot tell whether {node} accepts it for root.")
_OPEN_HOME = Text("On {nodes}, {user} can edit its own authorized_keys, and so lift the restrictions on the key.")
_OTHER_KEYS = Text("On {nodes}, other keys can log in as {user} too. Check its authorized_keys.")
_UNNAMED_KEY = Text("The config does not say which of the agent's keys is the bot's. Set key (docs/ssh.md, ssh-agent).")
_BUSY = Text(
    "Changes are off, but the bot keeps its access to {cluster}: request {id} is running or has an unknown outcome. "
    "Run the same command again once it is closed: see /pve-cluster requests."
)
_POWERED_OFF = Text(
    "Changes are off, but the bot keeps its access to {cluster}, which it needs to undo the power-off of request {id}. "
    "Run `{command} --no-read-only`, then `/pve-cluster return --all`, then this command again."
)
