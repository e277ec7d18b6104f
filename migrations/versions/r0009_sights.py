"""Store each cluster's latest health snapshot and watch state."""

from __future__ import annotations

import sqlalchemy as sa
from alembic import op

revision = "0009"
down_revision = "0008"
branch_labels = None
depends_on = None

BIG = sa.BigInteger().with_variant(sa.Integer, "sqlite")


def upgrade() -> None:
    op.create_table(
        "sight",
        sa.Column("cluster", sa.String(64), nullable=False),
        sa.Column("looked_us", BIG, nullable=False),
        sa.Column("lent_us", BIG, nullable=False),
        sa.Column("seen", sa.Text, nullable=False),
        sa.Column("memory", sa.Text, nullable=False),
        sa.PrimaryKeyConstraint("cluster", name="pk_sight"),
    )


def downgrade() -> None:
    raise NotImplementedError("downgrades are not supported")
