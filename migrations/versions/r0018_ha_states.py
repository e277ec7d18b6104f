"""Mark the record of open measures and the health watch's state as having entries that 0.9.0 does not know.

No table changes. An older version on the same database would pass interrupted steps without recording their HA states.
"""

from __future__ import annotations

revision = "0018"
down_revision = "0017"
branch_labels = None
depends_on = None


def upgrade() -> None:
    """Only the revision changes."""


def downgrade() -> None:
    raise NotImplementedError("downgrades are not supported")
