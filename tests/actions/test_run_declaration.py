"""Mistakes in a declared command. Real shells decide whether a script gets its value."""

import os
import shlex
import shutil
import subprocess
import tomllib

import pytest

from bot.actions.run.change import find_fencing_services
from bot.actions.run.declaration import check_declaration
from bot.core.declared_command import DeclaredCommand, fill_in

SHELLS = ["sh", "bash", "dash", "zsh", "ksh93", "mksh", "busybox ash"]
ECHO = 'echo "<$1>"'
# Each is meant to print the value before a `>`.
SCRIPTS = [
    ECHO,
    'echo "<${1}>"',
    'echo "<${1:-all}>"',
    'echo "<${1:?}>"',
    'echo "<$0>"',
    'echo "<$2>"',
    'echo "<$@>"',
    'echo "<$*>"',
    'echo "<$folder>"',
    'echo "<$1${2:-}>"',
    'echo "$0: <$1>"',
    'echo "$0: <$*>"',
    'echo "it\'s <$1>"',
    "echo '<$1>'",
    r'echo "<\$1>"',
    'echo "<$1>" # not $2',
    'echo "<$(echo a "$1" | awk \'{print $2}\')>"',
    'for name; do echo "<$name>"; done',
    'shift; echo "<$1>"',
    'while [ $# -gt 0 ]; do echo "<$1>"; shift; done',
    'show() { echo "<${3}>"; }; show a b "$1"',
    'show() { echo "<$1>"; }; show',
    'set -- a b "$1"; echo "<$3>"',
    'set -eu; echo "<$1>"',
    'if [ -n "$3" ]; then echo "$3"; fi; echo "<$1>"',
]


def findings(*argv, check=()):
    return list(check_declaration(DeclaredCommand("clean", "Clean", argv, 60, check)))


def is_refused(argv):
    return any(finding.blocks for finding in findings(*argv))


def gets_value(argv):
    if not shutil.which(argv[0]):
        pytest.skip(f"needs {argv[0]}")
    if argv[0] in {"su", "runuser", "sudo"} and os.geteuid() != 0:
        pytest.skip("needs root")
    filled = fill_in(argv, {"folder": "build"})
    output = subprocess.run(filled, input="", capture_output=True, text=True, timeout=30, check=False).stdout
    return "build>" in output


@pytest.mark.parametrize("shell", SHELLS)
def test_script_is_refused_exactly_if_the_shell_loses_the_value(shell):
    for script in SCRIPTS:
        for operands in (["{folder}"], ["sh", "{folder}"], ["sh", "other", "{folder}"]):
            argv = (*shell.split(), "-c", script, *operands)
            assert is_refused(argv) != gets_value(argv), argv


@pytest.mark.parametrize(
    "start",
    [
        "/bin/sh -ec",
        "sh -ce",
        "sh -c -e --",
        "bash --noprofile -lc",
        "bash -Eeuo pipefail -c",
        "bash -O extglob +x -co pipefail",
        "env -u HOME A=1 timeout -s KILL 20 nice -n 5 sh -c",
        "ionice -c 3 sh -c",
        "flock /dev/null sh -c",
        "sudo -u root sh -c",
        "su -s /bin/sh root -c",
        "su root -s /bin/sh -c",
        "runuser -u root -- sh -c",
    ],
)
def test_correction_works_behind_options_and_wrappers(start):
    argv = (*start.split(), ECHO, "{folder}")
    (finding,) = findings(*argv)
    assert (finding.code, finding.blocks, gets_value(argv)) == ("run.argument-lost", True, False)
    corrected = tomllib.loads(finding.fix.render("en").split("`")[1])["argv"]
    assert (findings(*corrected), gets_value(corrected)) == ([], True)


def test_shell_of_sudo_empties_the_argument():
    argv = ("sudo", "-u", "root", "-s", "sh", "-c", ECHO, "sh", "{folder}")
    assert (is_refused(argv), gets_value(argv)) == (True, False)


@pytest.mark.parametrize(
    ("line", "code", "blocks"),
    [
        ("pct exec 200 -- sh -c 'ls /srv/$1' {folder}", "argument-lost", True),
        ("sh -c 'ls /srv/$1' {node}", "argument-lost", True),
        ("sh -c 'ls /srv/$1' build", "argument-lost", True),
        ("sh -c 'cp $@' /a/{folder} /b/{folder}", "argument-lost", True),
        ("find /srv -exec sh -c 'ls $1/' {} ;", "argument-lost", True),
        ("sh -c 'systemctl $@' restart {unit}", "argument-lost", False),
        ("sh -c 'ls /srv/$1'", "argument-missing", True),
        ("sh -c 'ls /srv/$1/$2' sh {folder}", "argument-missing", True),
        ("sh -c ls -l {folder}", "argument-unread", True),
        ("ssh backup 'ls /srv/$1' {folder}", "outer-shell", True),
        ("sync && ls", "shell-syntax", False),
        ("ls vzdump*", "shell-syntax", False),
        ("ls 2>/dev/null", "shell-syntax", False),
        ("ls $HOME", "shell-syntax", False),
        ("ls ~/dump", "shell-syntax", False),
        ("grep error /var/log/*.log", "shell-syntax", False),
        ("sh -c sync | tail", "shell-syntax", False),
        ("zpool scrub {{pool}}", "double-braces", False),
    ],
)
def test_mistake_is_found_in_argv_and_in_check(line, code, blocks):
    argv = tuple(shlex.split(line))
    for (finding,) in (findings(*argv), findings("true", check=argv)):
        assert (finding.code, finding.blocks) == (f"run.{code}", blocks)


@pytest.mark.parametrize(
    "line",
    [
        "sh -c 'sync && ls *'",
        "sh -c 'ls $0 $@' {folder}",
        "sh -c 'cd $0 && ls $@' {folder} {other}",
        "sh -c 'exec ls $0 $@' {folder} {other}",
        "sh -c 'ls $1' list-{folder}-{node} {folder}",
        "sh -c '. /root/clean.sh' sh {folder}",
        "env FOLDER={folder} sh -c 'ls $FOLDER'",
        "sh /root/clean.sh -c 5 {folder}",
        "runuser -u backup -- tar -c -f {folder}",
        "flock /run/lock/tar tar -c -f {folder}",
        "flock /run/lock/ls -c 'ls * && sync'",
        "fish -c 'ls $argv[1]' {folder}",
        "xargs -a /root/list sh -c 'ls $1' sh",
        "find /srv -name *.log -exec sh -c 'ls $1' sh {} ;",
        "grep bash -c /etc/passwd {file}",
        "awk '{ print $2 * 2 }' /proc/uptime",
        "systemctl restart ceph-osd@*",
        "rsync --exclude=*.tmp /a /b",
        "ssh backup ls {folder}/* && sync",
    ],
)
def test_working_declaration_has_no_finding(line):
    assert findings(*shlex.split(line)) == []


def test_check_may_test_only_some_values():
    (finding,) = findings("true", check=("sh", "-c", 'test -e "$2"', "sh", "{source}", "{target}"))
    assert not finding.blocks


@pytest.mark.parametrize(
    ("line", "services"),
    [
        ("systemctl try-restart watchdog-mux.service", ["watchdog-mux"]),
        ("systemctl disable --now pve-ha-*", ["pve-ha-crm", "pve-ha-lrm"]),
        ("sh -c 'systemctl stop $1; sync' sh pve-cluster", ["pve-cluster"]),
        ("/etc/init.d/corosync restart", ["corosync"]),
        ("/usr/bin/killall -9 pmxcfs", ["pmxcfs"]),
        ("systemctl start corosync", []),
        ("systemctl status watchdog-mux", []),
        ("sh -c 'ls * /etc/corosync; systemctl restart $*' sh chrony", []),
    ],
)
def test_services_that_can_fence(line, services):
    assert find_fencing_services(tuple(shlex.split(line))) == services
