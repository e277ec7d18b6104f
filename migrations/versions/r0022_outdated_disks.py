"""Mark the record of open measures, plans and the health watch's state as having entries that 0.11.0 does not know.

No table changes. An older version on the same database would forget the newer disks of a guest on outdated ones.
"""

revision = "0022"
down_revision = "0021"
branch_labels = None
depends_on = None


def upgrade() -> None:
    """Only the revision changes."""


def downgrade() -> None:
    raise NotImplementedError("downgrades are not supported")
