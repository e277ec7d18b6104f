"""A node's own list of its guests, with Proxmox VE's migration preconditions where the configurations leave doubt."""

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import pairwise
from typing import Any, ClassVar, Protocol, Self

from bot.cluster.parsing import filters
from bot.cluster.parsing.json_output import read_json
from bot.cluster.pve.guests.needs import Disk, GuestConfigs, parse_needs
from bot.cluster.pve.guests.recorded import GUEST_LINE
from bot.cluster.pve.resources import LXC, QEMU, Resources
from bot.core.action import READ_TIMEOUT_S, CommandResult, ParseError, PerNode, RemoteCommand
from bot.core.command_patterns import NODE_NAME, NUMBER, CommandPattern
from bot.core.i18n import Text, UserError
from bot.core.masks import Masks
from bot.core.names import NodeName
from bot.core.output.redact import redact_log
from bot.core.reads import BatchedFact
from bot.core.script_files import load_script

CONCURRENCY = 8
BATCH_SIZE = 2 * CONCURRENCY
PER_GUEST_S = 5  # a pvesh start costs about 1.4 s of CPU, and the node may have less than one core to spare
_END_OF_IDS = 10**9
_KEYS = "^(\\[|lock:|rootfs:|mp[0-9]+:|dev[0-9]+:)"  # nothing else: a guest's file may hold passwords
SCRIPT = load_script(__name__, "move_conditions.sh", KEYS=_KEYS, LXC=LXC, QEMU=QEMU, CONCURRENCY=CONCURRENCY)
_ID_LINE = "  id=${file##*/}\n"
# The same read for the IDs from $2 up to, but not including, $3.
RANGE_SCRIPT = SCRIPT.replace(
    _ID_LINE, _ID_LINE + '  [ "${id%.conf}" -ge "$2" ] && [ "${id%.conf}" -lt "$3" ] || continue\n'
)
NOT_ASKED, RUNS = "-", "runs"
_HAS_DEVICES = "^(hostpci|usb|virtiofs)[0-9]+:"
_HAS_CLIPBOARD = "^vga:.*clipboard=vnc"
_QUICK_VALUES = {
    "SETUP": SCRIPT.partition("count=0")[0],
    "HAS_DEVICES": _HAS_DEVICES,
    "HAS_CLIPBOARD": _HAS_CLIPBOARD,
    "LXC": LXC,
    "NOT_ASKED": NOT_ASKED,
    "CONCURRENCY": CONCURRENCY,
    "QEMU": QEMU,
    "RUNS": RUNS,
}
# Makes the calls of pvesh (pve-manager 9.2.11, CLI/pvesh.pm: call_api_method), and writes a file for each VM.
_ASK_API = r"""use strict; use JSON; use PVE::RPCEnvironment; use PVE::API2;
PVE::RPCEnvironment->setup_default_cli_env();
my ($folder, $node, @ids) = @ARGV;
for my $id (@ids) {
  my ($handler, $method) = PVE::API2->find_handler("GET", "/nodes/$node/qemu/$id/migrate", \my %parameters);
  $handler or next;
  my $answer = eval { to_json($handler->handle($method, \%parameters), {utf8 => 1, canonical => 1}) };
  my @lines = map { "+$_\n" } split /\n/, $answer // $@;
  open my $file, ">", "$folder/$id" or die;
  print $file "guest qemu $id ", $answer ? 0 : 255, "\n", @lines;
}"""
SHARED_SCRIPT = load_script(__name__, "shared_move_conditions.sh", ASK_API=_ASK_API, KEYS=_KEYS, **_QUICK_VALUES)
_HEAD = re.compile(rf"guest (qemu|lxc) (\d{{1,9}}) (\d{{1,3}}|{NOT_ASKED}|{RUNS})")
_HA_OBJECTIONS = "blocking-ha-resources"
_HA_CAUSES = (None, "node-affinity", "resource-affinity")
_TOO_OLD = "guest-identity-unsupported"
_NAME_LISTS = frozenset({"unavailable_storages", "unavailable-resources"})
_NO_ENDPOINT = "No 'get' handler defined"  # containers have this endpoint only since Proxmox VE 9


@dataclass(frozen=True)
class GuestConditions:
    """The migration preconditions of one guest.

    Attributes:
        said: The API's error, or "".
        lock: The guest's lock type, or "".
        allowed: The permitted targets; None if the API does not restrict them.
        forbidden: The reason for each excluded target. HA rules are left out: the API applies those for a manual
            migration, which differ from those for maintenance and recovery.
        disks: A VM's local disks, or all of a container's, since only storage.cfg shows which are shared.
        devices: The host devices that it uses.
        mounts: A container's bind and device mounts that are not shared.
        wants: Passed-through devices that a container needs to start. Proxmox VE migrates it regardless.
        is_asked: Whether the API was asked. If not, the placement model derives the answer from the configuration.
        too_old: Those of `forbidden` whose only fault is a version that would drop the guest's unique ID.
    """

    id: int
    kind: str
    said: str = ""
    lock: str = ""
    runs: bool = False
    allowed: frozenset[NodeName] | None = None
    forbidden: Mapping[NodeName, str] = field(default_factory=dict)
    disks: tuple[Disk, ...] = ()
    devices: tuple[str, ...] = ()
    mounts: tuple[str, ...] = ()
    wants: tuple[str, ...] = ()
    is_asked: bool = True
    too_old: frozenset[NodeName] = frozenset()

    def after_update_of(self, nodes: Collection[NodeName]) -> Self:
        """Return the preconditions once `nodes` are no older than the guest's own node."""
        freed = self.too_old.intersection(nodes)
        return replace(
            self,
            allowed=None if self.allowed is None else self.allowed | freed,
            forbidden={node: why for node, why in self.forbidden.items() if node not in freed},
            too_old=self.too_old - freed,
        )


class _HasConfigs(Protocol):
    @property
    def configs(self) -> PerNode[GuestConfigs]: ...


class _HasResources(Protocol):
    @property
    def placement(self) -> _HasConfigs: ...
    @property
    def resources(self) -> PerNode[Resources]: ...


_RECORDED_DISK_KEYS = filters.whole("cdrom is_attached is_vmstate referenced_in_snapshot replicate size volid")
_RECORDED_KEYS = {
    spelling: shape
    for key, shape in {
        **filters.whole("allowed_nodes local_resources mapped_resources not_allowed_nodes running"),
        "local_disks": _RECORDED_DISK_KEYS,
        "mapped_resource_info": {"*": filters.whole("live-migration")},
    }.items()
    for spelling in (key, key.replace("_", "-"))
}


def _filter_preconditions(line: str, hide: filters.Hide) -> str:
    """Filter the API's answer, which is one line of JSON or an error."""
    return filters.document(_RECORDED_KEYS)(line, hide) if line.startswith("{") else line


@dataclass(frozen=True)
class MoveConditions(BatchedFact):
    MASKS: ClassVar[Masks] = Masks(free_text=(r"^\+(?!\{)\K.+",))
    RECORDED: ClassVar[filters.Filter] = filters.after(
        {r"(guest|all) ": filters.unchanged, r"\+": _filter_preconditions, r"\|": GUEST_LINE}
    )
    ALLOWED_COMMANDS: ClassVar = (
        CommandPattern(("sh", "-c", SCRIPT, "move-conditions"), once=(NODE_NAME,)),
        CommandPattern(("sh", "-c", RANGE_SCRIPT, "move-conditions"), once=(NODE_NAME, NUMBER, NUMBER)),
        CommandPattern(("sh", "-c", SHARED_SCRIPT, "move-conditions"), once=(NODE_NAME,)),
    )
    by_id: Mapping[int, GuestConditions] = field(default_factory=dict)

    @staticmethod
    def argv(node: NodeName) -> tuple[str, ...]:
        """Build the command, which must run on `node` itself."""
        return ("sh", "-c", SCRIPT, "move-conditions", node)

    @classmethod
    def batches(cls, facts: _HasResources, node: NodeName) -> list[tuple[RemoteCommand, Text]]:
        """Return one quick read or, if the guests' configurations are unknown, ask the API about every guest.

        That is split into ID ranges. They cover all IDs, so guests that the API omits are found too.
        """
        ids = [guest.id for guest in (facts.resources.any or Resources()).on(node)]
        if node in facts.placement.configs.by_node:
            quick = RemoteCommand(node, ("sh", "-c", SHARED_SCRIPT, "move-conditions", node), PER_GUEST_S * BATCH_SIZE)
            return [(quick, CHECKING.format(node=node, done=0, total=len(ids)))]
        bounds = [0, *ids[BATCH_SIZE::BATCH_SIZE], _END_OF_IDS]
        ranges = [("sh", "-c", RANGE_SCRIPT, "move-conditions", node, *map(str, pair)) for pair in pairwise(bounds)]
        timeout_s = max(READ_TIMEOUT_S, PER_GUEST_S * min(len(ids), BATCH_SIZE))
        return [
            (RemoteCommand(node, argv, timeout_s), CHECKING.format(node=node, done=number * BATCH_SIZE, total=len(ids)))
            for number, argv in enumerate(ranges if len(ranges) > 1 else [cls.argv(node)])
        ]

    @classmethod
    def merge(cls, parts: Sequence[Self]) -> Self:
        return cls({id_: item for part in parts for id_, item in part.by_id.items()})

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        lines = output.stdout.splitlines()
        if output.exit != 0 or output.truncated:
            raise ParseError(f"exit {output.exit}: {(output.stderr or output.stdout).strip()[-200:]!r}")
        guests = {item.id: item for item in map(_parse_guest, _split_guests(lines[:-1]))}
        if lines[-1:] != [f"all {len(guests)}"]:
            raise ParseError(
                f"line {len(lines)}: {lines[-1][:80] if lines else ''!r} does not confirm {len(guests)} results"
            )
        return cls(guests)


def _split_guests(lines: Sequence[str]) -> Iterator[list[str]]:
    block: list[str] = []
    for line in lines:
        if line.startswith("guest ") and block:
            yield block
            block = []
        block.append(line)
    if block:
        yield block


def _parse_guest(lines: list[str]) -> GuestConditions:
    head = _HEAD.fullmatch(lines[0])
    if head is None:
        raise ParseError(f"line 1: {lines[0][:80]!r}")
    kind, id_, code = head.groups()
    response = "\n".join(line[1:] for line in lines[1:] if line.startswith("+")).strip()
    config_lines = [line[1:] for line in lines[1:] if line.startswith("|")]
    guest = _with_config(GuestConditions(int(id_), kind), config_lines)
    if code in {NOT_ASKED, RUNS}:
        return replace(guest, runs=code == RUNS, is_asked=False)
    if code == "0":
        return _with_api_response(guest, read_json(response, f"guest {id_}"))
    if kind == LXC and _NO_ENDPOINT in response:
        return guest
    return replace(guest, said=redact_log(response)[:200] or f"exit {code}")


def _with_config(guest: GuestConditions, lines: Sequence[str]) -> GuestConditions:
    """Add the lock and a container's mounts, which only the configuration file shows."""
    needs = parse_needs(guest.kind, lines)
    return replace(guest, lock=needs.lock, disks=needs.disks, mounts=needs.mounts, wants=needs.wants)


def _with_api_response(guest: GuestConditions, answer: Any) -> GuestConditions:
    """Add the API's answer. Keys use hyphens for containers and underscores for VMs (API2/LXC.pm, API2/Qemu.pm)."""
    try:
        known = {key.replace("-", "_"): value for key, value in answer.items()}
        allowed, objections = known.get("allowed_nodes"), known.get("not_allowed_nodes") or {}
        forbidden = _forbidden(objections)
        by_ha = (
            name for name, reasons in objections.items() if isinstance(reasons, dict) and reasons.get(_HA_OBJECTIONS)
        )
        return replace(
            guest,
            runs=bool(int(known.get("running") or 0)),
            allowed=None if allowed is None else frozenset(map(NodeName, {*allowed, *by_ha} - forbidden.keys())),
            forbidden=forbidden,
            too_old=frozenset(node for node in forbidden if _is_only_too_old(objections[node])),
            disks=tuple(map(_local_disk, known["local_disks"])) if guest.kind == QEMU else guest.disks,
            devices=_devices(known),
        )
    except (KeyError, TypeError, AttributeError, ValueError, UserError) as error:
        raise ParseError(f"line 1: invalid migration preconditions for guest {guest.id}: {error}") from error


def _local_disk(row: Mapping[str, Any]) -> Disk:
    """Parse an entry of `local_disks`.

    Cloud-init images and saved states migrate despite snapshots (qemu-server 9.2.6, QemuMigrate.pm).
    """
    is_cloudinit = Disk(str(row["volid"])).is_cloudinit
    is_cdrom = bool(int(row.get("cdrom") or 0)) and not is_cloudinit
    snapshots = tuple(sorted(row.get("referenced_in_snapshot") or ()))
    return Disk(
        str(row["volid"]),
        int(row.get("size") or 0),
        is_cdrom,
        in_snapshot=bool(snapshots) and not is_cloudinit and not int(row.get("is_vmstate") or 0),
        replicate=bool(int(row.get("replicate", 1))),
        is_attached=bool(int(row.get("is_attached", 1))),
        cdrom_snapshots=snapshots if is_cdrom else (),
    )


def _devices(known: Mapping[str, Any]) -> tuple[str, ...]:
    """Return the local devices, and for a running guest the mapped ones that cannot migrate live."""
    # Until Proxmox VE 8.3, the API lists only names, and no mapped device can migrate live.
    mapped = known.get("mapped_resource_info") or dict.fromkeys(known.get("mapped_resources") or ())
    live = {name for name, item in mapped.items() if int((item or {}).get("live-migration") or 0)}
    stuck = set(mapped) - live if int(known.get("running") or 0) else set()
    unmapped = [name for name in known.get("local_resources") or () if name not in mapped]
    return tuple(sorted({*unmapped, *stuck}))


def _forbidden(by_node: Mapping[str, Any]) -> dict[NodeName, str]:
    """Return the excluded targets. An empty entry is no objection (qemu-server 9.2.6, API2/Qemu.pm)."""
    objections = {name: [*_objections(reasons)] for name, reasons in by_node.items() if reasons}
    return {NodeName(name): ", ".join(items)[:200] for name, items in objections.items() if items}


def _is_only_too_old(reasons: Any) -> bool:
    if not isinstance(reasons, dict) or _TOO_OLD not in reasons:
        return False
    return not any(_objections({key: value for key, value in reasons.items() if key != _TOO_OLD}))


def _objections(reasons: Any) -> Iterator[str]:
    """Describe the reasons against one node, except HA rules. Proxmox VE refuses a node for any key, whatever its value."""
    if not isinstance(reasons, dict):
        yield _describe(reasons)
        return
    for key, value in reasons.items():
        if key == _HA_OBJECTIONS and isinstance(value, list):
            unknown = (
                objection
                for objection in value
                if not isinstance(objection, dict) or objection.get("cause") not in _HA_CAUSES
            )
            yield from map(_describe, unknown)
        elif key in _NAME_LISTS and isinstance(value, list | None):
            yield from map(_describe, value or ())
        else:
            yield f"{key}: {_describe(value)}" if value and value != 1 else key


def _describe(value: Any) -> str:
    if isinstance(value, dict):
        return " ".join(f"{key}={_describe(item)}" for key, item in sorted(value.items()))
    return ", ".join(map(_describe, value)) if isinstance(value, list) else str(value)


CHECKING = Text("Checking which guests on {node} can migrate: {done} of {total} done")
