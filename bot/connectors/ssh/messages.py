"""Messages for SSH failures. Each states what happened, then the fix."""

from __future__ import annotations

import errno
import socket

from bot.connectors.ssh.login import Login
from bot.core.action import NodeUnreachableError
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


KNOWN_HOSTS_FILE = Text(en="your known_hosts file", fr="votre fichier known_hosts")
NO_SUCH_HOST = Text(
    code="ssh.host-unresolved",
    en="The name {host} does not resolve: check DNS and the node's host in the config",
    fr="Impossible de résoudre {host} : vérifiez le DNS et la clé host du nœud dans la configuration",
)
REFUSED = Text(
    code="ssh.connection-refused",
    en="{host} refuses connections on port {port}: check sshd and the port",
    fr="{host} refuse les connexions sur le port {port} : vérifiez sshd et le port",
)
TIMED_OUT = Text(
    code="ssh.connect-timeout",
    en="{host} port {port} did not respond within {limit} s: check the node's power and firewall",
    fr="{host} port {port} n'a pas répondu en {limit} s : vérifiez l'alimentation et le pare-feu du nœud",
)
NO_ROUTE = Text(
    code="ssh.no-route",
    en="There is no route to {host}: check the node's power and the network",
    fr="Aucune route vers {host} : vérifiez l'alimentation du nœud et le réseau",
)
NOT_CONNECTED = Text(
    code="ssh.connect-failed",
    en="No connection to {host} port {port}: {error}",
    fr="Pas de connexion à {host} port {port} : {error}",
)
HANDSHAKE_TIMEOUT = Text(
    code="ssh.handshake-timeout",
    en="The SSH handshake with {host} port {port} timed out after {limit} s: check sshd and the node's load",
    fr="La négociation SSH avec {host} port {port} a expiré après {limit} s : vérifiez sshd et la charge du nœud",
)
NOT_SSH = Text(
    code="ssh.protocol-error",
    en="SSH protocol error from {host} port {port} ({error}): check the port and the node's sshd log",
    fr="Erreur de protocole SSH sur {host} port {port} ({error}) : vérifiez le port et le journal de sshd",
)
LOGIN_REFUSED = Text(
    code="ssh.login-refused",
    en="{host} refuses the login of {user} with the key {key}: check {user}'s authorized_keys there. For root, that file "
    "is only available while pmxcfs runs (systemctl status pve-cluster)",
    fr="{host} refuse la connexion de {user} avec la clé {key} : vérifiez authorized_keys de {user} sur place. Pour root, ce "
    "fichier n'est disponible que si pmxcfs tourne (systemctl status pve-cluster)",
)
LOGIN_TIMEOUT = Text(
    code="ssh.login-timeout",
    en="Authentication of {user} on {host} timed out after {limit} s: check sshd and PAM on the node",
    fr="L'authentification de {user} sur {host} a expiré après {limit} s : vérifiez sshd et PAM sur le nœud",
)
KEY_UNUSABLE = Text(
    code="ssh.key-unusable",
    en="The SSH key {key} cannot be used ({error}): use a readable private key without a passphrase, or "
    "ssh-agent (agent = true)",
    fr="La clé SSH {key} est inutilisable ({error}) : utilisez une clé privée lisible sans phrase secrète, ou "
    "ssh-agent (agent = true)",
)
KNOWN_HOSTS_UNREADABLE = Text(
    code="ssh.known-hosts-unreadable",
    en="The file {known_hosts} cannot be read ({error}): check its path and permissions",
    fr="Impossible de lire {known_hosts} ({error}) : vérifiez son chemin et ses droits",
)
SUDO_REFUSED = Text(
    code="ssh.sudo-refused",
    en="sudo on {host} refuses {user}: “{error}”. Allow it without a password in sudoers(5)",
    fr="sudo sur {host} refuse {user} : « {error} ». Autorisez-le sans mot de passe dans sudoers(5)",
)
LOST = Text(
    code="ssh.connection-lost",
    en="The connection to {host} was lost during a command: try again, and check the node if this recurs",
    fr="La connexion à {host} a été perdue pendant une commande : réessayez, et vérifiez le nœud si cela se reproduit",
)
NO_SESSION = Text(
    code="ssh.session-refused",
    en="{host} refuses to open another session: raise MaxSessions in its sshd_config, or look at its log",
    fr="{host} refuse d'ouvrir une session de plus : augmentez MaxSessions dans son sshd_config, ou voyez son journal",
)
COMMAND_TIMEOUT = Text(
    code="ssh.command-timeout",
    en="`{command}` did not finish within {limit} s on {host}: check the node's load and storage",
    fr="`{command}` ne s'est pas terminé en {limit} s sur {host} : vérifiez la charge et le stockage du nœud",
)
SIGNALLED = Text(
    code="ssh.command-killed",
    en="`{command}` was terminated on {host} without an exit status: check the node's journal",
    fr="`{command}` a été interrompu sur {host} sans code de retour : consultez le journal du nœud",
)
CLOSED = Text(
    code="ssh.shutting-down",
    en="{host} was not contacted: the bot is stopping. Try again after it restarts",
    fr="{host} n'a pas été contacté : le bot s'arrête. Réessayez après son redémarrage",
)
NOT_CONFIGURED = Text(
    code="ssh.node-not-configured",
    en="{node} was not contacted: it is no longer in the config",
    fr="{node} n'a pas été contacté : il ne figure plus dans la configuration",
)
HOST_KEY_NOT_APPROVED = Text(
    code="ssh.host-key-not-approved",
    en="{host} presented host key {offered} instead of the approved {expected}: nothing was sent",
    fr="{host} a présenté la clé d'hôte {offered} au lieu de la clé approuvée {expected} : rien n'a été envoyé",
)
DROPPED = Text(
    code="ssh.closed-before-banner",
    en="{host} port {port} closed the connection before the SSH banner. sshd does this after failed logins "
    "(PerSourcePenalties) or with too many pending ones (MaxStartups): try again shortly, and check its log and the port",
    fr="{host} port {port} a fermé la connexion avant la bannière SSH. sshd le fait après des échecs d'authentification "
    "(PerSourcePenalties) ou si trop de connexions attendent (MaxStartups) : réessayez sous peu, et vérifiez son journal et le port",
)
NO_COMMON_ALGORITHM = Text(
    code="ssh.no-common-algorithm",
    en="{host} port {port} and the bot have no algorithm in common. Add one of these to {option} in its sshd_config: {supported}",
    fr="{host} port {port} et le bot n'ont aucun algorithme en commun. Ajoutez l'un de ceux-ci à {option} dans son "
    "sshd_config : {supported}",
)
SECOND_FACTOR = Text(
    code="ssh.second-factor-required",
    en="{host} accepts the key of {user} but requires a second factor ({methods}), which the bot cannot provide. "
    "Set `AuthenticationMethods publickey` in a Match block for the bot in sshd_config",
    fr="{host} accepte la clé de {user} mais exige un second facteur ({methods}), que le bot ne peut pas fournir. "
    "Définissez `AuthenticationMethods publickey` dans un bloc Match réservé au bot dans sshd_config",
)
KEYS_DISABLED = Text(
    code="ssh.publickey-disabled",
    en="{host} asks {user} for {methods} instead of a key: check PubkeyAuthentication and AuthenticationMethods in its sshd_config",
    fr="{host} demande {methods} à {user} au lieu d'une clé : vérifiez PubkeyAuthentication et AuthenticationMethods dans son sshd_config",
)
USER_CERTIFICATE_INVALID = Text(
    code="ssh.user-certificate-invalid",
    en="{host} refuses the login of {user}, and the bot's certificate {problem}. Renew it, or add the key to authorized_keys",
    fr="{host} refuse la connexion de {user}, et le certificat du bot {problem}. Renouvelez-le, ou ajoutez la clé à authorized_keys",
)
FROM_AGENT = Text(
    en="from ssh-agent ({tried} of {count} tried; set `key` to choose one)",
    fr="de ssh-agent (essais : {tried} sur {count} ; définissez `key` pour en choisir une)",
)
