"""failover_test.sh, run against stand-ins for corosync, nft and systemd. Formats: tests/data/real-pve-9.2."""

import pytest

from bot.cluster.links.failover_test import GRACE_S, RECORD, FailoverTest, LinkRecord
from bot.core.action import CommandResult
from tests.support.script_sandbox import Sandbox

CUT = FailoverTest(0, 15, "10.0.1.11", ("10.0.1.12", "10.0.1.13"), 5405, (2, 3))
# The stand-ins share shell variables, which are appended to the file `state` at each event.
FILES = {
    "/proc/uptime": "1000.00 0\n",
    "/state": "now=1000 ring=1.16 quorate=Yes up0=1 up1=1 packets0=0 packets1=0 active=0 port=5405\n",
    "/on-cut": "up0=0 active=1\n",
    "/on-restore": "up0=1 active=0\n",
}
PROGRAMS = {
    "sleep": """. ./state; now=$((now + 5))
echo "now=$now packets$active=$now" >>state; echo "$now.00 0" >proc/uptime""",
    "corosync-quorumtool": '. ./state; echo "Ring ID:          $ring"; echo "Quorate:          $quorate"',
    "corosync-cmapctl": """. ./state
echo "stats.knet.node1.link0.connected (u8) = 1"
for peer in 2 3; do for link in 0 1; do
  echo "stats.knet.node$peer.link$link.connected (u8) = $((up$link))"
  echo "stats.knet.node$peer.link$link.tx_data_packets (u64) = $((packets$link))"
done; done""",
    "ss": '. ./state; echo "UNCONN 0 0 10.0.1.11:$port 0.0.0.0:*"',
    "nft": """case $1 in
  list) [ -e run/table ] ;;
  -f) cat >rules; mkdir -p run; touch run/table; cat on-cut >>state ;;
  *"delete table"*) [ ! -e undeletable ] && rm run/table && cat on-restore >>state ;;
esac""",
    "systemd-run": "mkdir -p run; touch run/timer",
    "systemctl": "case $1 in is-active) [ -e run/timer ] ;; stop) rm -f run/timer ;; esac",
    "logger": "cat >journal",
}


@pytest.fixture
def node(tmp_path):
    return Sandbox(tmp_path, FILES, PROGRAMS)


def record_of(node):
    return LinkRecord.parse(CommandResult("pve01", 0, node.read(RECORD), ""))


def test_a_failover_is_measured_and_the_cut_ends(node):
    result = node.run(CUT.argv)
    assert (result.exit, result.stderr) == (0, "")
    assert node.read("/rules") == CUT.rules
    record = record_of(node)
    assert (record.held, record.carried, record.shared, record.ring) == (True, True, False, "1.16")
    assert (record.down_ms, record.switched_ms, record.back_ms) == (0, 5000, 0)
    assert any(f"--on-active={CUT.seconds + GRACE_S}s" in call for call in node.calls)
    assert node.files("/run") == set()


@pytest.mark.parametrize("state", ["up0=0", "up1=0", "port=5406", "ring=1.$((now + 1))"])
def test_nothing_is_cut_in_an_unsafe_state(node, state):
    for program in ("corosync-cmapctl", "corosync-quorumtool", "ss"):
        node.stand_in(program, PROGRAMS[program].replace(". ./state", f". ./state; {state}"))
    assert node.run(CUT.argv).exit == 1
    assert not node.path("/rules").exists()


def test_nothing_is_cut_without_an_active_timer(node):
    node.stand_in("systemd-run", "")
    assert node.run(CUT.argv).exit == 1
    assert not node.path("/rules").exists()


def test_the_table_of_another_test_is_left_alone(node):
    node.write("/run/table")
    assert node.run(CUT.argv).exit == 1
    assert node.files("/run") == {"table"}


@pytest.mark.parametrize(
    ("event", "state", "reason"),
    [
        ("/on-cut", "ring=1.1a", "ring"),
        ("/on-cut", "quorate=No", "ring"),
        ("/on-cut", "up1=0", "unreached"),
        ("/on-cut", "up0=1", "never-down"),
        ("/on-cut", "active=0", "not-carried"),
        ("/on-restore", "up0=0", "not-back"),
        ("/on-restore", "ring=1.1a", "ring-after"),
    ],
)
def test_a_failure_is_recorded_and_ends_the_cut(node, event, state, reason):
    node.write(event, f"{FILES[event]}{state}\n")
    assert node.run(CUT.argv).exit == 1
    record = record_of(node)
    assert (record.lost, record.held) == (reason, False)
    assert node.files("/run") == set()


def test_termination_ends_the_cut(node):
    node.stand_in("sleep", f"{PROGRAMS['sleep']}\n[ ! -e run/table ] || kill -TERM $PPID")
    assert node.run(CUT.argv).exit == 143
    assert node.files("/run") == set()


def test_the_timer_stays_if_the_table_cannot_be_deleted(node):
    node.write("/undeletable")
    assert node.run(CUT.argv).exit == 1
    assert node.files("/run") == {"table", "timer"}
