"""Index audit events by type, action and outcome."""

from __future__ import annotations

from alembic import op

revision = "0007"
down_revision = "0006"
branch_labels = None
depends_on = None


def upgrade() -> None:
    for name in ("kind", "action", "outcome"):
        # Batch mode would recreate the table and lose its triggers.
        op.create_index(f"ix_audit_event_{name}_at_us_seq", "audit_event", [name, "at_us", "seq"])


def downgrade() -> None:
    raise NotImplementedError("downgrades are not supported")
