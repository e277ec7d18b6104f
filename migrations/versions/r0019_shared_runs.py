"""Let guest changes run outside the cluster lock. No stored plan has claims, so each still holds its whole cluster."""

from __future__ import annotations

import re

import sqlalchemy as sa
from alembic import op

revision = "0019"
down_revision = "0018"
branch_labels = None
depends_on = None

_LOCK_DEFINITION = {
    "sqlite": "SELECT sql FROM sqlite_master WHERE name = 'uq_request_busy_cluster'",
    "postgresql": (
        "SELECT indexdef FROM pg_indexes WHERE schemaname = current_schema() AND indexname = 'uq_request_busy_cluster'"
    ),
}
_CASTS_AND_PARENTHESES = re.compile(r"('[^']*')|::(?:text|character varying)(?:\[\])?|[()]")
_INTACT_LOCK = re.compile(
    r"CREATE UNIQUE INDEX uq_request_busy_cluster ON (?:.+\.)?request (?:USING btree )?cluster "
    r"WHERE state (?:IN |= ANY ARRAY\[)'indeterminate', 'running'\]? AND NOT is_background"
)


def upgrade() -> None:
    op.add_column("request", sa.Column("is_shared", sa.Boolean, nullable=False, server_default=sa.false()))
    bind = op.get_bind()
    definition = bind.exec_driver_sql(_LOCK_DEFINITION[bind.dialect.name]).scalar() or ""
    # A lock that was tampered with stays as it is, so that the check after the upgrade names it.
    if _INTACT_LOCK.fullmatch(_CASTS_AND_PARENTHESES.sub(r"\1", definition)):
        busy = sa.text("state IN ('indeterminate', 'running') AND NOT is_background AND NOT is_shared")
        op.drop_index("uq_request_busy_cluster", "request")
        op.create_index(
            "uq_request_busy_cluster", "request", ["cluster"], unique=True, sqlite_where=busy, postgresql_where=busy
        )


def downgrade() -> None:
    raise NotImplementedError("downgrades are not supported")
