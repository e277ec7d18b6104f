"""Shell scripts for migrations. `ha-manager migrate` only queues a request, so a probe follows its progress."""

from collections.abc import Sequence

from bot.cluster.ha.live_status import READ_HA
from bot.cluster.pve.storage.replication_runs import IS_SYNCING
from bot.core.action import NOT_YET
from bot.core.script_files import load_script

POLL_INTERVAL_S = 2
_HA_POLL_INTERVAL_S = 0.5
START_TIMEOUT_S = 90  # the CRM reads commands every 10 s

NAME, PROBE_NAME = "move-by-ha", "arrived-by-ha"
MIGRATE = "ha-manager migrate"
# Prints "pve01 started" for $sid, or nothing if it is no longer an HA resource.
SERVICE_STATE = r"""state() { printf '%s\n' "$ha" | sed -n "s/^service $sid (\([^,]*\), \([^,)]*\).*/\1 \2/p"; }"""
NOT_STARTED_YET = '*" starting" | *" request_start"* | *" queued" | *" freeze"'
"""A `case` pattern for a service that HA has yet to see running. A container starts only after its move, and HA shows
`started` only once that has succeeded (pve-ha-manager 5.2.0, Tools.pm: get_verbose_service_state)."""
_REQUEST = load_script(
    __name__,
    "request_migration.sh",
    SERVICE_STATE=SERVICE_STATE,
    MIGRATE=MIGRATE,
    START_TIMEOUT_S=START_TIMEOUT_S,
    READ_HA=READ_HA,
    POLL_INTERVAL_S=_HA_POLL_INTERVAL_S,
)
_PROBE = load_script(
    __name__,
    "arrival_probe.sh",
    READ_HA=READ_HA,
    SERVICE_STATE=SERVICE_STATE,
    NOT_YET=NOT_YET,
    NOT_STARTED_YET=NOT_STARTED_YET,
)

REPLICATION_NAME, RETRY_NAME = "replication-idle", "migrate-replicated"
# A guest counts as gone only if it has no configuration file either, in case the format of .vmlist changes.
LOCATE_GUEST = r"""locate() {
  list=$(cat /etc/pve/.vmlist) || return
  printf '%s\n' "$list" | sed -n "s/^\"$id\": *{ *\"node\": *\"\([^\"]*\)\".*/\1/p" | grep . && return
  for config in /etc/pve/nodes/*/qemu-server/"$id.conf" /etc/pve/nodes/*/lxc/"$id.conf"; do
    if [ -e "$config" ]; then config=${config%/*/*}; echo "${config##*/}"; return; fi
  done
}"""
# A migration replicates the last changes itself (qemu-server 9.2.6, QemuMigrate.pm: handle_replication), but needs
# the lock that a running job holds. Only a running job has a pid (pve-manager 9.2.11, API2/Replication.pm).
REPLICATION_IDLE = f"""set -eu
id=$1 home=$2
{LOCATE_GUEST}
node=$(locate) || exit {NOT_YET}
case $node in "" | "$home") exit 0 ;; esac
jobs=$(pvesh get "/nodes/$node/replication" --guest "$id" --output-format json) || exit {NOT_YET}
case $jobs in *'"pid"'*) echo "guest $id is replicating"; exit {NOT_YET} ;; esac
"""
# The same for a guest on this node, from the file that the API uses (pve-guest-common 6.0.2, ReplicationState.pm).
_LOCAL_REPLICATION_IDLE = rf"""set -eu
perl -MJSON::PP -e '{IS_SYNCING}
my ($id, $path) = @ARGV;
-s $path or exit 0;
open my $file, "<", $path or die "$path: $!\n";
for my $job (values %{{ decode_json(join "", <$file>)->{{$id}} || {{}} }}) {{
  die "guest $id is replicating\n" if is_syncing($job);
}}' "$1" /var/lib/pve-manager/pve-replication-state.json || exit {NOT_YET}
"""
LOCK_ATTEMPTS = 30
# A job can start after the wait. The migration then gives up on the lock after 10 s, before it has done anything
# (pve-guest-common, GuestHelpers.pm: guest_migration_lock).
RETRY_LOCKED = f"""retry_locked() {{
  attempt=1 log=$(mktemp)
  while :; do
    {{ code=0; "$@" 2>&1 || code=$?; echo "$code" >"$log.code"; }} | tee "$log"
    code=$(cat "$log.code")
    [ "$code" -ne 0 ] && [ "$attempt" -lt {LOCK_ATTEMPTS} ] || break
    grep -q "can't lock file '[^']*/pve-migrate-[0-9]*'" "$log" || break
    attempt=$((attempt + 1))
  done
  rm -f "$log" "$log.code"
  return "$code"
}}"""
MIGRATE_COMMAND = '"$tool" migrate "$id" "$target" "$@"'
_MIGRATE_WITH_RETRIES = f"""set -eu
tool=$1 id=$2 target=$3; shift 3
{RETRY_LOCKED}
retry_locked {MIGRATE_COMMAND}
"""


def migrate_with_retries(tool: str, vmid: int, target: str, options: Sequence[str]) -> tuple[str, ...]:
    """Return a migration that is repeated for as long as a replication job holds the guest's migration lock."""
    return ("sh", "-c", _MIGRATE_WITH_RETRIES, RETRY_NAME, tool, str(vmid), target, *options)


def replication_probe(vmid: int, target: str, *, is_local: bool) -> tuple[str, ...]:
    """Return a probe for the end of a guest's replication. `is_local`: whether it runs on the guest's node."""
    script = _LOCAL_REPLICATION_IDLE if is_local else REPLICATION_IDLE
    return ("sh", "-c", script, REPLICATION_NAME, str(vmid), target)


def request_migration(target: str, sids: Sequence[str]) -> tuple[str, ...]:
    """Return a command that has HA start migrating the services that are neither on `target` nor in transit."""
    return ("sh", "-c", _REQUEST, NAME, target, *sids)


def arrival_probe(target: str, sids: Sequence[str]) -> tuple[str, ...]:
    return ("sh", "-c", _PROBE, PROBE_NAME, target, *sids)
