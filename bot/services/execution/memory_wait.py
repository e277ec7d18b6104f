"""Hold back an arrival whose node has lost the free memory by which the queue admitted it."""

from bot.core.delegate_findings import for_delegates
from bot.core.i18n import Text, UserError
from bot.core.plan import Plan
from bot.services.waits.failed_attempts import MEMORY_CODE


def require_memory(fresh: Plan) -> None:
    """Raise `UserError` while the rechecked plan's arrivals do not fit beside those that are running."""
    uses = fresh.claims.memory if fresh.claims else ()
    if nodes := [use.node for use in uses if use.is_contested]:
        raise UserError(_MEMORY_TAKEN.format(nodes=", ".join(nodes)))


_MEMORY_TAKEN = for_delegates(
    Text(
        "The free memory of {nodes} may not suffice while other guests are starting or migrating there",
        code=MEMORY_CODE,
    ),
    Text("Waiting for another request, which may take the memory that this one needs"),
)
