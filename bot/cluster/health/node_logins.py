"""Test root's login from one node to another after an operation has failed on SSH, and word the result."""

import re
from dataclasses import dataclass
from ipaddress import ip_network

from bot.cluster.conf.model import is_ip
from bot.cluster.host.network.addresses import Addresses
from bot.cluster.host.ssh_trust import LoginAttempt, LoginStatus, SshTrust
from bot.cluster.pve.members import Members
from bot.cluster.pve.remedies import is_unreachable, login_remedy
from bot.cluster.quorum.views import ClusterViews
from bot.core.action import PerNode
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName

# ssh exits with 255 if it cannot log in, but also if the remote tool dies. The other text is from pve-guest-common
# 6.0.2, AbstractMigrate.pm.
_SSH_FAILED = re.compile(r"\bssh\b.*' failed: exit code 255|Can't connect to destination address")
_NO_ADDRESS = re.compile(r"no IP address configured on local node for network '([^']+)'")  # pvecm.pm: mtunnel
_ADDRESS = re.compile(r"(?:root@|destination address \(|connect to host )([0-9A-Fa-f:.]*[0-9A-Fa-f])")


@dataclass(frozen=True)
class NodeLogin:
    """A login that an operation needed. Unless `is_default_address`, it uses the migration or replication network."""

    source: NodeName
    target: NodeName
    address: str
    is_default_address: bool


@dataclass(frozen=True)
class LoginTest:
    """The result of a test login. `has_failed` is None if it could not be run."""

    has_failed: bool | None
    text: Text
    fix: Text | None = None


def find_login(source: NodeName, target: str, error: str, members: Members | None) -> NodeLogin | None:
    """Return the login to test after `error`, or None if SSH has no part in it or the target is offline.

    Without a `target`, it is the member whose address the error names.
    """
    if members is None or not (_SSH_FAILED.search(error) or login_remedy(error, source, target)):
        return None
    named = next(filter(is_ip, _ADDRESS.findall(error)), "")
    for node, member in members.nodes.items():
        is_target = node == target if target else member.address == named
        if is_target and node != source and member.online and member.address:
            return NodeLogin(source, node, named or member.address, named in {"", member.address})
    return None


def login_reads(logins: list[NodeLogin]) -> dict[NodeName, tuple[str, ...]]:
    targets: dict[NodeName, dict[str, str]] = {}
    for login in logins:
        targets.setdefault(login.source, {})[login.address] = login.target
    return {source: SshTrust.argv(names) for source, names in targets.items()}


def judge_login(login: NodeLogin, probes: PerNode[SshTrust], views: ClusterViews, quoted: str) -> LoginTest | None:
    """Return None if no test was requested. The text does not repeat ssh's message if the finding has `quoted` it."""
    values = {"source": login.source, "target": login.target, "address": login.address}
    if why := probes.errors.get(login.source):
        return LoginTest(None, _NOT_TESTED.format(why=why, **values))
    probe = probes.by_node.get(login.source)
    attempt = probe.tried.get(login.address) if probe else None
    if attempt is None:
        return None
    if attempt.way is LoginStatus.OPEN:
        return LoginTest(False, _WORKS.format(**values))

    text = _FAILS.format(**values)
    if attempt.said not in quoted:
        text = _WITH_MESSAGE.format(fault=text, message=attempt.said)
    links = _other_corosync_addresses(login, views) if is_unreachable(attempt.said) else []
    if not links:
        return LoginTest(True, text, _advise(login, attempt))
    text = join_texts((text, _COROSYNC_CONNECTS.format(addresses=", ".join(links))), ". ")
    return LoginTest(True, text, (_CHECK_HOSTS if login.is_default_address else _CHECK_NETWORK).format(**values))


def judge_network(login: NodeLogin, error: str, addresses: PerNode[Addresses]) -> LoginTest | None:
    """Return a failed test if `error` says that the target has no address in the migration network, and it has none."""
    match = _NO_ADDRESS.search(error)
    own = addresses.by_node.get(login.target)
    if match is None or own is None:
        return None
    try:
        network = ip_network(match[1], strict=False)
    except ValueError:
        return None
    if own.address_in(network):
        return None
    text = _STILL_NO_ADDRESS.format(target=login.target, network=match[1])
    return LoginTest(True, text, login_remedy(error, login.source, login.target))


def _advise(login: NodeLogin, attempt: LoginAttempt) -> Text:
    remedy = login_remedy(attempt.said, login.source, login.target)
    return remedy or _CHECK_SSHD.format(target=login.target)


def _other_corosync_addresses(login: NodeLogin, views: ClusterViews) -> list[str]:
    """Return the target's addresses in corosync.conf, unless the login uses one of them or may do so by its name."""
    node = views.file.nodes.get(login.target) if views.file else None
    addresses = list(node.addresses.values()) if node else []
    return addresses if all(map(is_ip, addresses)) and login.address not in addresses else []


_FAILS = Text("{source} still cannot log in to {target} over SSH at {address}")
_WITH_MESSAGE = Text("{fault}: “{message}”")
_COROSYNC_CONNECTS = Text("Corosync reaches that node at {addresses}")
_STILL_NO_ADDRESS = Text("{target} still has no address in {network}")
_WORKS = Text("The SSH login from {source} to {target} works now")
_NOT_TESTED = Text("The SSH login from {source} to {target} could not be tested: {why}")
_CHECK_HOSTS = Text(
    "Check the network and firewall from {source} to {address}, or the address of {target} in its own /etc/hosts"
)
_CHECK_NETWORK = Text(
    "Check the network and firewall from {source} to {address}, or the migration and replication networks under "
    "Datacenter → Options"
)
_CHECK_SSHD = Text("On {target}: journalctl -u ssh")
