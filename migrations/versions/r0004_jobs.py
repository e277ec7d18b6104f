"""Create procrastinate's job queue on PostgreSQL.

The schema comes from the installed package and must match the digest below. A release that changes it needs a new
migration. These tables are not in `bot.store.db.tables`.
"""

from __future__ import annotations

from hashlib import sha256

from alembic import op

revision = "0004"
down_revision = "0003"
branch_labels = None
depends_on = None

SCHEMA_SHA256 = "c70ec4b400a60ad9592787653aae5ae77ae41bf801d56b5bd2712751a07f2009"  # procrastinate 3.10


def upgrade() -> None:
    bind = op.get_bind()
    if bind.dialect.name == "postgresql":
        bind.exec_driver_sql(schema().replace("%", "%%"))  # the driver turns %% into %


def schema() -> str:
    """Return procrastinate's schema, or raise `RuntimeError` if it differs from the pinned one."""
    from procrastinate.schema import SchemaManager  # only installed with the `postgres` extra

    statements: str = SchemaManager.get_schema()
    if sha256(statements.encode()).hexdigest() != SCHEMA_SHA256:
        raise RuntimeError("the installed procrastinate has other tables: install the locked release")
    return statements


def downgrade() -> None:
    raise NotImplementedError("downgrades are not supported")
