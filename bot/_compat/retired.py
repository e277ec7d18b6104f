"""Released constants that the bot no longer uses and that have no successor."""

import re
from typing import TypeVar

import aiohttp
from slack_sdk.errors import SlackClientError

from bot.approvals.request import State
from bot.cluster.health import registry
from bot.cluster.quorum import views
from bot.core.action import Report
from bot.core.durations import UNITS
from bot.core.i18n import Text
from bot.core.time_grammar import calendar_names

ODD_EN = ("more unhealthy connection", "more unhealthy connections")
ODD_FR = ("autre connexion dégradée", "autres connexions dégradées")
NORMAL_EN = ("healthy connection", "healthy connections")
NORMAL_FR = ("connexion en bon état", "connexions en bon état")
UNREACHED_EN = ("connection of an unreachable node", "connections of unreachable nodes")
UNREACHED_FR = ("connexion d'un nœud injoignable", "connexions de nœuds injoignables")
GUESTS_EN = ("guest", "guests")
GUESTS_FR = ("invité", "invités")

TYPE = Text("Command")
SHOWS = Text("Description")
EXPLAINS = Text("Topic")
ANYWHERE = Text("Common options")
CLUSTER_OPTION = Text("--cluster NAME selects the cluster. Default: the channel's cluster, or the only one")
WHAT_IT_DOES = Text("Details")
ASKED_BY = Text("Requested by")
NO_PMXCFS = Text(
    "The cluster file system (pmxcfs) does not run on {node}: /etc/pve is empty there, and so are guests and keys"
)
BY_SYSTEMD = Text("{node}: systemd says of {unit} {load}, {active} (result {result}, last exit {status})")
LOG_LINE = Text("{node}, {at}: “{line}”: {meaning}")
UNSAID = Text("Unknown of {node}: {why}")
UNKNOWN_NAMES = Text("{node} does not know these names: {names}")
WHICH_NAMES = Text("which of the others' names it knows")
NAMES_FIX = Text("Put all nodes into /etc/hosts of all nodes, or into the DNS")
STUCK = Text(
    "No number of expected votes brings the quorum back: the QDevice's are expected too, though it gives none."
    " {needed} needed, {votes} present"
)
WITHOUT_DEVICE = Text(
    "Bring a node or the QDevice's host back. Only if all missing nodes are off, by hand: on each node that is"
    " left `corosync-cmapctl -s quorum.device.votes u32 0`, then on one `pvecm expected {votes}`. A reload of "
    "corosync.conf undoes that: before any `pvecm delnode` take the device out of the file, then set `pvecm "
    "expected {votes}` again"
)
STEP_LIMIT = Text("{where}, {seconds} s at most")
TIME_LEFT = Text("{moment}, {minutes} min left")
NONE_LEFT = Text("{moment}, less than 1 min left")
OTHER_CLUSTER = Text(
    "{path} is for another cluster ({clusters}). Nothing was changed. Use --config with another directory."
)
OTHER_HOST = Text(
    "{path} has a different host key for {node} ({host}). If the node was reinstalled, remove its lines. For "
    "another cluster, use --config with another directory."
)
NODE_NOT_CONFIGURED = Text("{path} does not list {entry}. Edit `nodes` there and run init again.")
DATABASE_READY = Text("The database is ready\n")
FOREIGN_CONFIG = Text(
    "{path} already exists and was not created by init. Nothing was changed. Use --config with another directory."
)
CREATE_HOSTS_FIX = Text(
    "In /etc/hosts on {node}, remove any 127.0.1.1 line and add: {address} {node}.example.com {node}"
)
JOIN_HOSTS_FIX = Text(
    "In /etc/hosts on {node}, remove the hostname from all loopback lines (such as 127.0.1.1 or ::1) and add: {line}"
)
CONFIGURE_NODE = Text("Add {node} to the nodes of this cluster in config.toml")

FACTS_READS = property(lambda facts: registry.reads_of(registry.CHECKS, facts))
MAINTENANCE_SCRIPTS: dict[str, object] = {}  # the demo now runs the real probe
DEMO_CLUSTER_SETTINGS = ('channels = ["C0OPS"]\ndefault = true\n', 'channels = ["C0NEW"]\n')
ELSEWHERE = (views.COROSYNC_STOPPED, views.NO_PMXCFS)
DEMO_KERNEL = "6.14.11-4-pve"
BACKOFF_MAX_S = 300
COUNTDOWN_US = 60_000_000
COUNTING = frozenset({State.PENDING, State.APPROVED, State.INDETERMINATE})
TRIES_MAX = 50
TOO_MANY = 429
NOT_REACHED = (SlackClientError, aiohttp.ClientError, OSError, TimeoutError)
LATER = frozenset(
    {"internal_error", "service_unavailable", "ratelimited", "request_timeout", "fatal_error", "team_added_to_org"}
)
TEXT_MAX = 3800
CONFIG_TEMPLATE = (
    "{header} You can edit this file; config.example.toml lists all settings.\n"
    "\n"
    "[slack]\n"
    'bot_token = "file:bot_token"\n'
    'app_token = "file:app_token"\n'
    'base_url = "{slack_url}"\n'
    "\n"
    "[ssh]\n"
    'key = "id_ed25519"\n'
    'known_hosts = "known_hosts"\n'
    "\n"
    "[database]\n"
    'url = "sqlite:///pve-cluster-bot.db"\n'
    "\n"
    "[audit]\n"
    'key = "file:audit.key"\n'
    "\n"
    "# Operators, as WORKSPACE_ID/MEMBER_ID. While this list is empty, nobody can request a change.\n"
    "[groups.operators]\n"
    "people = []\n"
    "\n"
    "# Only operators can request a change, and a second operator must approve it.\n"
    "[[policy]]\n"
    'risks = ["change", "destructive"]\n'
    'groups = ["operators"]\n'
    'approvals = [{{ group = "operators" }}]\n'
    "\n"
    "[clusters.{cluster}]\n"
    "channels = []\n"
    "nodes = [\n"
    "{nodes}\n"
    "]\n"
)
UNREADABLE = "unreadable"
R = TypeVar("R", Report, Report | None)

POWER_WORDS = frozenset({"restart", "shutdown", "poweroff", "poweron", "halt", "stop", "start"}).union(
    {"redemarrer", "redemarre", "redemarrage", "relancer", "eteindre", "arreter", "arret", "demarrer", "allumer"}
)
MIGRATION_WORDS = frozenset({"move", "migrate", "relocate", "drain", "deplacer", "migrer"})
RESTORE_WORDS = frozenset({"restore", "recover", "rollback", "restaurer", "retablir", "recuperer"})
NO_POWER = Text(
    "The bot does not power nodes on or off. To prepare a node, see /pve-cluster help maintenance. "
    "For a reboot, see /pve-cluster help reboot."
)
NO_MIGRATION = Text(
    "To migrate a single guest, use Proxmox VE. To prepare a node for work, see /pve-cluster help maintenance."
)
NO_RESTORE = Text("The bot does not restore backups. To troubleshoot a cluster, run /pve-cluster diagnose.")
DELETED = "message_not_found"

WEEKDAYS = calendar_names("days")
MONTHS = calendar_names("months")
AGO = re.compile(
    r"(?:il y a |the last |last |past |depuis |les |la |le )?(?P<count>\d{1,9}|an?|une?)"
    rf" ?(?:derni\w+ )?(?P<unit>{'|'.join(sorted(UNITS, key=len, reverse=True))})(?: ago)?"
)
SOAK_CONTINUES = re.compile(
    "s|sec|second|seconds|seconde|secondes|m|min|mn|minute|minutes|h|hr|hour|hours|heure|heures|d|day|days|j|jour|"
    "jours|w|week|weeks|sem|semaine|semaines|month|months|mois|y|year|years|an|ans|annee|annees",
    re.IGNORECASE,
)
WHEN_CONTINUES = re.compile(
    rf"\d[\d:+-]*(?:h\d*|[ap]m|z)?|\d*(?:{SOAK_CONTINUES.pattern})|[ap]m|at|a|soir|nuit|tonight|"
    "january|february|march|april|may|june|july|august|september|october|november|december|"
    "jan|feb|mar|apr|jun|jul|aug|sep|oct|nov|dec|"
    "janvier|fevrier|mars|avril|mai|juin|juillet|aout|septembre|octobre|novembre|decembre|janv|fevr|avr|juil|sept|"
    "today|aujourd'hui|aujourdhui|yesterday|hier|day before yesterday|the day before yesterday|avant-hier|avant hier|"
    "tomorrow|demain|monday|tuesday|wednesday|thursday|friday|saturday|sunday|mon|tue|wed|thu|fri|sat|sun|"
    "lundi|mardi|mercredi|jeudi|vendredi|samedi|dimanche",
    re.IGNORECASE,
)

GROUPS = (
    (
        Text("Check health"),
        ("status", "nodes", "diagnose", "tasks", "logs", "ack", "snooze", "impact", "requests", "history", "audit"),
    ),
    (Text("Guests and their data"), ("guests", "guest", "storage", "ceph", "backups", "replication", "ha", "recover")),
    (
        Text("Maintain"),
        (
            *("updates", "update", "reboot", "poweroff", "power", "evacuate", "return"),
            *("maintenance", "daemon", "run", "certs", "pmxcfs"),
        ),
    ),
    (
        Text("Quorum and membership"),
        ("corosync", "links", "qdevice", "expected", "wizard", "build", "create", "join", "remove", "reset"),
    ),
)
NO_SNAPSHOT = Text("The bot does not handle snapshots. Use Proxmox VE for that.")
NO_FORCED_STOP = Text("The bot does not stop or reset a guest by force. It can ask the guest to shut down or reboot.")
WAITS_FOR = Text("Queued behind")
WAITS = Text("request {id}, {state}")
WAITS_TO_SETTLE = Text("request {id}, {state}. Resolve it first: {suggestion}").suggest("requests {id}")
BEHIND_ROLLOUT = Text("one node's run in rollout {id}. Wait for that node, or stop the rollout")
SECONDS = Text("{seconds} s")
WITHIN = Text("{minutes} min")
SIZE_IN_GIB = Text("{size} GiB")
