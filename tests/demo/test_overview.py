"""In the real `serve`, the overview leads to an update and then shows its result. A read-only shell gets it too."""

import pytest

from tests.demo.demo_process import running_demo
from tests.demo.recovery_flow import Team
from tests.demo.request_cards import until

pytestmark = pytest.mark.integration


def test_overview_follows_an_update(tmp_path):
    (tmp_path / "policy.toml").write_text("[clusters.pve-prod.watch]\nevery_s = 60\n")
    with running_demo(tmp_path) as demo:
        team = Team(demo, "C0OPS")

        def wait_for(words):
            until(lambda: words in team.type("overview --cluster pve-prod") or None, lambda: team.transcript[-2000:])

        wait_for("updates on 3 nodes")
        assert "Pending on" in team.press("updates")
        team.run("update pve03", "pve03", by_button=False)
        wait_for("updates on 2 nodes")

        config = tmp_path / "config.toml"
        config.write_text("read_only = true\n" + config.read_text())
        clusters = demo.ask("do", "--json", "overview")["data"]["clusters"]
        assert [(cluster["name"], cluster["level"]) for cluster in clusters] == [
            ("pve-prod", "bad"),
            ("pve-new", "good"),
        ]
        assert not any(line.startswith("power on") for line in clusters[0]["commands"])
