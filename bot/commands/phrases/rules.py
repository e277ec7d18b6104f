"""The rules that map concepts to commands. The first rule that fits wins.

A condition lists concepts from `vocabulary`: all must be present, `a|b` accepts either and `!a` forbids one. NODE,
GUEST, DAEMON and the other capitals are values found in the phrase, which also fill the command. A part in brackets is
left out if its value is missing. `object` means that the verb applies to a word that nothing here knows.
"""

from dataclasses import dataclass

from bot.core.i18n import Text
from bot.core.wording.suggestion import Suggestion


@dataclass(frozen=True)
class PhraseRule:
    """One meaning of a phrase.

    Attributes:
        when: The condition.
        read: The read to run. For a change, the one that answers a question about it if a dry run cannot.
        offers: The commands to show as buttons.
        note: Why the bot cannot do exactly what was asked. With `read`, it opens the report.
        fallback: The read to run if `read` is refused, as where it is off.
    """

    when: str
    read: str = ""
    offers: tuple[str, ...] = ()
    note: Text | None = None
    fallback: str = ""


def _change(when: str, *offers: str, read: str = "") -> PhraseRule:
    return PhraseRule(when, read, offers)


def _unsupported(when: str, note: Text, *offers: str) -> PhraseRule:
    return PhraseRule(when, "", offers, note)


NO_POWER = Text("To power on one node, use `power on NODE`. After `poweroff`, use `return NODE` or `return --all`.")
NO_BACKUP = Text("The bot does not edit or delete backups or their jobs. Use Proxmox VE for that.").with_web_link()
NO_CONSOLE = Text(
    "The bot does not open consoles or run shell commands. Use Proxmox VE or SSH for that."
).with_web_link()
NO_USERS = Text("The bot does not manage users, passwords or permissions. Use Proxmox VE for that.").with_web_link()
NO_FIREWALL = Text(
    "The bot does not manage the firewall or network interfaces. Use Proxmox VE for that."
).with_web_link()
NO_HARDWARE = Text("The bot does not manage hardware, images or subscriptions.")
NO_GUEST_EDIT = Text("The bot does not create, clone, edit or delete guests. Use Proxmox VE for that.").with_web_link()
NO_STORAGE_EDIT = Text("The bot does not change storage or Ceph. Use Proxmox VE for that.").with_web_link()
_NO_JOB_EDIT = Text(
    "To pause or resume a job, use `replication disable JOB` or `replication enable JOB`. For other changes, use Proxmox VE."
).with_web_link()
NO_SERVICE = Text(
    "The bot starts and restarts only corosync and the services in {suggestion}, and stops only corosync."
).suggest("help daemon")
KEEP_PMXCFS = Text(
    "To control the corosync service, see {suggestion}. In a split brain, leave pve-cluster running: without "
    "corosync, /etc/pve is read-only."
).suggest("help corosync")
CHECK_HOSTNAME = Text("To check a hostname and get the commands that repair it, run /pve-cluster diagnose join NODE.")
NO_MATCH = Text("No command matches this phrase. These are good places to start:")
NO_TYPED_APPROVAL = Text("To approve a request, use the button on its card.")
WHICH_REQUEST = Text("Name the request by its ID, or use the button on its card.")

_AFTER_POWER_CUT = Text(
    "No restart is offered. After poweroff --all, use {suggestion} to start the guests again."
).suggest("return --all")
_NO_RESCHEDULING = Text(
    "A scheduled rollout cannot be changed. Stop it with /pve-cluster requests stop ID, then request it again with the "
    "nodes and the --at that you want."
)
_NAME_GUESTS = (
    Text(
        "Name the guests, separated by commas. To empty a node, use {suggestion}. If the node is dead, use "
        "{recover_command}."
    )
    .suggest("evacuate")
    .format(recover_command=Suggestion("recover", has_button=False))
)
_STOP_BACKUP = Text(
    "To stop a backup that the bot started, use the button on its card. Stop any other in Proxmox VE."
).with_web_link()
_WHICH_GUEST = Text("Name a guest to see or change its snapshots.")
_ONLY_GUESTS = Text("Only a guest can be rolled back, to one of its snapshots.")
_ROLL_BACK_TO = Text(
    "To roll back, name one of the guest's snapshots: /pve-cluster guest rollback GUEST SNAPSHOT",
    code="phrase.incomplete-rollback",
).format(incomplete_subcommand="rollback")
_DELETE_WHICH = Text(
    "To delete a snapshot, name it: /pve-cluster guest delsnapshot GUEST SNAPSHOT", code="phrase.incomplete-delsnapshot"
).format(incomplete_subcommand="delsnapshot")

_NO_FREEZE = Text(
    "No command freezes changes. To refuse all changes, an administrator sets `read_only = true` in the bot's "
    "config.toml and reloads the bot. The setting has no end date."
)
_NO_ADDRESSES = Text("The bot does not search by address. The details of a guest show its addresses.")
_WHO_APPROVES = Text("That depends on the change. The card of each open request names who can approve it.")
_NAME_THE_GUEST = Text("Which guest? Ask again with its name or VMID.")
_ONE_AT_A_TIME = Text(
    "No change is offered, because it is not clear which target goes with which name. Give one order for each."
)
_WHICH_WAY = Text(
    "No change is offered, because it is not clear which way the guests should move. Name them, or use "
    "/pve-cluster evacuate NODE to empty a node, or /pve-cluster return NODE to bring its guests back."
)

_ALTER = "create|add|remove|edit|reset"
_GUEST = "guest|GUEST"
_NOT_A_PART = (
    "!object !snapshot !guest !GUEST !storage !ceph !backup !replication !task !link !daemon !log !cert !ha !alert"
)
_ONLY_THE_NODE = (
    f"{_NOT_A_PART.removeprefix('!object ')} !DAEMON !webui !corosync !quorum !qdevice !pmxcfs !maintenance !update "
    "!updates !history !request !migrate !drain !impact !join"
)

_NOT_QUORUM = "!quorum !qdevice !expected"
_NO_NEWS = "!problem !down !slow !lock !progress !status !log !history"
_ONLY_A_COPY = f"{_NO_NEWS} !remove !restore !rollback !cancel !task"
_FROM_BACKUP = f"{_NO_NEWS} !snapshot !SNAPSHOT !restorable !cancel !stop !task"
_RESTORE = ("guest restore GUEST [--node NODE]", "backups GUEST")
_ONLY_POWER = _ONLY_THE_NODE.replace(" !history", "")
_GUEST_HISTORY = "history GUEST [node:NODE] [since:SINCE] [until:UNTIL]"
_GUEST_EVENTS = "start|stop|stopped|down|switched|power_state|reset|migrate|remove|create"
_NOT_OF_A_PART = "!restart !backup !replication !storage"
_POWER_HISTORY = "history what:power [node:NODE] [since:SINCE] [until:UNTIL]"
_ROLE = "REQUESTER|APPROVER"
_OF_PEOPLE = "[requester:REQUESTER] [approver:APPROVER] [node:NODE] [since:SINCE] [until:UNTIL]"
_OUTSIDE = "[GUEST] [node:NODE] [since:SINCE] [until:UNTIL] --outside"
_EXPORT = "audit export [node:NODE] [since:SINCE] [until:UNTIL]"
_SCHEDULED = "scheduled !backup !replication !cert !cancel !deny !stop !approve !howto !whatif !why !problem !who !ID"
# What `overview` does not show, or shows less well than the topic's own command.
_NOT_IN_OVERVIEW = (
    "!NODE !GUEST !cert !ceph !ha !link !log !replication !qdevice !corosync !version !history !audit !who !request "
    "!maintenance !snooze !ack !impact !snapshot !clock !host_fault !sensor !smart !scrub"
)

# Apply however the phrase is worded.
ALWAYS = (
    PhraseRule("approvers", "requests [ID]", note=_WHO_APPROVES),
    _unsupported("IP who|where|guest !GUEST !NODE !link !qdevice !join", _NO_ADDRESSES, "guests"),
    _unsupported("change_freeze", _NO_FREEZE),
    _change("outside export", f"history export {_OUTSIDE}"),
    PhraseRule("outside !howto !whatif", f"history {_OUTSIDE}"),
    _change(f"{_ROLE} export", f"history export [GUEST] {_OF_PEOPLE}"),
    PhraseRule(f"{_ROLE} restart", f"history [GUEST] what:reboot {_OF_PEOPLE}"),
    PhraseRule(f"{_ROLE} update|updates", f"history [GUEST] what:update {_OF_PEOPLE}"),
    PhraseRule(_ROLE, f"history [GUEST] {_OF_PEOPLE}"),
    PhraseRule("who console NODE !GUEST", "history node:NODE [since:SINCE] [until:UNTIL]"),
    PhraseRule("who restore|rollback|snapshot|backup GUEST !problem", _GUEST_HISTORY),
    PhraseRule("rolled_back GUEST !whatif !howto", _GUEST_HISTORY),
    _unsupported("console !cert !DAEMON !problem !down", NO_CONSOLE),
    _unsupported("user !acme !history !audit !who", NO_USERS),
    _unsupported("firewall !link !corosync", NO_FIREWALL),
    _unsupported("hardware !updates", NO_HARDWARE),
    _unsupported(f"bmc restart|start|stop|power_cycle|update|install|{_ALTER} !via_bmc !power_state", NO_HARDWARE),
    _unsupported(f"rollback !GUEST !guest !snapshot !backup {_NOT_QUORUM} !problem !past", _ONLY_GUESTS, "help guest"),
    _unsupported("hostname !guest !GUEST", CHECK_HOSTNAME, "diagnose join [NODE]"),
    PhraseRule("audit verify", "audit verify"),
    _change("export audit|history !who !why !not !problem", _EXPORT),
    PhraseRule("mains back|restore|restart !NODE !GUEST", "status", note=_AFTER_POWER_CUT),
    PhraseRule("postpone update|updates|restart|rollout", "requests", note=_NO_RESCHEDULING),
    PhraseRule("migrate update|updates|restart|rollout AT !GUEST !guest", "requests", note=_NO_RESCHEDULING),
    PhraseRule("remove NODE update|updates|rollout", "requests", note=_NO_RESCHEDULING),
    PhraseRule(f"{_SCHEDULED} ask|when", "requests"),
    PhraseRule(f"{_SCHEDULED} QUESTION !polite", "requests"),
    PhraseRule(f"{_SCHEDULED} !NODE !GUEST !all !cluster !CLUSTER !snooze", "requests"),
    PhraseRule(f"fleet need ask|QUESTION {_NOT_IN_OVERVIEW}", "overview"),
    PhraseRule("update|restart need ask|QUESTION !whatif !GUEST !DAEMON !corosync !cert", "updates [--node NODE]"),
    PhraseRule("restart need !NODE !GUEST !guest !DAEMON !corosync !webui", "updates"),
    PhraseRule("impact down|problem|remove !GUEST !link !whatif", "impact [NODE]"),
    PhraseRule("whatif down !GUEST !link !restart !stop !recover !remove !start", "impact [NODE]"),
    PhraseRule("whatif stop NODE !corosync !guest !GUEST !maintenance", "impact NODE"),
)

# Apply to orders, and to questions about whether or how to do something.
CHANGES = (
    _change("UNDO snooze !ha", "snooze end NODES", "snooze end GUEST"),
    _change("UNDO ack", "ack end NODE", "ack end GUEST"),
    PhraseRule("UNDO snooze !ha", "snooze"),
    PhraseRule("UNDO ack", "ack"),
    _change("UNDO ha disarm|snooze !GUEST", "ha arm", read="ha"),
    _change("snooze cluster|CLUSTER !NODE !GUEST !ha !unsnooze", "snooze all [--duration DURATION]"),
    _change("unsnooze", "snooze end NODES", "snooze end GUEST"),
    _change("snooze !ha !unsnooze", "snooze NODES [--duration DURATION]", "snooze GUEST [--duration DURATION]"),
    _change("ack", "ack NODE [--duration DURATION]", "ack GUEST [--duration DURATION]"),
    PhraseRule("snooze DURATION !ha !unsnooze", "snooze list --duration DURATION"),
    PhraseRule("stop|leave|disarm alert DURATION", "snooze list --duration DURATION"),
    PhraseRule("ack DURATION", "ack list --duration DURATION"),
    PhraseRule("snooze|unsnooze !ha", "snooze"),  # lists the problems, each with its button
    PhraseRule("stop|leave alert", "snooze"),
    PhraseRule("ack", "ack"),
    _unsupported("approve", NO_TYPED_APPROVAL, "requests [ID]"),
    _change("deny ID", "requests deny ID"),
    _change("stop ID", "requests stop ID"),
    _change("cancel ID", "requests cancel ID", "requests stop ID"),
    _unsupported("cancel|deny !maintenance !backup !task", WHICH_REQUEST, "requests"),
    _unsupported("stop request|update|updates|migrate|drain|restart", WHICH_REQUEST, "requests"),
    _unsupported("UNDO !maintenance !backup !task", WHICH_REQUEST, "requests"),
    _unsupported("MIXED", _ONE_AT_A_TIME, "guests"),
    _change("export audit|history|log", _EXPORT),
    _change("rollback SNAPSHOT GUEST rollback|snapshot", "guest rollback GUEST SNAPSHOT", read="guests GUEST"),
    _change("restore snapshot SNAPSHOT GUEST", "guest rollback GUEST SNAPSHOT", read="guests GUEST"),
    _change("remove snapshot SNAPSHOT GUEST !config_lock", "guest delsnapshot GUEST SNAPSHOT", read="guests GUEST"),
    _unsupported("stop restore !snapshot", WHICH_REQUEST, "requests"),
    _change(f"restore|rollback backup GUEST {_FROM_BACKUP}", *_RESTORE, read="backups GUEST"),
    _change(f"restore GUEST {_FROM_BACKUP}", *_RESTORE, read="backups GUEST"),
    _change(f"restore guest|backup {_FROM_BACKUP} {_NOT_QUORUM} !pmxcfs !config", "guest restore", read="backups"),
    _change(f"rollback backup !GUEST {_FROM_BACKUP}", "guest restore", read="backups"),
    _change(f"restore !object !NODE !mains {_ONLY_THE_NODE} {_FROM_BACKUP}", "guest restore", read="backups"),
    PhraseRule("restore|rollback backup GUEST !snapshot !SNAPSHOT !problem", "backups GUEST"),
    PhraseRule(f"rollback|restore GUEST {_NO_NEWS}", "guests GUEST", note=_ROLL_BACK_TO),
    PhraseRule(f"remove snapshot GUEST {_NO_NEWS}", "guests GUEST", note=_DELETE_WHICH),
    _change(f"take_snapshot memory GUEST {_ONLY_A_COPY}", "guest snapshot GUEST [SNAPSHOT] --ram", read="guests GUEST"),
    _change(f"take_snapshot GUEST {_ONLY_A_COPY}", "guest snapshot GUEST [SNAPSHOT]", read="guests GUEST"),
    _change(f"take_snapshot {_ONLY_A_COPY} !NODE !storage !ceph", "guest snapshot", read="help guest"),
    _change("maintenance LEAVING !ENTERING", "maintenance leave [NODE]", read="maintenance"),
    _change(
        "maintenance ENTERING leave|remove|return|back|down|drain|run !LEAVING !progress",
        "maintenance enter [NODE]",
        read="maintenance",
    ),
    _change(
        "maintenance leave|stop|remove|return|cancel|down|back !ENTERING",
        "maintenance leave [NODE]",
        read="maintenance",
    ),
    _change("maintenance enter|start|edit|install|run|drain", "maintenance enter [NODE]", read="maintenance"),
    _change("maintenance NODE !stop !restart !update", "maintenance enter NODE", read="maintenance"),
    _change("qdevice remove", "qdevice remove", read="qdevice"),
    _change("qdevice restore|rollback", "qdevice restore", read="qdevice"),
    _change("qdevice add|install|create", "qdevice setup [IP]", read="qdevice"),
    _change("expected|quorum NUMBER edit|force|expected", "expected NUMBER", read="expected"),
    PhraseRule("quorum|expected force|restore|rollback|recover|repair|edit|back", "diagnose quorum"),
    _change("ha remove|leave GUEST", "ha remove SID", read="ha"),
    _change("ha add|enter|create GUEST", "ha add SID", read="ha"),
    _change("ha disarm|leave|stop|snooze !GUEST", "ha disarm", read="ha"),
    _change("ha arm|enter|start !GUEST", "ha arm", read="ha"),
    _change("acme renew|run|install NODE", "certs acme order --node NODE", read="certs"),
    _change("acme renew", "certs acme order", read="certs"),
    _change("ca renew", "certs renew-ca", read="certs"),
    _change("cert renew|create", "certs renew [--node NODE]", read="certs"),
    _change("cert update|refresh", "certs update [--node NODE]", read="certs"),
    _change("pmxcfs|config backup !GUEST !guest", "pmxcfs backup [--node NODE]", read="pmxcfs"),
    _change("pmxcfs copy", "pmxcfs backup [--node NODE]", read="pmxcfs"),
    _unsupported("daemon cluster stop", KEEP_PMXCFS, "help corosync"),
    _change("corosync restart", "corosync restart [--node NODE]", read="status"),
    _change("corosync start", "corosync start [--node NODE]", read="status"),
    _change("corosync stop", "corosync stop [--node NODE]", read="status"),
    _change("corosync reload", "corosync reload", read="corosync"),
    _change("corosync edit !link", "corosync edit", "corosync set", read="corosync"),
    _change("link test", "links test [NUMBER] [--node NODE]", read="links"),
    _change("link add|create !guest !GUEST", "links add [NUMBER]", read="links"),
    _change("link remove !guest !GUEST", "links remove [NUMBER]", read="links"),
    _change("DAEMON UNIT start", "daemon start DAEMON [--node NODE]", read="diagnose"),
    _change("DAEMON restart|start|reload|repair", "daemon restart DAEMON [--node NODE]", read="diagnose"),
    _change("webui restart|start|reload|repair !GUEST", "daemon restart pveproxy [--node NODE]", read="diagnose"),
    _change("daemon start cluster|all !GUEST !guest !UNKNOWN", "daemon start [--node NODE]", read="diagnose"),
    _unsupported("DAEMON|webui stop !GUEST", NO_SERVICE),
    _change("refresh updates|update", "updates refresh [--node NODE]", read="updates"),
    _change("repair updates|update", "updates repair [NODE]", read="updates"),
    _change("config_lock backup|snapshot unlock|remove|repair GUEST", "guest unlock GUEST", read="guests GUEST"),
    _unsupported("backup stop|cancel !problem !config_lock", _STOP_BACKUP, "requests"),
    _change(f"take_backup GUEST {_ONLY_A_COPY}", "guest backup GUEST [--storage STORAGE]", read="backups GUEST"),
    _change(f"take_backup {_ONLY_A_COPY}", "guest backup", read="backups"),
    _unsupported(f"backup {_ALTER} !problem !config_lock", NO_BACKUP, "backups [GUEST]"),
    _change(f"backup run|start guest|all|NODE|task !GUEST {_NO_NEWS}", "guest backup", read="backups"),
    _unsupported(f"ceph restart|start|stop|leave|repair|{_ALTER}", NO_STORAGE_EDIT, "ceph"),
    _unsupported(f"replication run|start|stop|{_ALTER}", _NO_JOB_EDIT, "replication [GUEST]"),
    _change(f"resume {_GUEST} !replication !ha", "guest resume [GUEST]", read="guests [GUEST]"),
    _change(f"unlock {_GUEST}", "guest unlock [GUEST]", read="guests [GUEST]"),
    _change(f"lock remove|repair {_GUEST}", "guest unlock [GUEST]", read="guests [GUEST]"),
    _change("fence recover NODE !GUEST", "recover NODE --fence", read="impact NODE"),
    _change("fence NODE !GUEST", "recover NODE --fence", "power cycle NODE", read="impact NODE"),
    _change(f"power_cut NODE {_NOT_A_PART}", "power off NODE", read="impact NODE"),
    _change(
        f"force restart NODE {_NOT_A_PART} !pmxcfs !via_bmc !power_cycle",
        "reboot NODE",
        "power cycle NODE",
        read="impact NODE",
    ),
    _change(f"via_bmc|force restart|reset NODE {_NOT_A_PART} !pmxcfs", "power cycle NODE", read="impact NODE"),
    _change(f"via_bmc stop NODE {_NOT_A_PART}", "power off NODE", read="impact NODE"),
    _change(f"start power_state|via_bmc|mains NODE {_NOT_A_PART}", "power on NODE", read="power status NODE"),
    _change(f"start back NODE {_NOT_A_PART} !return", "power on NODE", read="power status NODE"),
    _change("restart|start guest|all elsewhere NODE !GUEST", "recover NODE", read="impact NODE"),
    _change(
        "restart|start guest SOURCE OTHER !GUEST",
        "recover SOURCE --to OTHER",
        read="impact SOURCE",
    ),
    _change("recover SOURCE OTHER !GUEST", "recover SOURCE --to OTHER", read="impact SOURCE"),
    _unsupported("recover|migrate TO_NODE guest|all !GUEST !back !elsewhere !dead_node", _WHICH_WAY, "guests"),
    _unsupported("return|back FROM_NODE !GUEST", _WHICH_WAY, "guests"),
    _change("recover NODE", "recover NODE", read="impact NODE"),
    _change("recover guest|node|down !GUEST", "recover", read="impact"),
    _change("restart|migrate NODE guest dead_node !GUEST !OTHER", "recover NODE", read="impact NODE"),
    PhraseRule("start guest stopped NODE !dead_node !GUEST", "guests --node NODE --state stopped", note=_NAME_GUESTS),
    _change("start NODE guest down|problem !GUEST", "recover NODE", read="impact NODE"),
    _change("enter GUEST NODE !maintenance", "guest migrate GUEST [TARGET]", read="guests GUEST"),
    _change("return NODE !GUEST", "return NODE", read="nodes NODE"),
    _change("return all|cluster !NODE !GUEST", "return --all", read="status"),
    _change("back NODE migrate|enter|start|run !GUEST", "return NODE", read="nodes NODE"),
    _change("migrate GUEST !storage", "guest migrate GUEST [TARGET]", read="guests GUEST"),
    _change("drain !GUEST !storage !log", "evacuate [SOURCE] [--to OTHER]", read="impact [SOURCE]"),
    _change("migrate SOURCE guest|all|down !object", "evacuate SOURCE [--to OTHER]", read="impact SOURCE"),
    _change("GUEST restart force_if_hung", "guest reboot GUEST --force --timeout 3m", read="guests GUEST"),
    _change("GUEST stop force_if_hung", "guest shutdown GUEST --force --timeout 3m", read="guests GUEST"),
    _change("GUEST off_and_on force", "guest reboot GUEST --force", read="guests GUEST"),
    _change("GUEST off_and_on", "guest reboot GUEST", read="guests GUEST"),
    _change("GUEST stop force", "guest shutdown GUEST --force", read="guests GUEST"),
    _change("GUEST power_cut", "guest shutdown GUEST --force", read="guests GUEST"),
    _change("GUEST restart force", "guest reboot GUEST --force", read="guests GUEST"),
    _change("GUEST reset|power_cycle !restart", "guest reboot GUEST --force", read="guests GUEST"),
    _change("guest reset !all !NODE !object", "guest reboot --force", read="guests"),
    PhraseRule("restart|stop|start guest all|NODE !GUEST", "guests [--node NODE]", note=_NAME_GUESTS),
    _change(f"restart {_GUEST} !object", "guest reboot [GUEST]", read="guests [GUEST]"),
    _change(f"stop {_GUEST} !object", "guest shutdown [GUEST]", read="guests [GUEST]"),
    _change(f"start {_GUEST} !create !object", "guest start [GUEST]", read="guests [GUEST]"),
    _change("return GUEST", "guest start GUEST", read="guests GUEST"),
    _unsupported(f"{_ALTER} {_GUEST} !snapshot", NO_GUEST_EDIT),
    _unsupported(f"{_ALTER}|migrate storage", NO_STORAGE_EDIT, "storage"),
    _change("migrate NODE !guest !object", "evacuate SOURCE [--to OTHER]", read="impact NODE"),
    _change("migrate", "guest migrate", read="guests"),
    _change("update NODE !object !GUEST", "update NODES [--at AT]", read="updates --node NODE"),
    _change("updates install|run|start|enter NODE", "update NODES [--at AT]", read="updates --node NODE"),
    _change(
        f"update all|cluster {_NOT_A_PART} !past !progress !version !QUESTION", "update --all [--at AT]", read="updates"
    ),
    _change(
        "updates install|run|start all|cluster !NODE !GUEST !guest !past !progress",
        "update --all [--at AT]",
        read="updates",
    ),
    _change(f"power_cycle NODE {_NOT_A_PART}", "power cycle NODE", read="impact NODE"),
    _change(f"restart NODE {_NOT_A_PART} !pmxcfs", "reboot NODES [--at AT]", read="impact NODE"),
    _change(f"restart all|cluster {_NOT_A_PART} !pmxcfs", "reboot --all [--at AT]", read="impact"),
    _change(f"restart node {_NOT_A_PART} !pmxcfs", "reboot", read="impact"),
    _change(f"stop NODE {_NOT_A_PART}", "poweroff NODE", read="impact NODE"),
    PhraseRule("stop cluster|all mains", "help poweroff"),
    PhraseRule(f"stop node|cluster|all {_NOT_A_PART} !update !updates !create", "help poweroff"),  # never --all
    _change(f"start NODE {_NOT_A_PART} !update !updates !create", "power on NODE", read="nodes NODE"),
    _unsupported(f"start node|cluster|all {_NOT_A_PART} !update !updates !create", NO_POWER),
    _unsupported("restart|start|stop daemon|link|pmxcfs|ha", NO_SERVICE),
    _unsupported("restart|start|stop object NODE", NO_SERVICE),
    _change(f"remove NODE|node {_NOT_A_PART} !updates !version", "remove [NODE]", read="impact [NODE]"),
    _change(f"reset NODE|node {_NOT_A_PART}", "reset [NODE]", read="nodes [NODE]"),
    _change(f"add|join|create NODE|node {_NOT_A_PART}", "join [--node NODE]", read="diagnose join NODE"),
    _change("add|join cluster", "join"),
    _change("create|install cluster !updates", "wizard"),
    _change(f"restart {_NOT_A_PART}", "reboot", "guest reboot", "daemon restart"),
)

READS = (
    PhraseRule("rollback backup GUEST !snapshot !SNAPSHOT !problem", "backups GUEST"),
    PhraseRule("ID", "requests ID"),
    PhraseRule(f"fleet {_NOT_IN_OVERVIEW}", "overview"),
    _unsupported("ONE_GUEST !GUEST !NODE !consumes !howto", _NAME_THE_GUEST, "guests"),
    _unsupported(
        "who switched|start|stop|restart|migrate !GUEST !NODE !guest !node !cluster !CLUSTER UNKNOWN|PRONOUN",
        _NAME_THE_GUEST,
        "guests",
    ),
    PhraseRule(
        f"who switched|start|stop|migrate guest !GUEST {_NOT_OF_A_PART}",
        "history what:guest [node:NODE] [since:SINCE] [until:UNTIL]",
    ),
    PhraseRule("clock !GUEST !log !daemon", "nodes [NODE]"),
    PhraseRule("host_fault|sensor NODE !GUEST !log", "nodes NODE"),
    PhraseRule("host_fault|sensor !GUEST !log", "diagnose"),
    PhraseRule("drive|kernel error NODE !GUEST !log !smart", "nodes NODE"),
    PhraseRule("drive|kernel error !GUEST !log !smart !ceph", "diagnose"),
    PhraseRule("same_version !kernel !ceph !GUEST", "nodes"),
    PhraseRule("pve_version NODE !kernel !updates !update !ceph !GUEST", "nodes NODE"),
    PhraseRule("snapshot|rollback GUEST problem|why !config_lock", "tasks GUEST"),
    PhraseRule("snapshot|rollback|rolled_back GUEST !config_lock !history !task", "guests GUEST"),
    PhraseRule("snapshot|rollback howto", "help guest"),
    PhraseRule("snapshot !rollback !GUEST !config_lock !problem !task !history", "guests [--node NODE] --snapshots"),
    _unsupported("rollback !GUEST !NODE !config_lock !problem !task !history", _WHICH_GUEST, "guests --snapshots"),
    PhraseRule("graph GUEST", "guests GUEST --graph"),
    PhraseRule("graph NODE !link !corosync", "nodes NODE --graph"),
    PhraseRule("memory guest !GUEST !spare !problem !down", "guests [--node NODE] --sort memory"),
    PhraseRule("compute|consumes guest !GUEST !memory !spare !storage !link !down", "guests [--node NODE] --sort cpu"),
    PhraseRule("memory consumes !GUEST !NODE !node !ceph", "guests --sort memory"),
    PhraseRule("compute consumes !GUEST !NODE !node !ceph", "guests --sort cpu"),
    PhraseRule("culprit memory NODE !GUEST !ceph", "guests --node NODE --sort memory"),
    PhraseRule("culprit compute|consumes NODE !GUEST !ceph !storage !link !swap", "guests --node NODE --sort cpu"),
    PhraseRule("memory spare !NODE !GUEST !ceph", "nodes"),
    PhraseRule("slow|compute NODE !GUEST !ceph !backup !replication !migrate !link !task !corosync !log", "nodes NODE"),
    PhraseRule("load NODE why|problem|who !GUEST !storage !link", "nodes NODE"),
    PhraseRule("audit", "audit [node:NODE] [since:SINCE] [until:UNTIL]"),
    PhraseRule("snooze|unsnooze", "snooze"),
    PhraseRule("ack", "ack"),
    PhraseRule("config_lock backup|snapshot|migrate", "guests [GUEST] [--node NODE]"),
    PhraseRule(f"who|when {_GUEST_EVENTS} GUEST {_NOT_OF_A_PART}", _GUEST_HISTORY),
    PhraseRule(
        f"who switched|power_state|power_cycle|power_cut|mains|fence|stop|start|reset NODE {_ONLY_POWER}",
        _POWER_HISTORY,
    ),
    PhraseRule(f"who|when|history power_state|power_cycle|power_cut|via_bmc {_ONLY_POWER}", _POWER_HISTORY),
    PhraseRule(f"power_state|bmc {_ONLY_THE_NODE} !why !restart !reset", "power status [NODE]"),
    PhraseRule("bmc NODE", "nodes NODE"),
    PhraseRule("progress update|restart|drain !GUEST", "requests"),
    PhraseRule(f"NODE restart|stop|start {_ONLY_THE_NODE} !who !when !need", "nodes NODE"),
    PhraseRule(f"NODE down|back {_ONLY_THE_NODE} !why !who !when", "nodes NODE"),
    PhraseRule("corosync restart|stop !who !when !log", "diagnose"),
    PhraseRule("past restart !corosync !why", "history [GUEST] what:reboot [node:NODE] [since:SINCE] [until:UNTIL]"),
    PhraseRule("past update who|when|SINCE !need", "history what:update [node:NODE] [since:SINCE] [until:UNTIL]"),
    PhraseRule(
        "past migrate|remove|add|drain|maintenance !problem", "history [GUEST] [node:NODE] [since:SINCE] [until:UNTIL]"
    ),
    PhraseRule("who past VMID", "history VMID [since:SINCE] [until:UNTIL]"),
    PhraseRule(
        "who !ha !request !where !load !storage !down !quorum",
        "history [GUEST] [node:NODE] [since:SINCE] [until:UNTIL]",
    ),
    PhraseRule(
        "history !backup !task !replication !updates", "history [GUEST] [node:NODE] [since:SINCE] [until:UNTIL]"
    ),
    PhraseRule("past alert", "history [GUEST] [node:NODE] [since:SINCE] [until:UNTIL]"),
    PhraseRule("request mine !updates", "requests mine"),
    PhraseRule("past approve ask !request !need", "history [GUEST] [node:NODE] [since:SINCE] [until:UNTIL]"),
    PhraseRule("request|approve !updates !update !task !restart !backup !migrate", "requests"),
    PhraseRule("join NODE", "diagnose join NODE"),
    PhraseRule("acme", "certs acme list"),
    PhraseRule("cert why|problem", "diagnose certs"),
    PhraseRule("cert|ca", "certs"),
    PhraseRule("qdevice", "qdevice"),
    PhraseRule("ceph", "ceph"),
    PhraseRule("pmxcfs backup", "pmxcfs [--node NODE]"),
    PhraseRule("config backup !GUEST", "pmxcfs [--node NODE]"),
    PhraseRule("replication", "replication [GUEST] [--node NODE]"),
    PhraseRule("restore GUEST problem|progress|status|log|slow !snapshot", "tasks GUEST"),
    PhraseRule("restore GUEST !snapshot", "backups GUEST"),
    PhraseRule("backup !storage", "backups [GUEST] [--node NODE]"),
    PhraseRule("STORAGE !GUEST", "storage STORAGE [--node NODE]"),
    PhraseRule("storage !GUEST", "storage [--node NODE]"),
    PhraseRule("task", "tasks [GUEST] [--node NODE]"),
    PhraseRule("snapshot|rollback problem", "tasks [--node NODE]"),
    PhraseRule("migrate GUEST", "tasks GUEST"),
    PhraseRule("migrate|drain", "tasks [GUEST] [--node NODE]"),
    PhraseRule("maintenance", "maintenance"),
    PhraseRule("ha GUEST !problem !why !down", "guests GUEST"),
    PhraseRule("ha", "ha"),
    PhraseRule("log GUEST", "tasks GUEST"),
    PhraseRule("log corosync|quorum|link|cluster !DAEMON", "corosync log [NODE]"),
    PhraseRule("log DAEMON", "logs [NODE] --unit DAEMON [--since SINCE]", fallback="diagnose"),
    PhraseRule("log pmxcfs", "logs [NODE] --unit pve-cluster [--since SINCE]", fallback="diagnose"),
    PhraseRule("log version|dmesg", "logs [NODE] --kernel [--since SINCE]"),  # `version` has the word "kernel"
    PhraseRule("log", "logs [NODE] [--since SINCE]", fallback="corosync log [NODE]"),
    PhraseRule("expected", "expected"),
    PhraseRule("impact", "impact [NODE]"),
    PhraseRule("quorum why|problem|down|not|repair", "diagnose quorum"),
    PhraseRule("quorum", "status"),
    PhraseRule("link !GUEST", "links"),
    PhraseRule("corosync verify", "corosync lint"),
    PhraseRule("corosync NODE why|problem|down|not", "diagnose corosync NODE"),
    PhraseRule("corosync why|problem|down|not !config", "diagnose"),
    PhraseRule("corosync status|where !config", "status"),
    PhraseRule("corosync", "corosync"),
    PhraseRule("updates|update|version !GUEST", "updates [--node NODE]"),
    PhraseRule("GUEST why start|restart|stop|problem", "tasks GUEST"),
    PhraseRule("GUEST", "guests GUEST"),
    PhraseRule("guest stopped !running !not", "guests [--node NODE] --state stopped"),
    PhraseRule("guest running !stopped !not !all !yes_or_no !dead_node", "guests [--node NODE] --state running"),
    PhraseRule("guest|lock", "guests [--node NODE]"),
    PhraseRule("where NODE !status", "guests --node NODE"),
    PhraseRule("DAEMON|webui|daemon|pmxcfs", "diagnose"),
    PhraseRule("config", "corosync"),
    PhraseRule("restart|stop past|why NODE", "history node:NODE [since:SINCE] [until:UNTIL]"),
    PhraseRule("dashboard !NODE !node", "overview"),
    PhraseRule("problem SINCE !why !alert", "tasks [--node NODE]"),
    PhraseRule("why|problem|alert|repair", "diagnose"),
    PhraseRule("restart !need !NODE", "nodes"),
    PhraseRule("restart", "updates [--node NODE]"),
    PhraseRule("picture", "status --picture"),
    PhraseRule("NODE", "nodes NODE"),
    PhraseRule("node|load|compute", "nodes"),
    PhraseRule("slow", "diagnose"),
    PhraseRule("wizard", offers=("wizard",)),
    PhraseRule("help", "help"),
    PhraseRule("SINCE past", "history [GUEST] since:SINCE [until:UNTIL]"),
    PhraseRule("everything !cluster !mains", "overview"),
    PhraseRule("status|down|cluster|CLUSTER|mains", "status"),
    PhraseRule("where !UNKNOWN", "guests"),
    PhraseRule("ask|all|verify !UNKNOWN", "status"),
)
