"""Messages for SSH failures. Each states what happened, then the fix."""

import errno
import socket
from dataclasses import replace
from shlex import quote

from bot.connectors.ssh.login import Login
from bot.core.action import NodeUnreachableError
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, verbatim


def unreachable_error(text: Text, login: Login, **values: object) -> NodeUnreachableError:
    """Build an error from a message, filling in the login's details."""
    known_hosts = verbatim(str(login.known_hosts)) if login.known_hosts else KNOWN_HOSTS_FILE
    defaults = {
        "host": login.host,
        "port": login.port,
        "user": login.user,
        "key": login.key,
        "known_hosts": known_hosts,
    }
    return NodeUnreachableError(text.format(**(defaults | values)))


def init_command(login: Login) -> str | None:
    """Return the command that enrolls the host again, or None for a jump host, which is set up manually."""
    if login.is_jump_host:
        return None
    host = f"[{login.host}]" if ":" in login.host and login.port != 22 else login.host
    target = ("root@" if login.user == "root" else "") + host + ("" if login.port == 22 else f":{login.port}")
    return f"sudo pve-cluster-bot init {quote(target)}"


def reader_command(login: Login) -> str:
    """Return the command that installs or updates the read-only login. --read-only also turns all changes off."""
    command = init_command(replace(login, user="root", is_jump_host=False))
    return f"{command}{'' if login.reader else ' --read-only'}"


def reader_error(text: Text, login: Login, **values: object) -> NodeUnreachableError:
    return unreachable_error(text, login, init=reader_command(login), **values)


def connect_error(error: OSError, login: Login) -> NodeUnreachableError:
    """Build the error that explains a failed TCP connection."""
    if isinstance(error, socket.gaierror):
        return unreachable_error(NO_SUCH_HOST, login)
    if isinstance(error, ConnectionRefusedError):
        return unreachable_error(REFUSED, login)
    if isinstance(error, TimeoutError):
        return unreachable_error(TIMED_OUT, login, limit=login.connect_timeout_s)
    if error.errno in {errno.EHOSTUNREACH, errno.ENETUNREACH, errno.EHOSTDOWN, errno.ENETDOWN}:
        return unreachable_error(NO_ROUTE, login)
    return unreachable_error(NOT_CONNECTED, login, error=error)


KNOWN_HOSTS_FILE = Text("your known_hosts file")
NO_SUCH_HOST = Text(
    "The name {host} does not resolve: check DNS and the node's host in the config",
    code="ssh.host-unresolved",
    traits=FindingTrait.SSH_INCONCLUSIVE,
)
REFUSED = Text(
    "{host} refuses connections on port {port}: check sshd and the port",
    code="ssh.connection-refused",
    traits=FindingTrait.SSH_SILENCE,
)
TIMED_OUT = Text(
    "{host} port {port} did not respond within {limit} s: check the node's power and firewall",
    code="ssh.connect-timeout",
    traits=FindingTrait.SSH_SILENCE,
)
NO_ROUTE = Text(
    "There is no route to {host}: check the node's power and the network",
    code="ssh.no-route",
    traits=FindingTrait.SSH_SILENCE,
)
NOT_CONNECTED = Text(
    "No connection to {host} port {port}: {error}", code="ssh.connect-failed", traits=FindingTrait.SSH_SILENCE
)
# The failures that another address of the same host may avoid.
ADDRESS_FAILURES = frozenset(text.code for text in (NO_SUCH_HOST, REFUSED, TIMED_OUT, NO_ROUTE, NOT_CONNECTED))
HANDSHAKE_TIMEOUT = Text(
    "The SSH handshake with {host} port {port} timed out after {limit} s: check sshd and the node's load",
    code="ssh.handshake-timeout",
    traits=FindingTrait.SSH_SILENCE,
)
NOT_SSH = Text(
    "SSH protocol error from {host} port {port} ({error}): check the port and the node's sshd log",
    code="ssh.protocol-error",
    traits=FindingTrait.SSH_SILENCE,
)
LOGIN_REFUSED = (
    Text(
        "{host} refuses the login of {user} with the key {key}: check {user}'s authorized_keys there, and AllowUsers. "
        "Root's keys are only available while pmxcfs runs (systemctl status pve-cluster){hint}",
        code="ssh.login-refused",
        traits=FindingTrait.SSH_ANSWERED,
    )
    .format(is_out_of_reach=True)
    .format(hint="")
)
REINSTALL_KEY = Text(". To install the key, run on the bot's host: `{command}`")
LOGIN_TIMEOUT = Text(
    "Authentication of {user} on {host} timed out after {limit} s: check sshd and PAM on the node",
    code="ssh.login-timeout",
    traits=FindingTrait.SSH_INCONCLUSIVE,
)
KEY_UNUSABLE = Text(
    "The SSH key {key} cannot be used ({error}): use a readable private key without a passphrase, or "
    "ssh-agent (agent = true)",
    code="ssh.key-unusable",
    traits=FindingTrait.SSH_INCONCLUSIVE,
)
KNOWN_HOSTS_UNREADABLE = Text(
    "The file {known_hosts} cannot be read ({error}): check its path and permissions",
    code="ssh.known-hosts-unreadable",
    traits=FindingTrait.SSH_INCONCLUSIVE,
)
SUDO_REFUSED = Text(
    "sudo on {host} refuses {user}: “{error}”",
    code="ssh.sudo-refused",
    traits=FindingTrait.SSH_ANSWERED | FindingTrait.SUDO_REFUSED,
)
READER_UNAVAILABLE = Text(
    "{user} cannot run the reader on {host}: “{error}”. To install it, run on the bot's host: `{init}`",
    code="ssh.sudo-reader-unavailable",
    traits=FindingTrait.SSH_ANSWERED | FindingTrait.SUDO_REFUSED | FindingTrait.READER_UNUSABLE,
)
READER_OUTDATED = Text(
    "The reader on {host} is from another version of the bot. To update it, run on the bot's host: `{init}`",
    code="ssh.sudo-reader-outdated",
    traits=FindingTrait.SSH_ANSWERED | FindingTrait.SUDO_REFUSED | FindingTrait.READER_UNUSABLE,
)
READ_ONLY_LOGIN = Text(
    "The read-only login on {host} cannot run `{command}`",
    code="ssh.sudo-read-only",
    traits=FindingTrait.SSH_ANSWERED | FindingTrait.SUDO_REFUSED,
)
LOST = Text(
    "The connection to {host} was lost during a command: try again, and check the node if this recurs",
    code="ssh.connection-lost",
    traits=FindingTrait.SSH_SILENCE,
)
NO_SESSION = Text(
    "{host} refuses to open another session: raise MaxSessions in its sshd_config, or look at its log",
    code="ssh.session-refused",
    traits=FindingTrait.SSH_INCONCLUSIVE,
)
COMMAND_TIMEOUT = Text(
    "`{command}` did not finish within {limit} s on {host}: check the node's load and storage",
    code="ssh.command-timeout",
    traits=FindingTrait.SSH_INCONCLUSIVE,
)
SIGNALLED = Text(
    "`{command}` was terminated on {host} without an exit status: check the node's journal",
    code="ssh.command-killed",
    traits=FindingTrait.SSH_INCONCLUSIVE,
)
CLOSED = Text(
    "{host} was not contacted: the bot is stopping. Try again after it restarts",
    code="ssh.shutting-down",
    traits=FindingTrait.SSH_INCONCLUSIVE,
)
NOT_CONFIGURED = Text(
    "{node} was not contacted: it is no longer in the config",
    code="ssh.node-not-configured",
    traits=FindingTrait.SSH_INCONCLUSIVE,
)
HOST_KEY_NOT_APPROVED = Text(
    "{host} presented host key {offered} instead of the approved {expected}: nothing was sent. "
    "`{console}` shows the key on the host's console",
    code="ssh.host-key-not-approved",
    traits=FindingTrait.SSH_ANSWERED | FindingTrait.HOST_KEY_REJECTED,
)
DROPPED = Text(
    "{host} port {port} closed the connection before the SSH banner. sshd does this after failed logins "
    "(PerSourcePenalties) or with too many pending ones (MaxStartups): try again shortly, and check its log and the port",
    code="ssh.closed-before-banner",
    traits=FindingTrait.SSH_SILENCE,
)
NO_COMMON_ALGORITHM = Text(
    "{host} port {port} and the bot have no algorithm in common. Add one of these to {option} in its sshd_config: {supported}",
    code="ssh.no-common-algorithm",
    traits=FindingTrait.SSH_INCONCLUSIVE,
)
SECOND_FACTOR = Text(
    "{host} accepts the key of {user} but requires a second factor ({methods}), which the bot cannot provide. "
    "Set `AuthenticationMethods publickey` in a Match block for the bot in sshd_config",
    code="ssh.second-factor-required",
    traits=FindingTrait.SSH_ANSWERED,
)
KEYS_DISABLED = Text(
    "{host} asks {user} for {methods} instead of a key: check PubkeyAuthentication and AuthenticationMethods in its sshd_config",
    code="ssh.publickey-disabled",
    traits=FindingTrait.SSH_ANSWERED,
)
USER_CERTIFICATE_INVALID = Text(
    "{host} refuses the login of {user}, and the bot's certificate {problem}. Renew it, or add the key to authorized_keys",
    code="ssh.user-certificate-invalid",
    traits=FindingTrait.SSH_INCONCLUSIVE,
)
FROM_AGENT = Text("from ssh-agent ({tried} of {count} tried; set `key` to choose one)")
