"""The rule for room gives the same verdict in a plan and in a guard, on figures that the real read produces."""

import os
import shutil
import subprocess

import pytest

from bot.cluster.changes.guards import build_guard
from bot.cluster.pve.storage.space import ON_NODES, Pool, StorageSpace, ThinMetadata
from bot.cluster.pve.storage.storages import Storages
from bot.cluster.room import Pools, Verdict, Write
from bot.core.action import CommandResult, ParseError
from bot.demo.cluster.guard import run_guard
from bot.demo.cluster.program import ProcessOutput
from tests.support.script_sandbox import Sandbox

MIB, GIB, TIB = 1 << 20, 1 << 30, 1 << 40
CONFIG = """dir: local\n\tpath /var/lib/vz\n
lvmthin: thin\n\tthinpool data\n\tvgname pve\n
lvmthin: twin\n\tthinpool data\n\tvgname pve\n
lvm: thick\n\tvgname san\n
zfspool: tank\n\tpool tank/guests\n
nfs: nas\n\tpath /mnt/nas\n\tserver nas\n\texport /pve\n
pbs: server\n\tserver pbs\n\tdatastore main\n
lvmthin: elsewhere\n\tthinpool data\n\tvgname pve\n\tnodes no-such-node\n
"""
STORAGES = Storages.parse(CommandResult("a", 0, CONFIG))
FITS, TIGHT, NO_ROOM = Verdict.FITS, Verdict.TIGHT, Verdict.NO_ROOM


def thin(size, free, *, id_="thin", metadata=1, health="ok"):
    return f"pool {id_} pve/data {size} {free} {100 * GIB} {metadata * GIB} 65536 {health}"


def run_room_guard(pools, writes, lines):
    answer = ProcessOutput("".join(f"{line}\n" for line in lines))
    return run_guard(build_guard(*pools.require_room(writes)), {ON_NODES: answer}, 30)


def judge(writes, **lines_by_node):
    """Return the one verdict, after checking that the guard agrees."""
    measured = {}
    lines = [f"{write.source} holds {write.copy_of}" for write in writes if write.source]
    for node, own in lines_by_node.items():
        measured[node] = StorageSpace.parse(CommandResult(node, 0, "\n".join([*own, "end\n"])))
        lines += [f"{node} {line}" for line in (*own, "end")]
    pools = Pools(STORAGES, measured)
    (room,) = pools.judge(writes)
    guard = run_room_guard(pools, writes, lines)
    assert (guard.exit, "no room" in guard.stderr) == ((1, True) if room.verdict is NO_ROOM else (0, False))
    assert room.describe().render("en")
    assert room.advise().render("en")
    return room.verdict


@pytest.mark.parametrize(
    ("size", "free", "needed", "verdict"),
    [
        (100 * GIB, 50 * GIB, 32 * GIB, FITS),
        (100 * GIB, 43 * GIB, 32 * GIB, FITS),
        (100 * GIB, 42 * GIB, 32 * GIB, TIGHT),
        (100 * GIB, 36 * GIB, 32 * GIB, TIGHT),
        (100 * GIB, 32 * GIB + 100 * MIB, 32 * GIB, NO_ROOM),
        (100 * GIB, GIB, 6 * GIB, NO_ROOM),
        (100 * GIB, GIB, 0, NO_ROOM),
        (200 * MIB, 150 * MIB, 100 * MIB, FITS),
        (200 * MIB, 105 * MIB, 100 * MIB, NO_ROOM),
        (100 * TIB, TIB, 100 * GIB, TIGHT),
        (100 * TIB, 120 * GIB, 100 * GIB, NO_ROOM),
    ],
)
def test_the_reserve_suits_the_pool(size, free, needed, verdict):
    assert judge([Write("a", "thin", needed)], a=[thin(size, free)]) is verdict


@pytest.mark.parametrize(
    ("metadata", "needed", "health", "verdict"),
    [
        (89, GIB, "ok", FITS),
        (90, GIB, "ok", TIGHT),
        (95, 0, "ok", NO_ROOM),
        (94, 3 * TIB, "ok", NO_ROOM),
        (1, 0, "failed", NO_ROOM),
    ],
)
def test_thin_metadata_counts(metadata, needed, health, verdict):
    assert judge([Write("a", "thin", needed)], a=[thin(9 * TIB, 8 * TIB, metadata=metadata, health=health)]) is verdict


def test_storages_of_one_pool_add_up():
    lines = [thin(100 * GIB, 50 * GIB), thin(100 * GIB, 50 * GIB, id_="twin")]
    assert judge([Write("a", "thin", 30 * GIB), Write("a", "twin", 30 * GIB)], a=lines) is NO_ROOM


@pytest.mark.parametrize(("needed", "verdict"), [(32 * GIB, FITS), (33 * GIB, NO_ROOM)])
def test_thick_lvm_may_be_allocated_in_full(needed, verdict):
    assert judge([Write("a", "thick", needed)], a=[f"pool thick san {100 * GIB} {32 * GIB}"]) is verdict


@pytest.mark.parametrize(
    ("volumes", "source_used", "verdict"),
    [
        ([6 * GIB], 50 * GIB, FITS),
        ([6 * GIB, 12 * GIB], 50 * GIB, NO_ROOM),
        ([f"{64 * GIB} inactive"], 50 * GIB, NO_ROOM),
        ([f"{64 * GIB} inactive"], 5 * GIB, FITS),
        ([], 50 * GIB, NO_ROOM),
    ],
)
def test_a_thin_copy_needs_what_it_occupies(volumes, source_used, verdict):
    write = Write("b", "thin", GIB, 100, "a", 64 * GIB, ("vm-100-disk-9",))
    source = [thin(100 * GIB, 100 * GIB - source_used), f"volume thin 100 vm-100-disk-9 {40 * GIB}"]
    source += [f"volume thin 100 vm-100-disk-{number} {size}" for number, size in enumerate(volumes)]
    assert judge([write], a=source, b=[thin(100 * GIB, 20 * GIB)]) is verdict


def test_published_figures_stand_in_and_a_shared_pool_is_one():
    published = {(node, id_): (100 * GIB, 50 * GIB) for node in "ab" for id_ in ("nas", "thin")}
    pools = Pools(STORAGES, {}, published)
    rooms = pools.judge(Write(node, id_, 30 * GIB) for node in "ab" for id_ in ("nas", "thin", "server"))
    assert [room.verdict for room in rooms] == [NO_ROOM, Verdict.UNKNOWN, FITS, FITS]


@pytest.mark.parametrize(
    ("lines", "passes"),
    [
        ([], False),
        (["b unknown thin", "b end"], False),
        (["b unknown nas", "b end"], True),
        (["b offline"], True),
        (["b holds 100", f"b {thin(GIB, 0)}", "b end"], True),
    ],
)
def test_the_guard_needs_figures_wherever_a_copy_can_arrive(lines, passes):
    assert (run_room_guard(Pools(STORAGES), [Write("b", "thin", GIB, 100)], lines).exit == 0) == passes


# In the formats of LVM 2.03.31, OpenZFS 2.3 and coreutils 9.7.
PROGRAMS = {
    "lvs": "printf '  %s\\n' pve:root::-wi-ao----:1000:::: pve:data::twi-aotz--:1000000:25.00:4000:10.00:65536 "
    "pve:vm-100-disk-0:data:Vwi-aotz--:100000:49.99:::0 pve:vm-101-disk-0:data:Vwi---tz-k:100000::::0 "
    "pve:snap_vm-100-disk-0_old:data:Vri---tz-k:100000::::0 other:vm-102-disk-0:data:Vwi-aotz--:100000:1.00:::0",
    "vgs": "echo '  san 5000 2000'",
    "zfs": "printf '%s\\t%s\\t%s\\n' tank 900 100 tank/guests 50 100 tank/guests/subvol-103-disk-0 40 100",
    "df": "echo 'Type Used Avail Filesystem'; echo 'ext4 940 0 /dev/mapper/pve-root'",
}


def run_perl(sandbox, argv, **env):
    root = str(sandbox.root)
    words = [word.replace("/etc/", f"{root}/etc/").replace("/proc/mounts", f"{root}/proc/mounts") for word in argv[1:]]
    env["PATH"] = f"{root}/bin"
    done = subprocess.run([shutil.which("perl"), *words], env=env, capture_output=True, text=True, check=False)
    return CommandResult("a", done.returncode, done.stdout, done.stderr)


def node(tmp_path, **programs):
    files = {
        "/etc/pve/storage.cfg": CONFIG.replace("/var/", f"{tmp_path}/var/"),
        "/etc/pve/.rrd": f"pve-storage-9.0/{os.uname().nodename.partition('.')[0]}/server:1798813269:1e+03:400\n",
        "/etc/pve/.members": '{"nodename": "a", "nodelist": {\n"a": { "id": 1, "online": 1, "ip": "192.0.2.1"},\n'
        '"b": { "id": 2, "online": 1, "ip": "192.0.2.2"},\n"c": { "id": 3, "online": 0}}}',
        "/etc/pve/.vmlist": '{"ids": {\n"100": { "node": "b", "type": "lxc", "version": 1 }}}',
        "/var/lib/vz/images/104/vm-104-disk-0.raw": "",
    }
    return Sandbox(tmp_path, files, PROGRAMS | programs)


def test_the_read_measures_each_kind_of_storage(tmp_path):
    space = StorageSpace.parse(run_perl(node(tmp_path), StorageSpace.ARGV))

    thin_pool = Pool("pve/data", 1_000_000, 750_000, ThinMetadata(4000, 400, 65536))
    root_disk = Pool("/dev/mapper/pve-root", 940, 0)
    assert space.pools == {
        "thin": thin_pool,
        "twin": thin_pool,
        "thick": Pool("san", 5000, 2000),
        "tank": Pool("tank", 1000, 100),
        "server": Pool("server", 1000, 600),
        "local": root_disk,
        "/var/tmp": root_disk,
    }
    assert {key: volumes for key, volumes in space.volumes.items() if key[0] != "twin"} == {
        ("thin", 100): {"vm-100-disk-0": 50_000},
        ("thin", 101): {"vm-101-disk-0": 100_000},
        ("tank", 103): {"subvol-103-disk-0": 40},
        ("local", 104): {"vm-104-disk-0.raw": 0},
    }
    assert ("thin", "vm-101-disk-0") in space.inactive


@pytest.mark.parametrize(
    ("row", "free", "has_failed"),
    [
        ("twi-aotzD-:1000:99.90:40:10.00", 0, False),
        ("twi-aotzM-:1000:10.00:40:10.00", 0, True),
        ("twi-aotzF-:1000::40:", 0, True),
    ],
)
def test_the_read_sees_a_pool_that_takes_no_writes(tmp_path, row, free, has_failed):
    space = StorageSpace.parse(run_perl(node(tmp_path, lvs=f"echo '  pve:data::{row}:65536'"), StorageSpace.ARGV))
    assert (space.pools["thin"].free, space.pools["thin"].has_failed) == (free, has_failed)


def test_a_storage_that_fails_or_hangs_is_unknown(tmp_path):
    output = run_perl(node(tmp_path, lvs="exit 5", df=f"exec {shutil.which('sleep')} 30"), StorageSpace.ARGV)
    assert {"unknown thin", "unknown local", "end"} <= set(output.stdout.splitlines())
    assert StorageSpace.parse(output).pools.keys() == {"thick", "tank", "server"}


def test_a_guard_reads_the_nodes_of_its_guests_over_ssh(tmp_path):
    programs = {
        "perl": f'exec {shutil.which("perl")} "$@"',
        "timeout": 'shift; exec "$@"',
        "ssh": 'case "$*" in *"HostKeyAlias=b root@192.0.2.2 "*) shift 8; eval "$1" ;; esac',
    }
    lines = run_perl(node(tmp_path, **programs), ON_NODES, NODES="a c", GUESTS="100 999").stdout.splitlines()
    assert {"b holds 100", "a end", "b end", "b pool thick san 5000 2000", "c offline"} <= set(lines)


@pytest.mark.parametrize("text", ["", "pool thin pve/data 1 1\n", "pool thin pve/data x 1\nend\n"])
def test_broken_output_is_refused(text):
    with pytest.raises(ParseError):
        StorageSpace.parse(CommandResult("a", 0, text))
