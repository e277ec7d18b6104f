"""The systemd scope in which a guest starts. It can outlive the step, and a name in use would fail the next start."""

import os
import re
import subprocess

from bot.cluster.operations.guests.scripts import OWN_SCOPE


def test_each_start_has_a_new_scope():
    script = f'set -eu; for id in 101 101 102; do echo {OWN_SCOPE} qm start "$id"; done'
    environment = {"PATH": os.defpath, "INVOCATION_ID": "1"}
    output = subprocess.check_output(["/bin/sh", "-c", script], env=environment, text=True)
    assert len(set(re.findall(r" --unit=(run-pve-cluster-bot-[0-9a-f-]{36}) qm start", output))) == 3
