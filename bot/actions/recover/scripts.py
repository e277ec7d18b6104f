"""The scripts and guards of `recover`."""

from shlex import quote

from bot.cluster.changes import guards
from bot.cluster.ha.config import HaResources
from bot.cluster.ha.status import Ha
from bot.cluster.operations.guests.scripts import OWN_SCOPE
from bot.cluster.placement.guest import Guest
from bot.cluster.pve.guests.needs import NODES_DIR
from bot.cluster.pve.resources import QEMU
from bot.core.i18n import Text
from bot.core.preconditions import precondition
from bot.core.script_files import load_script

MOVE_NAME, START_NAME, ABANDON_NAME = "recover-config", "start-recovered-guest", "abandon-guest"
DETACH_NAME = "recover-without-disks"
ORIGINAL = ".original"
START_TIMEOUT_S = 600

# pmxcfs renames atomically, and never lets two nodes hold the same VMID (pmxcfs.adoc).
MOVE_COMMAND = 'mv "$from" "$to"'
MOVE = f"""set -eu
from=$1 to=$2 note=$3 pending=$4
if [ -n "$pending" ]; then echo "$pending" >"$note"; else rm -f "$note"; fi
{MOVE_COMMAND}
"""
# `qm set --delete` would keep each volume as an unused disk, on which replication and migration then fail.
# The lines of snapshots go too. The note gets the new digest, for the guard of the start.
DETACH = f"""set -eu
from=$1 to=$2 note=$3 target=$4 volumes=$5
cp "$from" "$from{ORIGINAL}"
awk -v volumes="$volumes" 'BEGIN {{ split(volumes, lost, " ") }}
  /^[a-z]+[0-9]+:/ {{ line = $0 ","; gsub(/[ =]/, ",", line); for (i in lost) if (index(line, "," lost[i] ",")) next }}
  {{ print }}' "$from{ORIGINAL}" >"$from.new"
if cmp -s "$from" "$from.new"; then rm "$from.new"; echo "the config has none of these volumes: $volumes" >&2; exit 1; fi
if [ -n "$target" ]; then echo "$target $(sha256sum <"$from.new" | cut -c -64)" >"$note"; else rm -f "$note"; fi
mv "$from.new" "$from"
{MOVE_COMMAND}
"""
ABANDON = f"""set -eu
from=$1 to=$2
{MOVE_COMMAND}
"""

UNLOCK_COMMAND, START_COMMAND = '"$tool" unlock "$id"', '"$tool" start "$id"'
START = load_script(
    __name__, "start.sh", UNLOCK=UNLOCK_COMMAND, START=START_COMMAND, TIMEOUT_S=START_TIMEOUT_S, OWN_SCOPE=OWN_SCOPE
)


def tool(guest: Guest) -> str:
    return "qm" if guest.kind == QEMU else "pct"


def config_path(guest: Guest, node: str) -> str:
    return f"{NODES_DIR}/{node}/{'qemu-server' if guest.kind == QEMU else 'lxc'}/{guest.id}.conf"


def require_config(guest: Guest, node: str, digest: str) -> str:
    command = f"cat {config_path(guest, node)} | sha256sum | cut -c -64"
    words = UNCHANGED.format(id=guest.id)
    return guards.require_output(f"digest of {guest.id}.conf", command, digest, words, ALL_UNCHANGED)


def require_volume(guest: Guest, volume: str) -> str:
    """Require that the config of a guest on another node still names the lost volume."""
    found = f"cat {config_path(guest, guest.node)} | grep -oF -- {quote(volume)} | head -n 1"
    return guards.require_output(f"disk of {guest.id}", found, volume, _NAMES_DISK.format(id=guest.id), _ALL_NAME_DISKS)


def require_noted_config(guest: Guest, node: str, note: str) -> str:
    """Require the config that the move wrote, whose digest the plan cannot know."""
    digest = f"cat {config_path(guest, node)} | sha256sum | cut -c -64"
    line = f'''is 'digest of {guest.id}.conf' "$({digest})" "$(cat {note} | cut -d' ' -f2)"'''
    return precondition(UNCHANGED.format(id=guest.id), line, general=ALL_UNCHANGED)


def require_no_ha(guest: Guest) -> str:
    """Require that the guest is no HA resource, or an ignored one that the manager no longer lists."""
    resources, status = HaResources.ARGV[-1], Ha.ARGV[-1]
    state = (
        f'awk \'/^[^[:space:]#]/ {{ own = /^(vm|ct):[[:space:]]*{guest.id}[[:space:]]*$/; if (own) state = "started" }} '
        """own && $1 == "state" { state = $2 } END { print state }'"""
    )
    abort = f"{{ echo 'HA manages {guest.sid}' >&2; exit 1; }}"
    return precondition(
        NOT_HA.format(id=guest.id),
        f"resources=$(cat {resources} 2>/dev/null) || [ ! -e {resources} ]",
        f"manager=$(cat {status} 2>/dev/null) || [ ! -e {status} ]",
        f"""case $(printf '%s\\n' "$resources" | {state}) in "" | ignored) ;; *) {abort} ;; esac""",
        f"""case $manager in *'"{guest.sid}"'*) {abort} ;; esac""",
        general=NONE_HA,
    )


UNCHANGED = Text("the config of {id} is unchanged")
ALL_UNCHANGED = Text("each guest's config is unchanged")
_NAMES_DISK = Text("the config of {id} still names its lost disk")
_ALL_NAME_DISKS = Text("each moved guest's config still names its lost disk")
NOT_HA = Text("HA does not manage {id}")
NONE_HA = Text("HA manages none of the guests")
