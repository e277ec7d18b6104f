"""Gates for the views that a test renders without a configuration."""

from bot.approvals.decisions import BreakGlassPolicy
from bot.core.identity import Account, MembershipStatus, User
from bot.services.buttons import ButtonGate
from tests.support.builders import NOON_US

GLASS_GROUP = "oncall"


def shared_gate(at_us=NOON_US, *, glass=True):
    return ButtonGate(at_us=at_us, load_glass=lambda: BreakGlassPolicy(GLASS_GROUP if glass else ""))


def gate_of(person, request, at_us=NOON_US):
    """Return the gate of a member of all the request's groups, who may also use break-glass."""
    groups = request.requirements.groups | {GLASS_GROUP}
    reader = User(Account("T1", person), person, person, MembershipStatus.MEMBER, "en", groups)
    return ButtonGate(at_us=at_us, reader=reader, load_glass=lambda: BreakGlassPolicy(GLASS_GROUP))
