"""Keep the commands that a finished request's card offers."""

from __future__ import annotations

import sqlalchemy as sa
from alembic import op

revision = "0020"
down_revision = "0019"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.add_column("request", sa.Column("next_steps", sa.Text))


def downgrade() -> None:
    raise NotImplementedError("downgrades are not supported")
