"""Scenarios that break a node's services or files while HA is armed, and repair them with the bot's buttons."""

import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress

from tests.acceptance.cluster_scenarios import CERTIFICATE, expect_certificate_served
from tests.acceptance.guest_scenarios import expect_guests_on
from tests.acceptance.hosts import HostError, Node
from tests.acceptance.scenario import Scenario
from tests.acceptance.testbed import HA_CT, Stage, Testbed

_WATCHDOG_MARKER = "/run/watchdog-mux.active"
_STEP_DIR = "/var/lib/pve-cluster-bot"
_CONF = "/etc/corosync/corosync.conf"
_AUTHKEY = "/etc/corosync/authkey"
_NSSDB = "/etc/corosync/qdevice/net/nssdb"
_RAISE_CONFIG_VERSION = r"""# raise config_version
perl -pe 's/config_version: \K(\d+)/$1 + 1/e' /etc/pve/corosync.conf >/etc/pve/corosync.conf.new
mv /etc/pve/corosync.conf.new /etc/pve/corosync.conf"""
_SAFE_HANG_S = 35  # HA feeds its watchdog every 10 s, and the watchdog expires after 60 s
_LONG_HANG_S = 240
_LOGIN_HANG_S = 140  # beyond sshd's LoginGraceTime
_ABORT_WITHIN_S = 60
_SLOTS_FILE = "/run/acceptance-sshd-slots"
_RRDCACHED_OVERRIDES = "/run/systemd/system/rrdcached.service.d"


def _killed_lrm(bed: Testbed) -> None:
    node = _pick_unarmed_node(bed)
    home = bed.nodes[2]
    bed.team.wait_until_allowed(f"reboot {home}")
    with _fault(node, "systemctl kill -s KILL pve-ha-lrm", undo="systemctl start pve-ha-lrm") as broken_at:
        bed.team.expect_refusal(f"reboot {home}", f"HA may still choose {node} for ct:{HA_CT}")
        bed.team.expect_refusal(f"guest migrate {HA_CT} {node}", f"daemon start --node {node}")
        bed.team.change_by_button(f"daemon start --node {node}", since=broken_at)
        node.run("systemctl is-active pve-ha-lrm")
    bed.team.wait_until_allowed(f"reboot {home}")
    _expect_ha_undisturbed(bed)


def _stopped_pmxcfs(bed: Testbed) -> None:
    node = _pick_unarmed_node(bed)
    repair = f"daemon start --node {node}"
    with _pmxcfs_stopped(node) as broken_at:
        bed.team.restart_bot()  # an open connection would need no key
        bed.team.change_by_button(repair, since=broken_at)
        _expect_writable(node)

    # Prove that the bot owed that login to the copy which `init` made.
    bed.team.init("--no-key-copy")
    with _pmxcfs_stopped(node):
        bed.team.restart_bot()
        bed.team.expect_refusal(repair, "refuses the login")
        node.run("systemctl start pve-cluster")
    node.wait_until_ready()
    bed.team.init("--key-copy")
    _expect_ha_undisturbed(bed)


def _outdated_conf(bed: Testbed) -> None:
    """Leave corosync stopped: before 3.1.10-pve3, a start with the old file can block /etc/pve on the members."""
    node = _pick_unarmed_node(bed)
    member = bed.nodes[2]
    repair = f"corosync restore --node {node}"
    outdated = _checksum(node, _CONF)
    with _fault(node, "systemctl stop corosync", undo=f"rm {_CONF}") as broken_at:
        member.wait_for_members(2)
        member.run(_RAISE_CONFIG_VERSION)
        member.wait_for(f"cmp {_CONF} /etc/pve/corosync.conf")
        bed.team.expect_refusal(f"corosync start --node {node}", repair)
        bed.team.change_by_button(repair, since=broken_at)
    _expect_writable(node)
    _expect_backup(node, outdated)
    bed.team.wait_for_resolution([node.name], broken_at)  # until then, the next fault would only edit this alert
    _expect_ha_undisturbed(bed)


def _wrong_authkey(bed: Testbed) -> None:
    node = _pick_unarmed_node(bed)
    member = bed.nodes[2]
    broken_at = time.time()
    node.run("systemctl stop corosync; corosync-keygen; systemctl start corosync")
    wrong_key = _checksum(node, _AUTHKEY)
    member.wait_for_members(2)
    bed.team.change_by_button(f"corosync restore --node {node}", since=broken_at)
    assert _checksum(node, _AUTHKEY) == _checksum(member, _AUTHKEY), f"{node} still has another key"
    _expect_writable(node)
    _expect_backup(node, wrong_key)
    _expect_key_withheld(bed, node)
    _expect_ha_undisturbed(bed)


def _expect_key_withheld(bed: Testbed, node: Node) -> None:
    audit_log = bed.team.shell("audit", "list", "--json", "--limit", "10000")
    node_logs = node.run(f"journalctl --since -15min; cd {_STEP_DIR}; cat ./*.guard ./*.run ./*.out ./*.err")
    records = "".join([*bed.team.transcript, bed.team.bot_log, audit_log, node_logs])
    for encoder in ("base64", "od -An -tx1 | tr -d ' '"):
        assert node.run(f"head -c 15 {_AUTHKEY} | {encoder}") not in records, "the authkey was logged or posted"


def _empty_certificate(bed: Testbed) -> None:
    node = bed.nodes[2]
    renew = "pvecm updatecerts --force; systemctl restart pveproxy"
    with _fault(node, f": >{CERTIFICATE}; systemctl restart pveproxy", undo=renew) as broken_at:
        bed.team.change_by_button(f"certs renew --node {node}", since=broken_at)
        expect_certificate_served(node)
    _expect_ha_undisturbed(bed)


def _qdevice_certificates(bed: Testbed) -> None:
    node = bed.nodes[2]
    setup = f"qdevice setup {bed.qdevice.address} --prepare --force"
    bed.team.wait_until_allowed(setup)
    bed.team.change(setup)
    node.run(f"rm -r {_NSSDB}; systemctl restart corosync-qdevice || true")
    node.wait_for("systemctl is-failed corosync-qdevice")
    bed.team.change_from_status(f"corosync restore --node {node}")
    node.run("corosync-qdevice-tool -s | grep -qE '^State:\\s+Connected'")
    bed.team.change("qdevice remove")
    _expect_ha_undisturbed(bed)


def _hung_pmxcfs(bed: Testbed) -> None:
    node = _pick_unarmed_node(bed)
    home = bed.nodes[2]
    repair = f"daemon restart pve-cluster --node {node}"
    bed.team.ask("status")  # connect now, because sshd also waits for /etc/pve
    hung_pid = _suspend_pmxcfs(node, _LONG_HANG_S)
    for line in ("status", "status", f"{repair} --dry-run"):
        started = time.monotonic()
        bed.team.ask(line)
        bed.progress(f"the reply took {time.monotonic() - started:.1f} s")
    bed.team.change_from_status(repair)
    node.run(f"test ! -e /proc/{hung_pid}")
    _expect_writable(node)

    hung_pid = _suspend_pmxcfs(home, _SAFE_HANG_S)
    bed.team.expect_refusal(f"daemon restart pve-cluster --node {home}", "watchdog")
    home.wait_for(f"test -e /proc/{hung_pid}")
    _expect_ha_undisturbed(bed)


def _hung_logins(bed: Testbed) -> None:
    node = _pick_unarmed_node(bed)
    count_slots = f"pgrep -af 'sshd.*[l]istener' >{_SLOTS_FILE}"
    node.run(f'systemd-run --quiet --collect sh -c "sleep {_LOGIN_HANG_S - 5}; {count_slots}"')
    _suspend_pmxcfs(node, _LOGIN_HANG_S)
    resumes_at = time.monotonic() + _LOGIN_HANG_S
    bed.team.restart_bot()
    while time.monotonic() < resumes_at:
        bed.team.ask("status")
        time.sleep(5)
    bed.team.wait_until_allowed(f"daemon restart pvestatd --node {node}")
    bed.progress(f"the bot was back after {time.monotonic() - resumes_at:.0f} s")
    slots = int(node.run(f"grep -oP '\\d+(?= of )' {_SLOTS_FILE}; rm {_SLOTS_FILE}"))
    assert 1 <= slots <= 3, f"{slots} logins were waiting in sshd"
    _expect_ha_undisturbed(bed)


def _copy_first(bed: Testbed) -> None:
    node = _pick_unarmed_node(bed)
    try:
        bed.team.init("--copy-first")
        _suspend_pmxcfs(node, _LONG_HANG_S)
        bed.team.restart_bot()
        bed.team.change_from_status(f"daemon restart pve-cluster --node {node}")
        _expect_writable(node)
    finally:
        for host in bed.nodes:
            host.run("rm -f /etc/ssh/sshd_config.d/local-keys-first.conf; systemctl restart ssh")
    _expect_ha_undisturbed(bed)


def _broken_rrdcached(bed: Testbed) -> None:
    node = _pick_unarmed_node(bed)
    kill = "systemctl kill -s KILL rrdcached"
    is_running = "systemctl show -p SubState rrdcached | grep -q =running"
    with _fault(node, kill, undo="systemctl restart rrdcached"):
        node.wait_for(f"! {is_running}")
        bed.team.change_from_status(f"daemon start --node {node}")
        node.run(is_running)

    # pmxcfs blocks on its next update of a graph. The suite cannot log in then, so a timer ends the fault.
    node.run(f"""# hold up the stop of rrdcached
systemd-run --quiet --collect --unit=acceptance-rrdcached --on-active={_LONG_HANG_S} {kill}
mkdir -p {_RRDCACHED_OVERRIDES}
printf '[Service]\\nExecStop=\\nExecStop=/bin/sleep 300\\nTimeoutStopSec=300\\n' >{_RRDCACHED_OVERRIDES}/acceptance.conf
systemctl daemon-reload
systemctl kill -s STOP rrdcached
systemctl restart --no-block rrdcached""")
    try:
        repair = f"daemon start rrdcached --node {node}"
        bed.team.wait_until_allowed(repair)
        bed.team.change_from_status(repair)
        node.run(f"systemctl stop acceptance-rrdcached.timer; {is_running}")
    finally:
        node.wait_for(f"rm -f {_RRDCACHED_OVERRIDES}/acceptance.conf && systemctl daemon-reload", _LONG_HANG_S)
    _expect_writable(node)
    _expect_ha_undisturbed(bed)


def _suspend_pmxcfs(node: Node, seconds: int) -> str:
    """Return its process ID. A timer resumes it, because the suite cannot log in meanwhile."""
    return node.run(f"""# suspend pmxcfs
pid=$(systemctl show --value -p MainPID pve-cluster)
systemd-run --quiet --collect --on-active={seconds} --timer-property=AccuracySec=1 kill -CONT "$pid"
kill -STOP "$pid"
echo $pid""")


def _full_step_directory(bed: Testbed) -> None:
    node = bed.nodes[0]
    line = f"daemon restart pvestatd --node {node}"
    read_pid = "systemctl show --value -p MainPID pvestatd"
    pid = node.run(read_pid)
    node.run(f"mkdir -p {_STEP_DIR}; mount -t tmpfs -o size=4k,nr_inodes=1,mode=700 full {_STEP_DIR}")
    try:
        bed.team.expect_abort(line, "No space left on device", _ABORT_WITHIN_S)
    finally:
        node.run(f"umount {_STEP_DIR}")
    bed.team.change(f"certs update --node {bed.nodes[1]}")  # the cluster is not locked
    assert node.run(read_pid) == pid, "the aborted step ran after all"


def _broken_reboot(bed: Testbed) -> None:
    node = _pick_unarmed_node(bed)
    line = f"reboot {node} --accept broken-node"
    with _pmxcfs_stopped(node):
        bed.team.wait_until_allowed(line)
        bed.team.expect_refusal(f"reboot {node}", "--accept broken-node")
        node.planned_boots += 1
        bed.team.change(line)
    _expect_writable(node)
    _expect_ha_undisturbed(bed)


def _pick_unarmed_node(bed: Testbed) -> Node:
    """Return a node without guests that is not HA's master. The watchdog would reset any other before a repair."""
    first, second, home = bed.nodes
    _expect_ha_undisturbed(bed)
    node = second if f"master {first} " in home.run("ha-manager status") else first
    node.run(f"test ! -e {_WATCHDOG_MARKER} || systemctl restart pve-ha-lrm")  # it stays active after its last guest
    node.wait_for(f"test ! -e {_WATCHDOG_MARKER}")
    return node


@contextmanager
def _fault(node: Node, script: str, undo: str) -> Iterator[float]:
    """Break the node and yield the Unix time. If the scenario fails, `undo` prepares the node for the cleanup."""
    broken_at = time.time()
    try:
        node.run(script)
        yield broken_at
    except BaseException:
        with suppress(HostError):
            node.run(undo)
        raise


@contextmanager
def _pmxcfs_stopped(node: Node) -> Iterator[float]:
    other_keys = node.run("grep -sv ' pve-cluster-bot$' /root/.ssh/authorized_keys2 || true")
    assert other_keys, f"the suite would lock itself out: copy your key to /root/.ssh/authorized_keys2 on {node}"
    with _fault(node, "systemctl stop pve-cluster", undo="systemctl start pve-cluster") as broken_at:
        yield broken_at


def _checksum(node: Node, path: str) -> str:
    return node.run(f"sha256sum {path}").split()[0]


def _expect_backup(node: Node, checksum: str) -> None:
    backups = node.run(f"find {_STEP_DIR}/corosync-* -type f -exec sha256sum {{}} +")
    assert checksum in backups, f"{node} has no backup of the replaced file"


def _expect_writable(node: Node) -> None:
    node.run("test -e /etc/pve/.members; mkdir /etc/pve/acceptance; rmdir /etc/pve/acceptance")


def _expect_ha_undisturbed(bed: Testbed) -> None:
    home = bed.nodes[2]
    home.wait_for(f"test -e {_WATCHDOG_MARKER}", 60)
    bed.wait_for_ha(home)
    expect_guests_on(bed, home)


SCENARIOS = (
    Scenario(_stopped_pmxcfs, Stage.GUESTS, "An alert's `daemon start` after a bot restart, which needs the key copy"),
    Scenario(_empty_certificate, Stage.GUESTS, "An alert's `certs renew` for an empty certificate"),
    Scenario(_killed_lrm, Stage.GUESTS, "No guest is sent to a node with a dead LRM; the alert's `daemon start`"),
    Scenario(_hung_pmxcfs, Stage.GUESTS, "`daemon restart pve-cluster` from `status`; refused under an armed watchdog"),
    Scenario(_hung_logins, Stage.GUESTS, "A restarted bot spares sshd while /etc/pve hangs, and logs in afterwards"),
    Scenario(_copy_first, Stage.GUESTS, "After `init --copy-first`, a restarted bot repairs a hung /etc/pve"),
    Scenario(_broken_rrdcached, Stage.GUESTS, "`daemon start` for an rrdcached that crashed, or is stuck in its stop"),
    Scenario(_full_step_directory, Stage.GUESTS, "A step that cannot be stored fails at once and frees the cluster"),
    Scenario(_qdevice_certificates, Stage.GUESTS, "`corosync restore` from `status`, on a member", needs=("qdevice",)),
    Scenario(_broken_reboot, Stage.GUESTS, "`reboot --accept broken-node` without /etc/pve"),
    Scenario(_outdated_conf, Stage.GUESTS, "An alert's `corosync restore` for a node that has missed a change"),
    Scenario(_wrong_authkey, Stage.GUESTS, "An alert's `corosync restore` for an isolated node; the key is not logged"),
)
