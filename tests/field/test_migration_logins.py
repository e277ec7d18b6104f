"""A migration that has failed on SSH is reported with its login, for as long as that still fails.

The messages are those of OpenSSH. The logs around them follow pve-guest-common 6.0.2, AbstractMigrate.pm, and
pve-cluster 9.1.6, SSHInfo.pm.
"""

import pytest

from bot.cluster.host.ssh_trust import SshTrust
from bot.cluster.pve.tasks.history import TaskLogs
from tests.field.failed_operations_helpers import ADDRESS, login_answer
from tests.field.failed_tasks_helpers import UNRESOLVED, TaskSite
from tests.field.tasks_and_locks_helpers import DAY_S
from tests.support.in_process import run

CODE = "migration.login-fails"
SSH = "/usr/bin/ssh -e none -o 'BatchMode=yes' -o 'HostKeyAlias=pve02' root@{address}"
NETWORK_ADDRESS = "10.9.0.12"
CHANGED_KEY = """\
@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@
@    WARNING: REMOTE HOST IDENTIFICATION HAS CHANGED!     @
@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@
IT IS POSSIBLE THAT SOMEONE IS DOING SOMETHING NASTY!
Someone could be eavesdropping on you right now (man-in-the-middle attack)!
It is also possible that a host key has just been changed.
The fingerprint for the RSA key sent by the remote host is
SHA256:OcBQdhM/aRhb/N1JV9T5GF8rR1vugtwmtLhp8Ezlhlo.
Please contact your system administrator.
Add correct host key in /etc/pve/nodes/pve02/ssh_known_hosts to get rid of this message.
Offending RSA key in /etc/pve/nodes/pve02/ssh_known_hosts:1
  remove with:
  ssh-keygen -f '/etc/pve/nodes/pve02/ssh_known_hosts' -R 'pve02'
Host key for pve02 has changed and you have requested strict checking.
Host key verification failed."""
KEY_REFUSED = f"root@{ADDRESS}: Permission denied (publickey,password)."
CLOSED = f"ssh: connect to host {ADDRESS} port 22: Connection refused"
TIMED_OUT = f"ssh: connect to host {ADDRESS} port 22: Connection timed out"


class MigrationSite(TaskSite):
    """VM 560 fails to migrate from pve03 to pve02."""

    def __init__(self, folder):
        super().__init__(folder)
        self.asked = []

    def _answer(self, call):
        self.asked.append(call.argv)
        return super()._answer(call)

    def count(self, command):
        return sum(argv[: len(command)] == command for argv in self.asked)

    def fail_login(self, message, address=ADDRESS):
        probe = f"{address} 255|{message.replace('\n', '|')}\n"
        self.others.states["pve03"]["commands"] |= login_answer(probe, address)

    def abort(self, message, address=ADDRESS, age_s=600):
        error = "Can't connect to destination address using public key"
        if address != ADDRESS:
            error = f"Can't connect to destination address ({address}) using public key authentication"
        lines = (f"# {SSH.format(address=address)} /bin/true", *message.splitlines())
        lines += (f"ERROR: migration aborted (duration 00:00:00): {error}",)
        log = "".join(f"2027-01-15 07:50:00 {line}\n" for line in lines)
        self.task("qmigrate:560", age_s, "migration aborted", "pve03", log=f"{log}TASK ERROR: migration aborted\n")

    def fail_to_ask_for_address(self, message):
        """With a migration network, the source first asks the target for its address there."""
        command = f"{SSH.format(address=ADDRESS)} pvecm mtunnel -migration_network 10.9.0.0/24 -get_migration_ip"
        error = f"command '{command}' failed: exit code 255"
        self.task("qmigrate:560", 600, error, "pve03", log=f"{message}\nTASK ERROR: {error}\n")

    def reported(self, line="diagnose", codes=(CODE, UNRESOLVED)):
        findings = self.watch().troubles if line == "watch" else run(self, line).findings
        return [(each.code, each.text.render("en"), each.fix.render("en")) for each in findings if each.code in codes]


@pytest.fixture
def site(tmp_path):
    return MigrationSite(tmp_path)


@pytest.mark.parametrize("line", ["diagnose", "watch"])
@pytest.mark.parametrize("has_network", [False, True])
@pytest.mark.parametrize(
    ("message", "advice"),
    [
        (CHANGED_KEY, "console of pve02"),
        (KEY_REFUSED, "rejects root's SSH key of pve03"),
        (CLOSED, "sshd runs there"),
        (TIMED_OUT, "/etc/hosts"),
    ],
    ids=["changed key", "key refused", "closed", "timed out"],
)
def test_one_failure_is_reported_while_its_login_fails(site, line, has_network, message, advice):
    if has_network:
        site.fail_to_ask_for_address(message)
    else:
        site.abort(message)
    site.fail_login(message)
    ((code, text, fix),) = site.reported(line)
    assert code == CODE
    assert text.count(message.splitlines()[-1]) == 1
    assert f"pve03 still cannot log in to pve02 over SSH at {ADDRESS}" in text
    assert advice in fix


def test_login_is_tested_on_the_migration_network(site):
    message = TIMED_OUT.replace(ADDRESS, NETWORK_ADDRESS)
    site.abort(message, NETWORK_ADDRESS)
    site.fail_login(message, NETWORK_ADDRESS)
    ((_, text, fix),) = site.reported()
    assert f"over SSH at {NETWORK_ADDRESS}" in text
    assert "Datacenter → Options" in fix


def test_target_without_an_address_in_the_migration_network(site):
    site.fail_to_ask_for_address(
        "could not get migration ip: no IP address configured on local node for network '10.9.0.0/24'"
    )
    ((_, text, fix),) = site.reported()
    assert text.endswith("pve02 still has no address in 10.9.0.0/24")
    assert "exactly one address" in fix


def test_repeated_failure_is_reported_once_and_on_the_guest(site):
    for age_s in (900, 600):
        site.abort(KEY_REFUSED, age_s=age_s)
    site.fail_login(KEY_REFUSED)
    assert [code for code, _, _ in site.reported()] == [CODE]
    ((_, _, fix),) = site.reported("guests 560")
    assert "rejects root's SSH key" in fix


def test_repaired_login_is_no_fault(site):
    site.abort(CLOSED)
    assert site.reported() == site.reported("watch") == []


@pytest.mark.parametrize("history", ["none", "succeeded since", "old", "other error"])
def test_no_login_is_tested_without_a_reason(site, history):
    if history == "succeeded since":
        site.abort(CLOSED)
        site.task("qmigrate:560", 300, "OK", "pve03")
    elif history == "old":
        site.abort(CLOSED, age_s=2 * DAY_S)
    elif history == "other error":
        site.fail_migration()
    site.fail_login(CLOSED)
    assert site.reported("watch") == []
    assert (site.count(SshTrust.COMMAND), site.count(TaskLogs.COMMAND)) == (0, int(history == "other error"))
