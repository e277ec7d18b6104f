"""The first stage of `init`: SSH access, keys, config and database. It does not involve Slack."""

from __future__ import annotations

from base64 import b64encode
from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing
from dataclasses import dataclass, replace
from pathlib import Path

from bot.app.factories import base, signing
from bot.cli.init import config_file, files
from bot.cli.init.prompts import Prompts, tell, warn
from bot.cli.output import print_stderr
from bot.config.loader import Config, database_url
from bot.connectors.ssh import enrollment
from bot.connectors.ssh.admin import AdminSsh
from bot.connectors.ssh.enrollment import DiscoveredNode, Discovery
from bot.connectors.ssh.host_keys import HostKey, read_known_hosts
from bot.connectors.ssh.login import Login
from bot.connectors.ssh.nodes import SshNodes
from bot.core.i18n import Text, UserError
from bot.core.names import ClusterName, NodeName
from bot.services.clock import system_time_us

MAX_CLUSTER_NAME = 15


@dataclass(frozen=True)
class ClusterStage:
    """Each step keeps the result of an earlier run.

    Attributes:
        path: The config file.
        fingerprint: The expected host key, which replaces the confirmation.
        sources: The addresses that may use the bot's key. Detected if empty.
        endpoints: Hosts and ports that replace the discovered ones, by node name.
        name: The cluster's name in the config. Discovered if None.
    """

    path: Path
    prompts: Prompts
    fingerprint: str | None
    sources: Sequence[str]
    endpoints: Mapping[str, tuple[str, int | None]]
    name: str | None

    def run(self, destination: str, ssh_arguments: Sequence[str]) -> str:
        """Set up access to the cluster, and return its name in the config."""
        existing = config_file.load_existing(self.path)
        with AdminSsh.open(destination, ssh_arguments) as ssh:
            found = self._with_endpoints(enrollment.discover(ssh, self._confirm_host_key(ssh)))
            _print_nodes(found)
            name = self._cluster_name(found, existing)
            text = config_file.render(name, found.nodes)
            config = existing or config_file.validate(self.path, text)
            logins = base.node_logins(config, config.clusters[name])
            found = replace(found, nodes=tuple(self._configured_nodes(found, logins)))
            login = logins[found.entry]
            if ssh.is_proxied and not login.jump:
                warn(PROXIED.format(host=ssh.host))
            _ensure_audit_key(config)
            if login.known_hosts:
                _save_host_keys(login.known_hosts, found)
            if login.user == "root" and not login.agent:  # any other login was set up manually
                self._authorize(ssh, found, files.ensure_ssh_key(login.key))
        files.create(self.path, text)
        base.upgrade(config)
        tell(DATABASE_READY)
        with closing(SshNodes({found.entry: login}, now_us=system_time_us)) as nodes:
            (probe,) = nodes.probes()
        if probe.problem:
            raise UserError(BOT_LOGIN_FAILED.format(node=found.entry, why=probe.problem, path=self.path))
        return name

    def _confirm_host_key(self, ssh: AdminSsh) -> HostKey:
        admins = ssh.known_keys()
        bots = read_known_hosts(_read(self.path.parent / "known_hosts"), ssh.host, ssh.port)
        expected = (self.fingerprint,) if self.fingerprint else bots.fingerprints or admins.fingerprints
        key = ssh.fetch_host_key(expected)
        tell(HOST_KEY.format(host=ssh.host, fingerprint=key.fingerprint, type=key.type))
        if admins.is_revoked(key) or bots.is_revoked(key):
            raise UserError(KEY_REVOKED)
        if expected and key.fingerprint not in expected:
            source = "--host-key" if self.fingerprint else "known_hosts"
            raise UserError(KEY_DIFFERS.format(source=source, expected=", ".join(expected)))
        if self.fingerprint or bots.accepts(key):
            return key
        kind = key.type.removeprefix("ssh-").partition("-")[0]
        tell(KEY_KNOWN if expected else COMPARE_KEY.format(kind=kind))
        if (expected and self.prompts.is_unattended) or self.prompts.confirm(TRUST_KEY, "--host-key"):
            return key
        raise UserError(KEY_DECLINED)

    def _with_endpoints(self, found: Discovery) -> Discovery:
        nodes: dict[str, DiscoveredNode] = {node.name: node for node in found.nodes}
        for name, (host, port) in self.endpoints.items():
            if name not in nodes:
                raise UserError(UNKNOWN_NODE.format(name=name, nodes=", ".join(nodes)))
            nodes[name] = replace(nodes[name], host=host, port=port or nodes[name].port)
        return replace(found, nodes=tuple(nodes.values()))

    def _cluster_name(self, found: Discovery, existing: Config | None) -> str:
        if existing is None:
            try:
                return ClusterName(self.name or found.cluster or found.entry[:MAX_CLUSTER_NAME].rstrip("-"))
            except UserError as error:
                raise UserError(BAD_NAME.format(why=error.text)) from None
        # Node names can repeat across clusters. `_save_host_keys` catches that before a key is installed.
        names = [name for name, table in existing.clusters.items() if found.entry in {n.name for n in table.nodes}]
        if (wanted := self.name or found.cluster) in names:
            return wanted
        if self.name or len(names) != 1:
            raise UserError(OTHER_CLUSTER.format(path=self.path, clusters=", ".join(existing.clusters)))
        return names[0]

    def _configured_nodes(self, found: Discovery, logins: Mapping[NodeName, Login]) -> Iterator[DiscoveredNode]:
        """Yield the nodes at their configured addresses, and report what an existing config lacks."""
        for node in found.nodes:
            login = logins.get(node.name)
            if login is None or (node.name in self.endpoints and (login.host, login.port) != (node.host, node.port)):
                warn(NODE_NOT_CONFIGURED.format(path=self.path, entry=config_file.render_node(node)))
            if login:
                yield replace(node, host=login.host, port=login.port)

    def _authorize(self, ssh: AdminSsh, found: Discovery, public_key: str) -> None:
        sources = ",".join(self.sources or enrollment.source_addresses(found.client_address, found.nodes))
        line = f'from="{sources}",restrict {public_key} pve-cluster-bot'
        path = enrollment.AUTHORIZED_KEYS[0]
        if installed := enrollment.authorized_line(ssh, public_key):
            tell(ALREADY_INSTALLED)
            if installed.split()[:3] != line.split()[:3]:
                warn(OTHER_OPTIONS.format(path=path, installed=installed, line=line))
            return
        if not found.is_writable:
            raise UserError(NO_QUORUM.format(node=found.entry))
        tell(WILL_INSTALL.format(path=path, sources=sources, line=line))
        if not self.prompts.is_unattended and not self.prompts.confirm(INSTALL, "--yes"):
            raise UserError(INSTALL_DECLINED)
        enrollment.authorize(ssh, public_key, line)
        tell(INSTALLED)


def _print_nodes(found: Discovery) -> None:
    tell(FOUND_CLUSTER.format(name=found.cluster, n=len(found.nodes)) if found.cluster else FOUND_STANDALONE)
    for node in found.nodes:
        fingerprints = " ".join(sorted(key.fingerprint for key in node.keys))
        print_stderr(f"  {node.name}  {_host_pattern(node)}  {fingerprints}")
    for node in found.nodes:
        if not node.is_online:
            warn(OFFLINE.format(node=node.name))


def _host_pattern(node: DiscoveredNode) -> str:
    return node.host if node.port == 22 else f"[{node.host}]:{node.port}"


def _read(path: Path) -> str:
    return path.read_text("utf-8", errors="surrogateescape") if path.exists() else ""


def _save_host_keys(path: Path, found: Discovery) -> None:
    """Add the keys of the nodes that known_hosts does not list yet."""
    text, lines = _read(path), []
    for node in found.nodes:
        known = read_known_hosts(text, node.host, node.port).keys
        if not known and not node.keys:
            warn(NO_HOST_KEY.format(node=node.name))
        elif not known:
            lines += sorted(f"{_host_pattern(node)} {key.type} {b64encode(key.blob).decode()}" for key in node.keys)
        elif node.name == found.entry and not known & node.keys:
            raise UserError(OTHER_HOST.format(path=path, node=node.name, host=node.host))
    text = "\n".join([*text.splitlines(), *lines, ""])
    if lines and path.exists():
        files.update(path, text)
        tell(KEYS_ADDED.format(n=len(lines), path=path))
    else:
        files.create(path, text)


def _ensure_audit_key(config: Config) -> None:
    kind, _, name = (config.audit.key or "").partition(":")
    if kind == "file":
        path, database = config.folder / name, Path(database_url(config).removeprefix("sqlite:///"))
        if not path.exists() and database.exists():
            raise UserError(AUDIT_KEY_MISSING.format(database=database, path=path))
        files.ensure_audit_key(path)
    signing.load_signer(config)


HOST_KEY = Text("Host key of {host}: {fingerprint} ({type})")
KEY_KNOWN = Text("The key matches your own known_hosts")
COMPARE_KEY = Text("Compare it on the node's console: ssh-keygen -lf /etc/ssh/ssh_host_{kind}_key.pub")
TRUST_KEY = Text("Trust this host key?")
KEY_DECLINED = Text("The host key was not confirmed. Nothing was changed.")
KEY_REVOKED = Text("This host key is revoked in known_hosts. No login was attempted.")
KEY_DIFFERS = Text(
    "The host key does not match {source} ({expected}). No login was attempted. Check the key on the node's console."
)
FOUND_CLUSTER = Text("Found cluster {name} with {n} {n:node|nodes}:")
FOUND_STANDALONE = Text("Found a standalone node:")
OFFLINE = Text("{node} is offline. Check its address above. It receives the bot's key when it rejoins the cluster.")
NO_HOST_KEY = Text(
    "The cluster has no host key for {node}, so the bot will not connect to it. Run `pvecm updatecerts` on {node}, "
    "then init again."
)
UNKNOWN_NODE = Text("--node: {name} is not in this cluster. Nodes: {nodes}")
BAD_NAME = Text("{why}\nChoose a name with --name.")
OTHER_CLUSTER = Text(
    "{path} is for another cluster ({clusters}). Nothing was changed. Use --config with another directory."
)
OTHER_HOST = Text(
    "{path} has a different host key for {node} ({host}). If the node was reinstalled, remove its lines. For "
    "another cluster, use --config with another directory."
)
NODE_NOT_CONFIGURED = Text("{path} does not list {entry}. Edit `nodes` there and run init again.")
PROXIED = Text(
    "Your ssh config reaches {host} through a proxy, but the bot does not read that config. Add a jump host to "
    "the bot's config afterwards (docs/ssh.md), or pass --from if the bot can connect directly."
)
KEYS_ADDED = Text("Added {n} host {n:key|keys} to {path}")
AUDIT_KEY_MISSING = Text(
    "{database} already exists, but its audit key {path} is missing. Restore the key, or use --config with "
    "another directory."
)
WILL_INSTALL = Text("\nThis line in {path} gives the bot root access to every node, from {sources} only:\n  {line}")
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
DATABASE_READY = Text("The database is ready\n")
BOT_LOGIN_FAILED = Text(
    "The bot cannot log in to {node} with its own key. {why}\nFix the node's SSH settings or {path} "
    "(docs/ssh.md), then run init again."
)
