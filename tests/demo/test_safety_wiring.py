"""The real `serve` polls early for a frozen node, and checks commands against its record, also after a rename."""

import math
import re
import time
from urllib.request import urlopen

import pytest

from tests.demo.demo_process import running_demo
from tests.demo.recovery_flow import Team
from tests.demo.request_cards import until

pytestmark = pytest.mark.integration

EVERY_S = 180  # an early poll comes about a minute after the freeze
REFUSAL = "missed the recovery of the guests of pve03"


def last_poll(demo):
    """Return the monotonic time of the latest poll, or None before the first."""
    asked_at = time.monotonic()
    with urlopen(f"http://127.0.0.1:{demo.about['ports']['http']}/metrics") as response:
        age_s = float(re.search(r'watch_age_seconds\{cluster="pve-prod"\} (\S+)', response.read().decode())[1])
    return None if math.isnan(age_s) else asked_at - age_s


def test_freeze_early_alert_recovery_and_refused_boot(tmp_path):
    (tmp_path / "policy.toml").write_text(f"[clusters.pve-prod.watch]\nevery_s = {EVERY_S}\n")
    with running_demo(tmp_path) as demo:
        team = Team(demo, "C0OPS")
        first_poll = until(lambda: last_poll(demo), lambda: "the watch does not poll")

        demo.sim("node", node="pve03", power="freeze")
        while "recover pve03 --fence" not in team.transcript:
            assert time.monotonic() < first_poll + EVERY_S, "no alert came before the next regular poll"
            time.sleep(1)
        team.run("recover pve03 --fence", "pve03")

        # Only the record now shows that pve03, pve04 and the QDevice would form an outdated quorum.
        for node, power in (("pve01", "off"), ("pve02", "off"), ("pve04", "on")):
            demo.sim("node", node=node, power=power)
        assert REFUSAL in team.type("power on pve03")

        config = tmp_path / "config.toml"
        config.write_text(config.read_text().replace("clusters.pve-prod", "clusters.paris"))
        assert REFUSAL in str(demo.ask("do", "--json", "--", "power", "on", "pve03", "--cluster", "paris"))
