"""The tables of HA's verbs on a lab of three: what forbids them, and how their step fails."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager

from bot.actions.ha import told
from bot.request import State
from tests.lab.certs_cases import instead
from tests.lab.corosync_cases import without_corosync
from tests.lab.lab import Lab
from tests.lab.maintenance_cases import (
    FIRST,
    SECOND,
    THIRD,
    disarmed,
    ha_fails,
    ha_package,
    read_only,
    silent_api,
)
from tests.lab.matrix import Break, Refusal
from tests.lab.pve_files import MANAGER, RESOURCES, pve_file
from tests.lab.service_cases import all_stopped

ADD, REMOVE, SET = "ha add 301", "ha remove 300", "ha set vm:300 --state stopped"
DISARM, ARM = "ha disarm", "ha arm"


@contextmanager
def nothing_kept(lab: Lab) -> Iterator[None]:
    """HA looks after nothing."""
    with pve_file(lab, FIRST, RESOURCES, ""):
        lab.wait_for(FIRST, command=f"""grep -q '"service_status": {{}}' {MANAGER}""")
        lab.wait_for(FIRST, command="""! grep -q '"state": "active"' /etc/pve/nodes/*/lrm_status""")
        yield
    lab.wait_for(FIRST, command=f"ha-manager status | grep -q '^service vm:300 ({THIRD}, started)'")


@contextmanager
def in_error(lab: Lab) -> Iterator[None]:
    """So each node says of its manager's file."""
    says = f"""[ "$*" != {MANAGER} ] || {{ sed 's/"state": "started"/"state": "error"/g' {MANAGER}; exit; }}
exec /usr/bin/cat "$@\""""
    with instead(FIRST, "cat", says)(lab), instead(SECOND, "cat", says)(lab), instead(THIRD, "cat", says)(lab):
        yield


def a_template(lab: Lab) -> AbstractContextManager[object]:
    return pve_file(lab, FIRST, f"nodes/{THIRD}/qemu-server/301.conf", "name: base\ntemplate: 1\n")


# By the name of the constant in bot/actions/ha/refusals.py.
REFUSALS: Mapping[str, Refusal] = {
    "NO_VIEW": Refusal(ADD, all_stopped),
    "NO_QUORUM": Refusal(SET, lambda lab: without_corosync(lab, SECOND, THIRD)),
    "NO_TELLER": Refusal(REMOVE, read_only),
    "NOT_KNOWN": Refusal(REMOVE, silent_api),
    "NO_SUCH_GUEST": Refusal("ha add vm:999"),
    "WRONG_KIND": Refusal("ha add ct:301"),
    "TEMPLATE": Refusal(ADD, a_template),
    "ALREADY": Refusal("ha add 300"),
    "NOT_MANAGED": Refusal("ha remove 301"),
    "SAME": Refusal("ha set 300 --state started"),
    "IN_ERROR": Refusal(SET, in_error),
    "TOO_OLD": Refusal(DISARM, ha_package("4.0.6")),
    "NOT_USED": Refusal(DISARM, nothing_kept),
    "DISARMED_ALREADY": Refusal(DISARM, disarmed),
    "NOT_DISARMED": Refusal(ARM),
}


@contextmanager
def by_hand(lab: Lab, *words: str) -> Iterator[None]:
    """Somebody tells HA something else right before, and takes it back in the end."""
    lab.exec(FIRST, "ha-manager", *words, check=True)
    yield
    back = ("remove", words[1]) if words[0] == "add" else ("set", words[1], "--state", "started")
    lab.exec(FIRST, "ha-manager", *back, check=True)


# By line, and by what goes wrong with its one step.
BREAKS: Mapping[str, Mapping[str, Break]] = {
    ADD: {
        "ha-manager fails": Break(ha_fails("add"), tells=(told.NOT_TOLD, told.MAYBE)),
        "somebody else adds it": Break(lambda lab: by_hand(lab, "add", "vm:301"), State.ABORTED, (told.MAYBE,)),
    },
    REMOVE: {
        "ha-manager fails": Break(ha_fails("remove"), tells=(told.STILL_TOLD, told.MAYBE)),
        "somebody else sets it": Break(
            lambda lab: by_hand(lab, "set", "vm:300", "--state", "ignored"), State.ABORTED, (told.STILL_TOLD,)
        ),
    },
    SET: {
        "ha-manager fails": Break(ha_fails("set"), tells=(told.NOT_TOLD, told.MAYBE)),
        "another node is lost": Break(
            lambda lab: without_corosync(lab, SECOND), State.ABORTED, (told.NOT_TOLD,), stays=True
        ),
    },
    DISARM: {"ha-manager fails": Break(ha_fails("crm-command"), tells=(told.STILL_ARMED, told.MAYBE))},
    ARM: {"ha-manager fails": Break(ha_fails("crm-command"), tells=(told.STILL_DISARMED, told.MAYBE))},
}
