"""Index requests by cluster, so that the search for a quiet cluster's newest does not read those of the others."""

from __future__ import annotations

from alembic import op

revision = "0017"
down_revision = "0016"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.create_index("ix_request_cluster_state_created_us", "request", ["cluster", "state", "created_us"])


def downgrade() -> None:
    raise NotImplementedError("downgrades are not supported")
