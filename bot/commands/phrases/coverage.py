"""What each report answers. A word that only leads to a report, as `smart` leads to `storage`, is not answered by it.

The lists name what a report reads, so a concept that they lack withholds an OK and never causes one.
"""

from bot.commands.phrases.reading import Reading, Term
from bot.commands.phrases.vocabulary import RELATED
from bot.core.i18n import Text

# How a question is worded, and what every report is about.
_WORDING = (
    "ask polite whatif howto why need status cluster node all past not where verify problem down progress everything"
)
_OF_A_NODE = "load compute memory consumes spare least uptime clock reach hung who when restart stop start back size"
_OF_HEALTH = "reach hung daemon quorum corosync webui pmxcfs alert outage clock host_fault back who when"
_ANSWERS = {
    "status": f"{_OF_HEALTH} picture graph",
    "diagnose": f"{_OF_HEALTH} slow repair join restart stop cert memory kernel link config expected guest lock",
    "overview": "fleet dashboard guest running stopped storage space size backup update updates restart load compute "
    "memory spare task quorum alert mine reach hung back request",
    "nodes": f"{_OF_A_NODE} guest same_version",
    "node": f"{_OF_A_NODE} slow swap version pve_version host_fault outage guest running switched fleet bmc via_bmc",
    "guests": "guest lock config_lock tag size who",
    "snapshots": "snapshot guest size space consumes migrate when uptime",
    "busiest": "guest load compute memory consumes who size",
    "guest": "guest running stopped switched back load compute memory consumes spare size uptime address config lock "
    "config_lock snapshot backup ha tag pool storage when fleet",
    "graph": "graph guest load compute memory consumes slow link traffic storage drive history fleet",
    "storage": "storage space spare load size pool reach read_only backup_server",
    "ceph": "ceph storage space spare load size slow reach hung daemon quorum scrub",
    "backups": "backup guest task run when who history",
    "replication": "replication guest task run when slow uptime lock",
    "tasks": "task guest history when who uptime lock snapshot rollback migrate drain start restart stop backup",
    "updates": "updates update install restart kernel create spare",
    "certs": "cert ca acme valid when uptime webui",
    "links": "link corosync slow reach hung when",
    "ha": "ha guest daemon who quorum load",
    "qdevice": "qdevice quorum reach hung address daemon corosync",
    "maintenance": "maintenance run who guest",
    "power": "bmc via_bmc mains outage back force power_state switched start stop reach fleet",
}
# Reports, the concepts of which the phrase needs one, and what the reports then answer too. `plain_backup` is a word
# that means only `backup`.
_IN_CONTEXT = (
    ("storage ceph overview", "space spare load", "drive"),
    ("node diagnose", "slow error", "drive"),
    ("updates overview", "plain_updates update", "security"),
    ("updates", "update kernel create spare", "pve_version"),
    ("status diagnose node", "back down outage switched", "mains"),
    ("guest guests", "lock", "migrate backup snapshot"),
    ("backups", "plain_backup", "backup_server"),
    ("tasks", "task", "log"),
)
# These list every node or check every service, so they answer a question about one.
_NAMES = {**dict.fromkeys(("status", "certs", "links", "ha", "maintenance"), "NODE"), "diagnose": "DAEMON"}
# With one of these, a word's broader concepts do not count.
_NARROW = frozenset({*RELATED, "slow", "compute", "memory", "consumes", "safe", "valid", "restorable", "who", "when"})
_NOT_OF_A_GUEST = frozenset({"problem", "verify", "not"})
_USE = frozenset({"use", "uses", "used", "using", "left", "reste"})

_INSIDE = Text("The bot reads a guest's state from Proxmox VE, and does not check what happens inside it.")
_FILE_SYSTEMS = Text(
    "The bot reads how full a container's root disk is, and a VM's file systems if its guest agent answers. It checks "
    "nothing else inside it."
)
_SMART = Text(
    "The bot does not read SMART data or list physical disks. For disk errors in the kernel's log, run {suggestion}"
).suggest("diagnose")
_LOAD = Text("For a node's load and swap, run /pve-cluster nodes NODE")
_IN_GUEST = frozenset(
    {"problem", "reach", "hung", "slow", "space", "volume", "swap", "clock", "daemon", "webui", "link", "cve"}
    | {"updates", "update", "version", "host_fault", "smart", "drive"}
)
_LIMITS = {
    "smart": _SMART,
    "drive": _SMART,
    "sensor": Text(
        "The bot does not read SMART data, sensors or the state of RAID controllers. It finds hardware faults in the "
        "kernel's log, md arrays and ZFS pools."
    ),
    "mains": Text("The bot does not read power supplies, UPSs or power consumption."),
    "scrub": Text("The bot reads a ZFS pool's health and usage, but not its scrubs or resilvers."),
    "volume": Text(
        "The bot lists storages, but not their volumes or what takes up their space, apart from snapshots. For those, "
        "run {suggestion}"
    ).suggest("guests --snapshots"),
    "traffic": Text("The bot does not measure packet loss or bandwidth."),
    "cve": Text("The bot lists pending updates, and does not check for vulnerabilities."),
    "restorable": Text("The bot does not verify or test backups. It reports only a verification that has failed."),
    "backup_server": Text(
        "The bot lists the backups on a Proxmox Backup Server, but does not check the server itself."
    ),
    "backup_sync": Text(
        "The bot does not read the backup server or its sync jobs. This report covers only the cluster's backups."
    ),
    "next_backup": Text("The bot does not show when backup jobs run."),
    "pve_version": Text("This report lacks the Proxmox VE version. For that, run /pve-cluster nodes NODE"),
    "address": Text(
        "This report has no IP addresses. For a guest's, run /pve-cluster guests GUEST. For the nodes' corosync "
        "addresses, run {suggestion}"
    ).suggest("status --all"),
    "slow": _LOAD,
    "swap": _LOAD,
}


def name_report(line: str) -> str:
    """Return the report that a read gives, or nothing for one that has no verdict, such as a log or a list of events."""
    action, *arguments = line.split()
    has_subject = bool(arguments) and not arguments[0].startswith("--")
    if "--graph" in arguments:
        return "graph"
    if "--snapshots" in arguments:
        return "snapshots"
    if action in {"guests", "nodes"} and has_subject:
        return action.removesuffix("s")
    if "--sort" in arguments:
        return "busiest"
    return action if action in _ANSWERS and "--dry-run" not in arguments else ""


def is_answered(term: Term, report: str, reading: Reading) -> bool:
    if term.value:
        return term.value in reading.values.get(_NAMES.get(report, ""), ())
    is_for_all_clusters = "everything" in term.concepts and reading.has("fleet")
    if term.is_guess or (is_for_all_clusters and report != "overview"):
        return False
    answers = {*_WORDING.split(), *_ANSWERS[report].split(), *_answers_in_context(report, reading)}
    if report in {"guest", "guests", "busiest"}:
        answers -= _NOT_OF_A_GUEST if report == "guest" else {"problem", "down", "not", "past"}
    return not answers.isdisjoint(term.concepts & _NARROW or term.concepts)


def _answers_in_context(report: str, reading: Reading) -> set[str]:
    """Return the concepts that the other words give a meaning that the report has: `disk space`, `disk errors`."""
    concepts = {*reading.concepts, *(["use"] if _USE.intersection(reading.words) else [])}
    concepts |= {f"plain_{concept}" for term in reading.terms if len(term.concepts) == 1 for concept in term.concepts}
    answers = set()
    for reports, companions, answered in _IN_CONTEXT:
        if report in reports.split() and not concepts.isdisjoint(companions.split()):
            answers.update(answered.split())
    if report == "guest" and concepts.isdisjoint({"load", "space", "spare", "status", "use"}):
        answers.add("drive")  # its size. How full it is may be unknown, as for a VM without an agent
    return answers


def describe_limit(term: Term, report: str, reading: Reading) -> Text | None:
    """Say what the bot does not read, for a word that the report does not answer."""
    if term.is_guess:
        return None
    if report == "guest" and not _IN_GUEST.isdisjoint(term.concepts):
        return _INSIDE if {"space", "drive"}.isdisjoint(term.concepts) else _FILE_SYSTEMS
    if report == "tasks" and "log" in term.concepts and reading.has("GUEST"):
        return _INSIDE
    concepts = set(term.concepts) - ({"pve_version"} if report == "ceph" else set())
    if report in {"storage", "ceph"} and ("consumes" in concepts or ("drive" in concepts and reading.has("guest"))):
        return _LIMITS["volume"]
    if report == "backups" and "valid" in concepts:
        concepts.add("restorable")
    if "security" in concepts:
        concepts.add("cve")
    return next((limit for concept, limit in _LIMITS.items() if concept in concepts), None)
