"""Store each cluster's record of open measures. The bot derives it from the stored requests when it first needs it."""

from __future__ import annotations

import sqlalchemy as sa
from alembic import op

revision = "0014"
down_revision = "0013"
branch_labels = None
depends_on = None

_BIG = sa.BigInteger().with_variant(sa.Integer, "sqlite")


def upgrade() -> None:
    op.create_table(
        "open_measures",
        sa.Column("cluster", sa.String(64), nullable=False),
        sa.Column("version", _BIG, nullable=False),
        sa.Column("seq", _BIG, nullable=False),
        sa.Column("record", sa.Text, nullable=False),
        sa.PrimaryKeyConstraint("cluster", name="pk_open_measures"),
    )


def downgrade() -> None:
    raise NotImplementedError("downgrades are not supported")
