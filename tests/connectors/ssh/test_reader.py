"""The generated reader runs only the reads of its table, with arguments of the declared form."""

import shutil
import signal
import subprocess
from dataclasses import replace

import pytest

from bot.actions import load_actions
from bot.commands.reads.allowed_reads import AllowedRead, list_allowed_reads
from bot.connectors.ssh.reader import Reader, is_reader_refusal
from tests.connectors.ssh.reader_helpers import HOSTILE, Installed

pytestmark = pytest.mark.skipif(not shutil.which("perl"), reason="needs Perl")
READS = list_allowed_reads(load_actions())
VARIABLE = [read for read in READS if (read.once or read.repeated) and not read.without_root]
NODE = "/etc/pve/nodes/pve01"
LOG = "/var/log/pve/tasks/A/UPID:pve01:0000A1B2:0001C3D4:6950000A:vzdump::root@pam!backup:"
VALID = (
    *(
        "pve01",
        "100",
        "qm",
        "previous",
        "ceph-osd@2.service",
        "ping",
        "MESSAGE=<root@pam> starting task UPID:pve01:00004482:0001B91B:6B36C054:qmstart:101:root@pam:",
        "pvestatd",
        "node",
        "fd00::1",
        "pve-cluster-bot qdevice pve01",
        "/root/.ssh/authorized_keys",
        "nfs:backup/vzdump-qemu-100-2027_01_09-02_00_00.vma.zst",
        "/var/log/pve/replicate/100-0",
        "s=0123456789abcdef0123456789abcdef;i=1f2;b=a0",
        "00004482:0001B91B:6B36C054:00000000",
        LOG,
        NODE,
    ),
    *(f"{NODE}/{name}" for name in ("lxc/100.conf", "pve-ssl.pem", "pveproxy-ssl.pem")),
    *(f"/sys/class/net/bond0.10/bonding/{name}" for name in ("mode", "lacp_rate")),
)


def valid_arguments(read):
    return tuple(
        next(word for word in VALID if AllowedRead(read.fact, (), (pattern,)).matches((word,)))
        for pattern in read.once + read.repeated
    )


def altered(valid):
    """Yield the arguments with one of them made hostile, with one more, and without the last."""
    for at, word in enumerate(valid):
        for hostile in (*HOSTILE, f"{word}\n", f"-{word}", f"{word}/../../../../../shadow", f"{word} /etc/shadow"):
            yield (*valid[:at], hostile, *valid[at + 1 :])
    yield (*valid, "/etc/shadow")
    yield valid[:-1]


@pytest.mark.parametrize("read", VARIABLE, ids=lambda read: read.fact.__name__)
def test_only_arguments_of_the_declared_form_reach_the_command(tmp_path, read):
    echo, valid = replace(read, command=("printf", "%s|")), valid_arguments(read)
    installed = Installed(tmp_path / "reader", echo)
    name, timeout_s, *_ = installed.words((*echo.command, *valid))
    assert installed.run(name, timeout_s, *valid).stdout == "".join(f"{word}|" for word in valid)
    assert [arguments for arguments in altered(valid) if echo.matches((*echo.command, *arguments))] == []
    # One process tries them all, with the functions that precede the program's first action.
    functions = installed.reader.program.partition("\n%ENV = ")[0].replace("exit 125", "die")
    trial = """my $read = $READS{$ARGV[0]}; local $/ = "\\1";
        while (<STDIN>) { chomp; my @given = /([^\\0]*)\\0/g; print "@given\\n" if eval { command($read, @given) } }"""
    installed.path.write_text(functions + trial)
    cases = "".join("".join(f"{word}\0" for word in words) + "\1" for words in (*altered(valid), valid))
    tried = subprocess.run(["perl", "-T", installed.path, name], input=cases.encode(), capture_output=True, check=True)
    assert tried.stdout.decode() == " ".join(valid) + "\n"


@pytest.mark.parametrize("timeout_s", ["0", "-s9", "1000", "1 id", "1\n", "--foreground"])
def test_invalid_timeout_is_refused(tmp_path, timeout_s):
    installed = Installed(tmp_path / "reader", AllowedRead(str, ("echo", "ran")))
    result = installed.run(installed.words(("echo", "ran"))[0], timeout_s)
    assert (result.returncode, result.stdout) == (125, "")


def test_changed_read_is_unknown_to_the_installed_reader(tmp_path):
    kept, old, new = (AllowedRead(str, ("echo", word)) for word in ("kept", "old", "new"))
    installed, upgraded = Installed(tmp_path / "old", kept, old), Installed(tmp_path / "new", kept, new)
    assert installed.run(*upgraded.words(kept.command)).stdout == "kept\n"
    refused = installed.run(*upgraded.words(new.command))
    assert is_reader_refusal(refused.returncode, refused.stderr)
    assert installed.run("version").stdout.strip() == installed.reader.version != upgraded.reader.version


@pytest.mark.parametrize(
    ("script", "expected"),
    [
        ("""printf '%s' "it's \\\\ @x \\$y é"; echo failed >&2; exit 3""", (3, "it's \\ @x $y é", "failed\n")),
        ("head -c 300000 /dev/zero | tr '\\0' - >&2; echo done", (0, "done\n", "-" * 300000)),
        ("kill -TERM $$", (-signal.SIGTERM, "", "")),
        ("echo begun; sleep 30", (124, "begun\n", "")),
    ],
    ids=["quoting", "large stderr", "signal", "timeout"],
)
def test_result_is_that_of_the_command(tmp_path, script, expected):
    installed = Installed(tmp_path / "reader", AllowedRead(str, ("sh", "-c", script)))
    result = installed.run(*installed.words(("sh", "-c", script), timeout_s=1 if "sleep" in script else 20))
    assert (result.returncode, result.stdout, result.stderr) == expected


def test_reads_of_caller_chosen_content_never_run_as_root():
    reader = Reader(READS)
    unprivileged = [read for read in READS if read.without_root]
    assert {read.fact.__name__ for read in unprivileged} == {"Candidate", "KnownNames", "ServedCertificate"}
    for read in unprivileged:
        assert "sudo" not in reader.command((*read.command, "anything"), 10)
        assert f"'{read.fact.__name__}." not in reader.program
