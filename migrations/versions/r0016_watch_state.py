"""Mark the health watch's stored state as having keys that 0.8.0 cannot read.

No table changes. The revision keeps this version from sharing a database with an older one, whose polls would fail.
"""

from __future__ import annotations

revision = "0016"
down_revision = "0015"
branch_labels = None
depends_on = None


def upgrade() -> None:
    """Only the revision changes."""


def downgrade() -> None:
    raise NotImplementedError("downgrades are not supported")
