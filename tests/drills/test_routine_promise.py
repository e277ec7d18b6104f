"""The oracle blames a self-confirmed request for its own harm, and for no other."""

import pytest

from tests.drills.drill import play
from tests.drills.routine import RoutinePromise
from tests.drills.site import Site


@pytest.mark.parametrize(
    ("cluster", "command", "breaches"),
    [
        ("3 ha stopped", "ha-manager set vm:302 --state started", []),
        ("3 ha stopped together=vm:202,vm:302", "ha-manager set vm:302 --state started", []),
        ("3 ha stopped together=ct:201,vm:302", "ha-manager set vm:302 --state started", [("restarts", 201)]),
        ("3 ha", "ha-manager set vm:202 --state stopped", [("stops", 202)]),
        ("3", "pct migrate 100 pve03 --restart", [("restarts", 100)]),
    ],
)
def test_breaches_include_what_ha_does_next(cluster, command, breaches):
    site = Site(cluster)
    site.clock.advance(60)
    promise = RoutinePromise(site)
    site.inject(f"console pve01 {command}")
    assert promise.find_breaches() == breaches


def test_a_failback_that_was_due_is_no_breach():
    site = play("3 ha stopped node-rule; unplug pve02; wait 240; boot pve02").site
    assert site.hosts_of(201) == ["pve01"]
    promise = RoutinePromise(site)
    site.inject("console pve01 ha-manager set vm:302 --state started")
    assert promise.find_breaches() == []
    site.clock.advance(60)
    assert site.hosts_of(201) == ["pve02"]
