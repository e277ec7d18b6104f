"""What a finding's code means to shared code. The `Text` that defines the code declares it, or its health check does.

Plans and snapshots store only the code, so the traits are looked up by it. An unknown code has none. A module declares
its traits when it is imported, so a process imports all such modules before its first lookup (`set_traits_loader`).
"""

from collections.abc import Callable
from enum import Flag, auto


class FindingTrait(Flag):
    """Combine traits with `|`, and give them to the `Text` or the health check as `traits`."""

    NONE = 0
    SHOWN_TO_DELEGATES = auto()  # It tells of no guest outside its `Finding.subject`, so those guests' team may read it
    MOVES_GUESTS = auto()  # The plan may make HA move the guests of its subject. If that names none, it may be any
    MOVES_BY_RULE = auto()  # HA's rules cause that move of a running guest, so a further one supersedes the request
    ENDS_OTHER_RUN = auto()  # The plan halts a rollout, or makes an approved request impossible

    # A plan's findings, on its card.
    LOSES_DATA = auto()  # or may. It leads the card, in bold
    DOWNTIME = auto()  # Guests or services go down, or stay down
    CAUTION = auto()  # A note about a hazard, something permanent, guests or quorum. Like a risk, it is never omitted
    INFORMATIONAL = auto()  # A note that explains procedure or reports a passed check. Only the full plan shows it
    OPTIONAL_ADVICE = auto()  # Its fix states no risk, so a crowded card leaves that to the full plan
    LASTING_HAZARD = auto()  # It still matters after the run
    SKIPS_NODES = auto()
    QUORUM_GAP = auto()  # The cluster loses quorum for a moment
    NEVER_MERGED = auto()  # It has lists or settings that merging with a similar finding would mix up

    # Refusals.
    NO_QUORUM = auto()
    NODE_ABSENT = auto()  # It knows only that the node in its value `node` cannot be reached. A verdict advises better
    WRONG_IF_REINSTALLED = auto()  # Its advice assumes that the node can rejoin, or migrate its guests
    UNKNOWN_NODE = auto()
    UNKNOWN_GUEST = auto()
    BAD_GUEST_ARGUMENT = auto()  # A guest command cannot use a word, which may be meant as a guest's name
    WAY_OUT = auto()  # It says how to get past a refusal
    DESCRIBES_RUN = auto()  # It says what the plan will do, so a refusal leaves it out

    # A rollout waits for these obstacles to pass, and halts at any other.
    OTHER_WORK = auto()  # It ends by itself
    READ_FAILED = auto()
    SETTLES = auto()  # Usually an aftereffect of a reboot or a backup. A health check uses `InRollout.WAIT` instead

    # Errors of SSH. Each has exactly one of the first three.
    SSH_SILENCE = auto()  # The node could be off
    SSH_ANSWERED = auto()  # Only a running SSH server causes it
    SSH_INCONCLUSIVE = auto()  # It shows neither, for example because the bot did not try
    HOST_KEY_REJECTED = auto()
    SUDO_REFUSED = auto()
    READER_UNUSABLE = auto()  # The reader of the read-only login is missing or outdated

    # What a health finding is about.
    ABOUT_MEMBERSHIP = auto()  # Quorum, corosync, /etc/pve or a node as a whole
    ABOUT_NETWORK = auto()
    ABOUT_COROSYNC_CONF = auto()
    ABOUT_QDEVICE_VOTE = auto()  # The QDevice's vote does not count
    ABOUT_CEPH = auto()
    ABOUT_UNIT = auto()  # The systemd unit in its value `unit`
    ABOUT_GUEST = auto()
    ABOUT_HA_RESOURCE = auto()  # The resource, not the node that it is on
    ABOUT_ALL_HA_RESOURCES = auto()
    SECOND_COPY = auto()  # A guest runs where it should not
    NODE_SILENT = auto()
    FROM_COROSYNC_LOG = auto()  # Its nodes may only be witnesses

    # What can cause a health finding, so that a report states the cause instead.
    CAUSED_BY_SHUTDOWN = auto()  # of its node, while systemd stops the services
    CAUSED_BY_ABSENCE = auto()  # of its node, after `poweroff NODE`
    RESTATES_ABSENCE = auto()  # It adds nothing to the fact that the node is off
    CAUSED_BY_PLANNED_OUTAGE = auto()  # Its usual remedy would undo `poweroff --all` out of order

    # A health finding on the card of a change, which by default shows all Problems.
    CAN_FAIL_CHANGE = auto()  # Its warning is shown too
    ONLY_FOR_ITS_GUESTS = auto()  # Shown only if the plan moves, shuts down or starts one of them
    ONLY_FOR_ITS_NODES = auto()  # Shown only if one of them is the plan's node, or may receive its guests

    # A health finding in a brief report.
    DATA_RISK = auto()  # It is shown whatever the limit
    NOT_CHECKED = auto()  # Likewise. A rollout's card shows it too
    OUTAGE = auto()
    OUTAGE_IF_PROBLEM = auto()
    MINOR = auto()  # Its warning can wait until an outage is over

    # The impact of a health finding, worst first. The worst that it has ranks it, and without one it comes last.
    IMPACT_WHOLE_CLUSTER = auto()
    IMPACT_QUORUM = auto()
    IMPACT_CONFIGURATION = auto()  # /etc/pve no longer matches what runs
    IMPACT_NODE_DOWN = auto()
    IMPACT_GUESTS = auto()  # or their data
    IMPACT_QUORUM_MARGIN = auto()
    IMPACT_PART_OF_NODE = auto()
    IMPACT_REDUNDANCY = auto()
    IMPACT_RECOVERY = auto()  # Something has not returned to normal yet
    IMPACT_UPKEEP = auto()
    # These override the impact.
    RESTART = auto()  # A node or guest went down, and has restarted since
    PAST = auto()
    NOT_BROKEN_YET = auto()  # It announces a failure, whatever its level


_DECLARED: dict[str, FindingTrait] = {}
_LOADERS: list[Callable[[], None]] = []


def set_traits_loader(load: Callable[[], None]) -> None:
    """Have `load` import the declarations before the first lookup. Commands that make none then start faster."""
    _LOADERS[:] = [load]


def declare_traits(code: str, traits: FindingTrait) -> None:
    """Add traits to a code. Call it when the module is imported, because another process may read the stored code."""
    if not code:
        raise ValueError("only a text with a code can have traits")
    _DECLARED[code] = _DECLARED.get(code, FindingTrait.NONE) | traits


def traits_of(code: str) -> FindingTrait:
    for load in tuple(_LOADERS):
        load()
        _LOADERS.clear()  # only now, so that another thread's lookup waits for the imports too
    return _DECLARED.get(code, FindingTrait.NONE)


def has_trait(code: str, *traits: FindingTrait) -> bool:
    """Return whether the code has any of these traits."""
    return any(trait in traits_of(code) for trait in traits)
