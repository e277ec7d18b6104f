"""Clusters in which a replication job or a migration has failed, for the tests of their preconditions."""

import json

from bot.cluster.host.ssh_trust import SshTrust
from bot.cluster.pve.storage.replicas import ReplicaSnapshots
from bot.cluster.pve.storage.replication import ReplicationStates
from bot.cluster.pve.storage.replication_runs import LOG_DIRECTORY, ReplicationLogs, SyncProcesses
from bot.commands.reads.gather import FactCollector
from bot.connectors.ssh import messages
from bot.services.monitoring import snapshot
from tests.field.node import NOW
from tests.field.states import State
from tests.support.in_process import ssh_failure

ADDRESS = "10.77.0.12"  # of pve02 in /etc/pve/.members
FOLLOWUPS = (SshTrust.COMMAND, ReplicationLogs.COMMAND, SyncProcesses.ARGV, ReplicaSnapshots.ARGV)


def is_followup(call):
    return any(call.argv[: len(command)] == command for command in FOLLOWUPS)


def login_answer(output, address=ADDRESS):
    return {" ".join(SshTrust.argv({address: "pve02"})): [0, output, ""]}


class ReplicationSite(State):
    """Job 192-0 runs from pve01 to pve02, and has this state and log."""

    def __init__(self, log=(), **state):
        super().__init__("replication-fails")
        self.asked = []
        self.refuses_followups = False
        files = {ReplicationStates.ARGV[-1]: json.dumps({"192": {"local/pve02": state}})}
        if log:
            files[f"{LOG_DIRECTORY}/192-0"] = "".join(f"2027-01-15 08:00:00 192-0: {line}\n" for line in log)
        self.set("files", files, ["pve01"])
        self.with_snapshots("")

    def with_snapshots(self, listing):
        return self.set("commands", {" ".join(ReplicaSnapshots.ARGV): [0, listing, ""]})

    def with_login(self, message, address=ADDRESS):
        return self.set("commands", login_answer(f"{address} 255|{message}\n", address))

    def with_process(self, pid):
        return self.set("files", {f"/proc/{pid}/stat": ""}, ["pve01"])

    def _answer(self, call):
        self.asked.append(call)
        if self.refuses_followups and is_followup(call):
            return ssh_failure(messages.SUDO_REFUSED, call.node, error="not allowed")
        return super()._answer(call)

    def findings(self, line):
        """Return the text and the advice of each finding about replication, in a report or in the `watch`."""
        if line == "watch":
            facts = FactCollector(self).gather(snapshot.Facts, snapshot.followup_reads)
            findings = snapshot.build_snapshot(facts, NOW * 1_000_000).troubles
        else:
            findings = self.run(line).findings
        return [
            (finding.text.render("en"), finding.fix.render("en"))
            for finding in findings
            if finding.code.startswith("replication.")
        ]
