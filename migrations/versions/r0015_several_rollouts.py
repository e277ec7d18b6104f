"""Allow several active rollouts per cluster. They take turns when they store a child."""

from __future__ import annotations

from alembic import op

revision = "0015"
down_revision = "0014"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.execute("DROP INDEX IF EXISTS uq_request_active_cluster")


def downgrade() -> None:
    raise NotImplementedError("downgrades are not supported")
