"""The plan, guard and report of `reset`."""

from collections.abc import Iterable
from shlex import quote

from bot.actions.reset import stale
from bot.actions.reset.checks import DISABLE, SHARED_KEPT
from bot.actions.reset.facts import Args, Facts
from bot.cluster.certs.facts import NODE
from bot.cluster.changes import guards
from bot.cluster.host.identity import CONF
from bot.cluster.host.mounts import SHARED
from bot.cluster.operations.join import lockout
from bot.cluster.quorum.votes import as_votes
from bot.core.action import Finding, Json, Report, Severity, Step, Votes
from bot.core.i18n import Text, suggest
from bot.core.names import NodeName
from bot.core.preconditions import precondition
from bot.core.script_files import load_script

TIMEOUT_S = 300
SETTLE_S = 30
_NODE_ID = (
    f"cat {CONF} | awk -v me=%s '"
    '$1 == "node" { name = id = "" } $1 == "name:" { name = $2 } $1 == "nodeid:" { id = $2 } '
    '$1 == "}" && name == me { print id; exit }'
    "'"
)
# `find` may fail only because a failed join has left no node directory in a mounted /etc/pve.
# findmnt(8) exits with 1 if nothing matches.
_FIND_GUESTS = """\
dir=/etc/pve/nodes/%s
no_dir() { cat /etc/pve/.members | grep -q nodename && [ ! -e "$dir" ] || exit 1; }
vms=$(find "$dir" -mindepth 2 -maxdepth 2 -name '*.conf' -path '*/qemu-server/*') || no_dir
cts=$(find "$dir" -mindepth 2 -maxdepth 2 -name '*.conf' -path '*/lxc/*') || no_dir
found=$(printf '%%s\\n' $vms $cts)"""
_NO_GUESTS = """\
[ -z "$found" ] || { echo "guests: $found" >&2; exit 1; }
! pgrep -x 'kvm|lxc-start' >/dev/null || { echo "guests run" >&2; exit 1; }"""
_FIND_MOUNTS = f'found=$(findmnt --raw --noheadings --output TARGET --types {",".join(SHARED)}) || [ "$?" -eq 1 ]'
_NO_MOUNTS = '[ -z "$found" ] || { echo "shared storage is mounted: $found" >&2; exit 1; }'
_NO_SERVICES = """! grep -q '"node" *: *"%s"' /etc/pve/ha/manager_status 2>/dev/null || { echo "HA has services here" >&2; exit 1; }"""
# watchdog-mux keeps this directory while it has a client, and resets the node once a client is silent for 60 s
# (pve-ha-manager 5.2.0, watchdog-mux.c). The script silences both HA daemons.
_NO_WATCHDOG = """[ ! -e /run/watchdog-mux.active ] || {
  echo "the HA watchdog is armed and could reboot this node. With quorum: systemctl stop pve-ha-lrm pve-ha-crm." \\
    "Without quorum: wait 2 minutes; the node may reboot. Then try again" >&2
  exit 1
}"""
BACKUPS = "/var/lib/pve-cluster-bot/backup-"
LOGIN_VERIFIED = "are authorized, and a test login succeeded"

SCRIPT = load_script(__name__, "separate.sh", BACKUPS=BACKUPS, PROVED=LOGIN_VERIFIED)
KEY_COMMANDS = ("systemctl stop corosync", "pmxcfs -l", "rm -f /etc/pve/corosync.conf")


def summarize(args: Args, facts: Facts) -> Text:
    return SUMMARY.format(node=args.node, cluster=facts.identity_of(args.node).cluster)


def plan(args: Args, facts: Facts) -> tuple[Step, ...]:
    title = SEPARATE.format(node=args.node)
    guests, storages = stale.guests(args.node, facts), stale.storages(args.node, facts).values()
    argv = separation_argv(args.node, *_bot_key(args.node, facts), guests=guests, storages=storages)
    return (Step(args.node, title, argv, _guard(args.node, facts), timeout_s=TIMEOUT_S, key_commands=KEY_COMMANDS),)


def _bot_key(node: NodeName, facts: Facts) -> tuple[str, ...]:
    """Return the key that the bot is logged in with, if known. A lost one regains its restrictions."""
    logins = facts.keys.by_node.get(node)
    if logins is None or not logins.bot:
        return ()
    return (logins.bot if logins.has_bot else lockout.bot_key_line(facts.keys) or logins.bot,)


def _guard(node: NodeName, facts: Facts) -> str:
    """Require the approved identity and membership, an empty node and a disarmed watchdog."""
    identity, view = facts.identity_of(node), facts.view(node)
    moved, detached = stale.guests(node, facts), stale.storages(node, facts)
    return guards.build_guard(
        guards.require_hostname(node),
        *guards.require_conf(identity.cluster, identity.conf.version if identity.conf else 0, CONF),
        guards.require_output(
            "node id", _NODE_ID % node, "" if identity.node_id is None else identity.node_id, SAME_NODE_ID
        ),
        *(guards.require_ring(view) if view else (guards.require_corosync_stopped(),)),
        precondition(
            NO_OTHER_GUESTS if moved else NO_GUESTS.format(node=node),
            _FIND_GUESTS % node,
            *_ignore(f".*/{id_}[.]conf" for id_ in moved),
            _NO_GUESTS,
        ),
        precondition(
            NO_OTHER_MOUNTS if detached else NO_MOUNTS,
            _FIND_MOUNTS,
            *_ignore(target.replace(".", "[.]") for target in detached),
            _NO_MOUNTS,
        ),
        # An outdated manager_status proves nothing; a new service would bring its guest's file.
        *(() if stale.services(node, facts) else (precondition(NO_SERVICES.format(node=node), _NO_SERVICES % node),)),
        precondition(NO_WATCHDOG, _NO_WATCHDOG),
    )


def _ignore(patterns: Iterable[str]) -> tuple[str, ...]:
    """Return the guard line that drops the approved entries from $found, if there are any."""
    approved = "|".join(patterns)
    line = f"""found=$(printf '%s\\n' "$found" | grep -Evx {quote(approved)}) || [ "$?" -eq 1 ]"""
    return (line,) if approved else ()


def preconditions(args: Args, facts: Facts) -> dict[str, Json]:
    identity, view, rest = facts.identity_of(args.node), facts.view(args.node), facts.views_without(args.node)
    return {
        "cluster": identity.cluster,
        "config_version": identity.conf.version if identity.conf else None,
        "node": identity.host,
        "node_id": identity.node_id,
        "ring": [*sorted(view.member_ids)] if view else None,
        "rest_quorate": rest.best.quorate if rest.best else None,
        "rest_lists_it": args.node in rest.ids if rest.ids else None,
    }


def predict_votes(args: Args, facts: Facts) -> tuple[Votes | None, Votes | None]:
    """Return the other nodes' votes, which do not change: the node is already absent and stays listed."""
    best = facts.views_without(args.node).best
    if best is None:
        return None, None
    now = as_votes(best)
    return now, now


def describe_undo(args: Args, _facts: Facts) -> Text:
    return UNDO.format(node=args.node, backup=f"{BACKUPS}…")


def confirmation_word(args: Args, _facts: Facts) -> str:
    return args.node


def report(args: Args, before: Facts, after: Facts) -> Report:
    node = args.node
    if node not in after.identity.by_node:
        return Report(
            Severity.UNKNOWN, NO_ANSWER.format(node=node, why=after.identity.errors[node]), data={"standalone": None}
        )
    if not after.is_standalone(node):
        return Report(Severity.BAD, NOT_STANDALONE.format(node=node), data={"standalone": False})
    level, text = (
        (Severity.GOOD, STANDALONE)
        if _key_count(node, after) >= _key_count(node, before)
        else (Severity.WARNING, FEWER_KEYS)
    )
    certificates = after.certificates.by_node.get(node)
    has_certificate = NODE in certificates.by_file if certificates else not before.is_empty(node)
    if not has_certificate:
        level, text = Severity.WARNING, NO_CERTIFICATE
    mounts = after.mounts.by_node.get(node)
    if mounts and mounts.shared:
        level, text = Severity.WARNING, STILL_MOUNTED.format(mounts=", ".join(mount.target for mount in mounts.shared))
    listed = node in after.views_without(node).ids
    findings = list(_removal_findings(node, after) if listed else ())
    had_peers = bool(after.views_without(node).ids or after.identity.errors)
    if had_peers and (shared := stale.shared_storages(node, after)):
        if level is Severity.GOOD:
            level, text = Severity.WARNING, _STILL_SHARES
        kept = SHARED_KEPT.format(node=node, storages=", ".join(shared))
        findings.insert(0, Finding(Severity.WARNING, kept, DISABLE.format(node=node)))
    return Report(
        level,
        text.format(node=node, keys=_key_count(node, after), before=_key_count(node, before)),
        findings=tuple(findings),
        next=(*(_removal_commands(node) if listed else _join_command(node, after)), suggest("status")),
        data={"standalone": True, "keys": _key_count(node, after), "still_listed": listed},
    )


def _join_command(node: NodeName, after: Facts) -> tuple[Text, ...]:
    """Offer to join the cluster again, unless it lacks quorum or has a QDevice, which blocks a join."""
    rest = after.views_without(node)
    if rest.best is None or not rest.best.quorate or rest.file is None or rest.file.device:
        return ()
    return (suggest(f"join {rest.lowest_node} --node {node}"),)


def _key_count(node: NodeName, facts: Facts) -> int:
    return facts.keys.by_node[node].count if node in facts.keys.by_node else 0


def _removal_findings(node: NodeName, after: Facts) -> tuple[Finding, ...]:
    best = after.views_without(node).best
    findings = (Finding(Severity.NOTE, LISTED.format(node=node)),)
    return findings if best and best.quorate else (*findings, Finding(Severity.WARNING, FIRST_QUORUM))


def _removal_commands(node: NodeName) -> tuple[Text, ...]:
    return POWER_OFF.format(node=node), suggest(f"remove {node}")


def separation_argv(node: NodeName, *keys: str, guests: Iterable[int], storages: Iterable[str]) -> tuple[str, ...]:
    """Return the command that separates a node from its cluster.

    It must run unattended: root's authorized keys are stored in /etc/pve, so new logins fail while that is unmounted.
    It follows "Separate a Node Without Reinstalling" in pvecm.adoc and adds the steps that the manual omits.

    Args:
        node: The node to separate.
        *keys: Lines that authorized_keys must contain afterwards.
        guests: The guests whose outdated config files are deleted.
        storages: The storages to disable and unmount.
    """
    lists = {"--stale-guests": " ".join(map(str, guests)), "--detach-storages": " ".join(storages)}
    options = (word for option, ids in lists.items() if ids for word in (option, ids))
    return ("sh", "-c", SCRIPT, "separate", node, *options, *keys)


SUMMARY = Text("Separate {node} from {cluster} and make it standalone")
SEPARATE = Text("Back up and delete the cluster config on {node}")
UNDO = Text(
    "Restore the backup, only while the cluster still lists {node}\n"
    "Run on {node} (backup path in the output): systemctl stop pve-cluster; cp -a "
    "{backup}/etc-corosync/. /etc/corosync/; rm -rf /var/lib/pve-cluster; cp -a {backup}/var-lib-pve-cluster "
    "/var/lib/pve-cluster; systemctl start pve-cluster corosync. With a QDevice: systemctl enable --now "
    "corosync-qdevice"
)
NO_ANSWER = Text("{node} does not respond, so the reset cannot be verified: {why}")
NOT_STANDALONE = Text("{node} is not standalone: see the step's output")
STANDALONE = Text("{node} is standalone, with {keys} authorized SSH {keys:key|keys}")
_STILL_SHARES = Text("{node} is standalone, but can still write to the cluster's shared storage")
STILL_MOUNTED = Text(
    "{node} is standalone, but shared storage is still mounted: {mounts}. Unmount it before creating guests there"
)
NO_CERTIFICATE = Text(
    "{node} is standalone, but no certificate was found. On {node}: pvecm updatecerts --force; "
    "systemctl reload-or-restart pvedaemon pveproxy"
)
FEWER_KEYS = Text("{node} is standalone, but kept only {keys} of {before} authorized SSH keys")
LISTED = Text("The cluster still lists {node} and expects its vote", code="reset.removal-pending")
FIRST_QUORUM = Text("Restore quorum before removing the node: {suggestion}", code="reset.removal-needs-quorum").suggest(
    "expected"
)
POWER_OFF = Text("Power off {node}: a running node cannot be removed")
SAME_NODE_ID = Text("the node ID is unchanged")
NO_GUESTS = Text("{node} has no guests")
NO_OTHER_GUESTS = Text("no guest is new or running")
NO_MOUNTS = Text("no shared storage is mounted")
NO_OTHER_MOUNTS = Text("no other shared storage is mounted")
NO_SERVICES = Text("{node} has no HA resources")
NO_WATCHDOG = Text("the HA watchdog is disarmed")
