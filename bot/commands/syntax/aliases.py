"""Alternative spellings of commands: shell commands such as `pvecm status`, and French keywords."""

import re
from collections.abc import Mapping, Sequence
from itertools import takewhile

from bot.core.folding import fold
from bot.core.i18n import Text, UserError

FRENCH_ACTIONS: Mapping[str, str] = {
    **dict.fromkeys(("statut", "etat"), "status"),
    **dict.fromkeys(("noeud", "noeuds", "membres"), "nodes"),
    **dict.fromkeys(("attendu", "attendus"), "expected"),
    **dict.fromkeys(("lien", "liens"), "links"),
    **dict.fromkeys(("certificat", "certificats"), "certs"),
    "creer": "create",
    "construire": "build",
    **dict.fromkeys(("rejoindre", "ajouter"), "join"),
    **dict.fromkeys(("retirer", "supprimer", "enlever"), "remove"),
    "reinitialiser": "reset",
    "evacuer": "evacuate",
    **dict.fromkeys(("mises-a-jour", "maj"), "updates"),
    "mettre-a-jour": "update",
    **dict.fromkeys(("reamorcer", "rebooter"), "reboot"),  # not "redemarrer", which may mean a service or a guest
    "rapatrier": "return",
    "invite": "guest",
    "invites": "guests",
    **dict.fromkeys(("diagnostic", "diagnostiquer"), "diagnose"),
    **dict.fromkeys(("demande", "demandes"), "requests"),
    **dict.fromkeys(("registre", "historique"), "audit"),
    **dict.fromkeys(("assistant", "--assistant"), "wizard"),
}
# Keyed by the English word. A French word may have several meanings, but only one within an action.
FRENCH_SUBCOMMANDS: Mapping[str, frozenset[str]] = {
    "status": frozenset({"statut", "etat"}),
    "show": frozenset({"montrer", "afficher", "voir"}),
    "list": frozenset({"liste", "lister"}),
    "log": frozenset({"journal"}),
    "lint": frozenset({"verifier"}),
    "verify": frozenset({"verifier"}),
    "add": frozenset({"ajouter"}),
    "remove": frozenset({"retirer", "supprimer", "enlever"}),
    "set": frozenset({"regler", "changer"}),
    "edit": frozenset({"modifier", "editer"}),
    "reload": frozenset({"recharger"}),
    "restart": frozenset({"redemarrer"}),
    "start": frozenset({"demarrer"}),
    "stop": frozenset({"arreter"}),
    "shutdown": frozenset({"eteindre"}),
    "reboot": frozenset({"redemarrer"}),
    "migrate": frozenset({"migrer", "deplacer"}),
    "resume": frozenset({"reprendre"}),
    "thaw": frozenset({"degeler"}),
    "unlock": frozenset({"deverrouiller"}),
    "snapshot": frozenset({"instantane"}),
    "priority": frozenset({"priorite"}),
    "test": frozenset({"tester"}),
    "restore": frozenset({"retablir", "restaurer"}),
    "setup": frozenset({"installer"}),
    "update": frozenset({"actualiser"}),
    "refresh": frozenset({"actualiser", "rafraichir"}),
    "repair": frozenset({"reparer"}),
    "renew": frozenset({"renouveler"}),
    "renew-ca": frozenset({"renouveler-ca"}),
    "backup": frozenset({"sauvegarder", "sauvegarde"}),
    "account": frozenset({"compte"}),
    "register": frozenset({"enregistrer"}),
    "domain": frozenset({"domaine"}),
    "order": frozenset({"commander"}),
    "enter": frozenset({"entrer", "commencer"}),
    "leave": frozenset({"quitter", "sortir", "terminer"}),
    "arm": frozenset({"armer"}),
    "disarm": frozenset({"desarmer"}),
    "join": frozenset({"rejoindre"}),
    "certs": frozenset({"certificats"}),
    "request": frozenset({"demande"}),
    "chart": frozenset({"graphique", "dessiner"}),
    "export": frozenset({"exporter"}),
    "cancel": frozenset({"annuler"}),
    "deny": frozenset({"refuser"}),
}

# Verbs that are no action. Without their accents they get past the tokenizer, to a more useful error.
_FRENCH_VERBS = frozenset({"redemarre", "redemarrage", "arret", "recuperer"})
# Aliases of `remove` that people also use for guests.
DELETE_WORDS = frozenset({"delete", "supprimer"})

_FRENCH_KEYWORDS = frozenset(FRENCH_ACTIONS).union(*FRENCH_SUBCOMMANDS.values(), _FRENCH_VERBS)
_WORD = re.compile(r"(?<!\S)[^\W\d_]+(?:-[^\W\d_]+)*(?!\S)")


def strip_keyword_accents(line: str) -> str:
    """Remove accents from French keywords, leaving all other words unchanged."""
    return _WORD.sub(lambda word: fold(word[0]) if fold(word[0]) in _FRENCH_KEYWORDS else word[0], line)


def translate_action(words: Sequence[str]) -> list[str]:
    """Replace the first word with its English equivalent if it is a French action name."""
    return [FRENCH_ACTIONS.get(fold(words[0]), words[0]), *words[1:]] if words else []


def matches_keyword(typed: str, word: str) -> bool:
    """Return whether `typed` is the subcommand keyword `word` or a French alias of it."""
    folded = fold(typed)
    return folded == word or folded in FRENCH_SUBCOMMANDS.get(word, ())


_GUEST_TOOLS = ("qm", "pct")
# Proxmox's options, with the values that ask for what the subcommand does anyway. The parser refuses all others.
_IMPLIED_OPTIONS: Mapping[str, Mapping[str, str]] = {
    "migrate": {"online": "1", "restart": "1", "with-local-disks": "1"},
    "stop": {"overrule-shutdown": "1"},
    "snapshot": {"vmstate": "0"},
    "vzdump": {"mode": "snapshot", "remove": "0", "lockwait": "0"},
}
_PROXMOX_OPTION = re.compile(r"--?([a-z-]+)(?:=(.*))?", re.IGNORECASE | re.DOTALL)
_VMIDS = re.compile(r"[1-9][0-9]{2,8}(?:,[0-9]+)*")
# Leading words → their replacement. The longest match wins, and the remaining words are kept.
ALIASES: Mapping[tuple[str, ...], tuple[str, ...]] = {
    ("pvecm", "status"): ("status",),
    ("pvecm", "nodes"): ("nodes",),
    ("pvecm", "expected"): ("expected",),
    ("pvecm", "create"): ("create",),
    ("pvecm", "add"): ("join",),
    ("pvecm", "delnode"): ("remove",),
    ("pvecm", "qdevice"): ("qdevice",),
    ("pvecm", "updatecerts"): ("certs", "update"),
    **{("pvecm", "updatecerts", flag): ("certs", "renew") for flag in ("--force", "-force", "-f")},
    ("pvecm",): ("help",),
    ("corosync-quorumtool",): ("status",),
    ("corosync-quorumtool", "-s"): ("status",),
    ("corosync-quorumtool", "-sih"): ("status",),
    ("corosync-quorumtool", "-l"): ("nodes",),
    ("corosync-quorumtool", "-e"): ("expected",),
    ("corosync-cfgtool",): ("links", "status"),
    ("corosync-cfgtool", "-s"): ("links", "status"),
    ("corosync-cfgtool", "-n"): ("links", "status"),
    ("corosync-cfgtool", "-r"): ("corosync", "reload"),  # typed -R
    ("corosync-cfgtool", "-c"): ("corosync", "lint"),  # not a real option, but the intent is clear
    ("corosync", "-t"): ("corosync", "lint"),
    ("corosync-qdevice-tool",): ("qdevice", "status"),
    ("corosync-qdevice-tool", "-s"): ("qdevice", "status"),
    ("corosync-qdevice-tool", "-sv"): ("qdevice", "status"),
    ("cat", "/etc/pve/corosync.conf"): ("corosync", "show"),
    ("cat", "/etc/corosync/corosync.conf"): ("corosync", "show"),
    ("journalctl", "-u", "corosync"): ("corosync", "log"),
    ("journalctl", "-u", "corosync", "-f"): ("corosync", "log"),
    ("systemctl", "restart", "corosync"): ("corosync", "restart"),
    ("systemctl", "start", "corosync"): ("corosync", "start"),
    ("systemctl", "stop", "corosync"): ("corosync", "stop"),
    ("pvenode", "cert", "info"): ("certs", "status"),
    ("pvenode", "acme", "cert", "list"): ("certs", "status"),  # not a real command, but the intent is clear
    ("pvenode", "acme", "cert", "order"): ("certs", "acme", "order"),
    # A renewal is a new order. If the node has a certificate, the refusal gives the command with --force.
    ("pvenode", "acme", "cert", "renew"): ("certs", "acme", "order"),
    ("certs", "acme", "renew"): ("certs", "acme", "order"),
    ("pvenode", "acme", "account", "list"): ("certs", "acme", "list"),
    ("pvenode", "acme", "plugin", "list"): ("certs", "acme", "list"),
    ("pvenode", "acme", "plugin", "add", "dns"): ("certs", "acme", "plugin", "add"),
    ("pvenode", "acme"): ("certs", "acme"),
    ("certs", "acme", "account", "list"): ("certs", "acme", "list"),
    ("certs", "acme", "plugin", "list"): ("certs", "acme", "list"),
    ("ha-manager", "crm-command", "node-maintenance", "enable"): ("maintenance", "enter"),
    ("ha-manager", "crm-command", "node-maintenance", "disable"): ("maintenance", "leave"),
    ("ha-manager", "crm-command", "disarm-ha"): ("ha", "disarm"),
    ("ha-manager", "crm-command", "arm-ha"): ("ha", "arm"),
    **{("ha-manager", *queue, "migrate"): ("guest", "migrate") for queue in ((), ("crm-command",))},
    ("ha-manager", "config"): ("ha", "status"),
    ("ha-manager",): ("ha",),
    **{(tool,): ("guest",) for tool in _GUEST_TOOLS},
    **{(tool, subcommand): ("guests",) for tool in _GUEST_TOOLS for subcommand in ("list", "status", "listsnapshot")},
    ("guest", "list"): ("guests",),
    ("guest", "status"): ("guests",),
    ("guest", "restart"): ("guest", "reboot"),
    ("pvesm", "status"): ("storage",),
    ("pvesr", "status"): ("replication",),
    ("pveceph", "status"): ("ceph",),
    ("ceph", "status"): ("ceph",),
    ("ceph", "health"): ("ceph",),
    ("ceph", "health", "detail"): ("ceph",),
    ("pvenode", "task", "list"): ("tasks",),
    ("maintenance", "enable"): ("maintenance", "enter"),
    ("maintenance", "disable"): ("maintenance", "leave"),
    ("maintenance", "on"): ("maintenance", "enter"),
    ("maintenance", "off"): ("maintenance", "leave"),
    ("maintenance", "exit"): ("maintenance", "leave"),
    ("mute",): ("snooze",),
    ("snoozes",): ("snooze",),
    **{(word,): ("snooze", "end") for word in ("unmute", "unsnooze")},
    **{(word,): ("ack",) for word in ("acknowledge", "acquitter")},
    ("unack",): ("ack", "end"),
    ("upgrades",): ("updates",),
    ("clusters",): ("overview",),
    ("quorum",): ("status",),
    ("node",): ("nodes",),
    ("members",): ("nodes",),
    ("link",): ("links",),
    ("rings",): ("links",),
    ("cert",): ("certs",),
    ("certificates",): ("certs",),
    ("delnode",): ("remove",),
    ("add",): ("join",),
    ("delete",): ("remove",),
    ("updatecerts",): ("certs", "update"),
    ("--wizard",): ("wizard",),
    ("-wizard",): ("wizard",),
}
# Options that pvecm accepted until 2019 (Proxmox VE 5) and that old guides still use.
OLD_OPTIONS: Mapping[str, str] = {f"--ring{n}-addr": f"--link{n}" for n in range(8)}
_MAX_ALIAS_WORDS = max(map(len, ALIASES))


def expand_alias(words: Sequence[str]) -> list[str]:
    """Replace the longest alias at the start of `words`, if any, with the command it stands for."""
    if command := _translate_guest_command(words):
        return command
    for length in range(min(_MAX_ALIAS_WORDS, len(words)), 0, -1):
        expansion = ALIASES.get(tuple(word.lower() for word in words[:length]))
        if expansion:
            rest = words[length:]
            return [*expansion, *(_translate_options("migrate", rest) if expansion == ("guest", "migrate") else rest)]
    return list(words)


def _translate_guest_command(words: Sequence[str]) -> list[str]:
    """Translate the commands that need more than other leading words. Return nothing for any other."""
    tool, subcommand, *_ = (*(word.lower() for word in words[:2]), "", "")
    if tool == "vzdump" and any(map(_VMIDS.fullmatch, words)):  # without a VMID, it is a topic: `vzdump errors`
        vmids = list(takewhile(_VMIDS.fullmatch, words[1:]))
        guests = [",".join(vmids)] if vmids else []
        return ["guest", "backup", *guests, *_translate_options(tool, words[1 + len(vmids) :])]
    if (tool, subcommand) == ("guest", "stop") and "--force" in words:
        return ["guest", "shutdown", *words[2:]]
    if tool not in _GUEST_TOOLS:
        return []
    rest = _translate_options(subcommand, words[2:])
    if subcommand in {"stop", "reset"}:
        if any(word.lower().lstrip("-").partition("=")[0] == "timeout" for word in rest if word.startswith("-")):
            raise UserError(_OTHER_TIMEOUT.format(command=f"{tool} {subcommand}"))
        force = [] if "--force" in rest else ["--force"]
        return ["guest", "shutdown" if subcommand == "stop" else "reboot", *force, *rest]
    return ["guest", subcommand, *rest] if subcommand in {"snapshot", "migrate"} else []


def _translate_options(subcommand: str, words: Sequence[str]) -> list[str]:
    """Drop `--online` and `--online 1`. `--online 0` asks for something else, so the parser gets to refuse it."""
    implied = _IMPLIED_OPTIONS.get(subcommand, {})
    translated = []
    remaining = list(words)
    while remaining:
        word = remaining.pop(0)
        option = _PROXMOX_OPTION.fullmatch(word)
        name = option[1].lower() if option else ""
        if (subcommand, name) == ("snapshot", "description"):  # the reason becomes the snapshot's description
            translated.append("--reason" + "".join(word.partition("=")[1:]))
        elif option and name in implied:
            has_value = option[2] is None and remaining[:1] in (["0"], ["1"], [implied[name]])
            typed = [word, remaining.pop(0)] if has_value else [word]
            value = typed[1] if has_value else option[2] or "1"
            if (name, value) == ("vmstate", "1"):
                translated.append("--ram")
            elif value != implied[name]:
                translated += typed
        else:
            translated.append(word)
    return translated


_OTHER_TIMEOUT = Text(
    "`{command}` cuts the power at once, so it takes no --timeout here. To try a clean shutdown first, add "
    "--force --timeout SECONDS to `guest shutdown` or `guest reboot`."
)
