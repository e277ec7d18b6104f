"""backup.sh, run with the real sqlite3 and tar."""

import shutil
import sqlite3
import tarfile
from contextlib import closing

import pytest

from bot.actions.pmxcfs.script import DATABASE, RESERVE_MIB, backup_argv
from bot.cluster.pve.pmxcfs_archives import DATABASE_ONLY, DIRECTORY, FILES_ONLY
from tests.support.script_sandbox import Sandbox

SQLITE = shutil.which("sqlite3")
pytestmark = [
    pytest.mark.integration,
    pytest.mark.skipif(SQLITE is None, reason="sqlite3 is not installed (apt-get install sqlite3)"),
]
FILES = {
    DATABASE: "",
    "/etc/pve/.members": "{}",
    "/etc/pve/priv/token.cfg": "secret",
    "/etc/corosync/authkey": "secret",
    "/free-mib": "1000",
}
PROGRAMS = {
    "install": 'for directory; do :; done; mkdir -p "$directory"',
    "df": 'echo Filesystem; echo "/dev/sda1 2000 1000 $(cat free-mib) 50% /"',
    "mountpoint": "[ ! -e unmounted ]",
    "date": "echo 20260101T000000Z",
    "sqlite3": f'cd "$OLDPWD"; exec {SQLITE} "$@"',
    # --parents must not copy the sandbox's own path.
    "cp": f"""if [ "$2" = --parents ]; then set -- "$1" "$2" "${{3#"$PWD"/}}" "$OLDPWD"; else cd "$OLDPWD"; fi
exec {shutil.which("cp")} "$@"
""",
}
BACKUP = backup_argv("pve01")


@pytest.fixture
def node(tmp_path):
    node = Sandbox(tmp_path, FILES, PROGRAMS)
    with closing(sqlite3.connect(node.path(DATABASE))) as database:
        database.executescript("PRAGMA journal_mode=WAL; CREATE TABLE tree (name); INSERT INTO tree VALUES ('old')")
    return node


def archived(node, suffix=""):
    (archive,) = node.path(DIRECTORY).iterdir()
    assert archive.name == f"pmxcfs-pve01-20260101T000000Z{suffix}.tar.gz"
    assert archive.stat().st_mode & 0o777 == 0o600
    with tarfile.open(archive) as tar:
        return {member.name: tar.extractfile(member).read() for member in tar if member.isfile()}


def test_the_archive_has_the_files_and_the_writes_that_are_still_in_the_wal(node):
    with closing(sqlite3.connect(node.path(DATABASE))) as pmxcfs:
        pmxcfs.executescript("INSERT INTO tree VALUES ('recent')")
        result = node.run(BACKUP)
    assert (result.exit, result.stderr) == (0, "")
    assert "secret" not in result.stdout
    files = archived(node)
    node.path("/copy.db").write_bytes(files.pop("config.db"))
    assert files == {"etc/pve/priv/token.cfg": b"secret", "etc/corosync/authkey": b"secret"}
    with closing(sqlite3.connect(node.path("/copy.db"))) as copy:
        assert copy.execute("SELECT name FROM tree").fetchall() == [("old",), ("recent",)]


@pytest.mark.parametrize(
    ("fault", "suffix", "saved"),
    [(DATABASE, FILES_ONLY, "etc/pve/priv/token.cfg"), ("/unmounted", DATABASE_ONLY, "config.db")],
)
def test_a_partial_archive_says_so_in_its_name(node, fault, suffix, saved):
    node.write(fault, "damaged")
    assert node.run(BACKUP).exit == 0
    assert set(archived(node, suffix)) == {saved, "etc/corosync/authkey"}


@pytest.mark.parametrize("faults", [{"/free-mib": str(RESERVE_MIB - 1)}, {DATABASE: "damaged", "/unmounted": ""}])
def test_a_failure_leaves_nothing_behind(node, faults):
    for name, text in faults.items():
        node.write(name, text)
    assert node.run(BACKUP).exit == 1
    assert list(node.path(DIRECTORY).iterdir()) == []


def test_an_archive_is_never_overwritten(node):
    node.run(BACKUP)
    node.write("/etc/corosync/authkey", "changed")
    assert node.run(BACKUP).exit == 1
    assert archived(node)["etc/corosync/authkey"] == b"secret"
