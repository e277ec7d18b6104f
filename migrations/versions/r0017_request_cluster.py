"""Index requests by cluster, and let a run that only follows Proxmox tasks release the cluster's lock.

With the index, the search for a quiet cluster's newest requests does not read those of the others.
"""

from __future__ import annotations

import sqlalchemy as sa
from alembic import op

revision = "0017"
down_revision = "0016"
branch_labels = None
depends_on = None

_LOCK_DEFINITION = {
    "sqlite": "SELECT sql FROM sqlite_master WHERE name = 'uq_request_busy_cluster'",
    "postgresql": (
        "SELECT indexdef FROM pg_indexes WHERE schemaname = current_schema() AND indexname = 'uq_request_busy_cluster'"
    ),
}


def upgrade() -> None:
    op.create_index("ix_request_cluster_state_created_us", "request", ["cluster", "state", "created_us"])
    op.add_column("request", sa.Column("is_background", sa.Boolean, nullable=False, server_default=sa.false()))
    # The lock is extended as found, so that the check after the upgrade still sees any tampering.
    bind = op.get_bind()
    if definition := bind.exec_driver_sql(_LOCK_DEFINITION[bind.dialect.name]).scalar():
        op.drop_index("uq_request_busy_cluster", "request")
        bind.exec_driver_sql(f"{definition} AND NOT is_background")


def downgrade() -> None:
    raise NotImplementedError("downgrades are not supported")
