"""Add the `active` state and the immutable link from a child request to its rollout."""

from __future__ import annotations

import sqlalchemy as sa
from alembic import op

revision = "0013"
down_revision = "0012"
branch_labels = None
depends_on = None

STATES = (
    "aborted active approved cancelled denied expired failed indeterminate pending reconciled refused running "
    "succeeded superseded"
)


def upgrade() -> None:
    bind = op.get_bind()
    if bind.dialect.name == "sqlite":
        _rebuild_with_active_state(bind)
    else:
        states = ", ".join(f"'{state}'" for state in STATES.split())
        bind.exec_driver_sql("ALTER TABLE request DROP CONSTRAINT IF EXISTS ck_request_state")
        bind.exec_driver_sql(f"ALTER TABLE request ADD CONSTRAINT ck_request_state CHECK (state IN ({states}))")
    op.add_column("request", sa.Column("parent_id", sa.String(20), nullable=False, server_default=""))
    op.add_column("request", sa.Column("position", sa.Integer, nullable=False, server_default="0"))
    _unique("uq_request_active_cluster", ["cluster"], "state = 'active'")
    _unique("uq_request_child", ["parent_id", "position"], "parent_id <> ''")
    for statement in GUARD_SQL[bind.dialect.name]:
        bind.exec_driver_sql(statement)


def downgrade() -> None:
    raise NotImplementedError("downgrades are not supported")


def _rebuild_with_active_state(bind: sa.Connection) -> None:
    """Recreate the table, because SQLite cannot alter a constraint.

    Its indexes and triggers are restored as found, so that the check after the upgrade still sees any tampering.
    """
    query = "SELECT sql FROM sqlite_master WHERE tbl_name LIKE 'request' AND sql IS NOT NULL AND type {} 'table'"
    table = bind.exec_driver_sql(query.format("LIKE")).scalar_one()
    attached = bind.exec_driver_sql(query.format("NOT LIKE")).scalars().all()
    for statement in (
        "PRAGMA defer_foreign_keys = ON",  # until the commit: votes, steps and cards refer to these rows
        "CREATE TABLE request_before AS SELECT * FROM request",
        "DROP TABLE request",
        table.replace("'aborted', ", "'aborted', 'active', "),
        "PRAGMA ignore_check_constraints = ON",  # a corrupt row is for verification to name
        "INSERT INTO request SELECT * FROM request_before",
        "PRAGMA ignore_check_constraints = OFF",
        "DROP TABLE request_before",
        *attached,
    ):
        bind.exec_driver_sql(statement)


def _unique(name: str, columns: list[str], where: str) -> None:
    condition = sa.text(where)
    op.create_index(name, "request", columns, unique=True, sqlite_where=condition, postgresql_where=condition)


# Frozen: existing databases hold this exact text. To change a trigger, add a migration.
GUARD_SQL: dict[str, tuple[str, ...]] = {
    "sqlite": (
        (
            "CREATE TRIGGER request_link BEFORE UPDATE ON request WHEN NEW.parent_id IS NOT OLD.parent_id OR "
            "NEW.position IS NOT OLD.position BEGIN SELECT RAISE(ABORT, 'request: the link to a rollout is "
            "immutable'); END"
        ),
    ),
    "postgresql": (
        """CREATE FUNCTION request_link_stays() RETURNS trigger LANGUAGE plpgsql AS $guard$
BEGIN
  IF (NEW.parent_id, NEW.position) IS DISTINCT FROM (OLD.parent_id, OLD.position) THEN
    RAISE EXCEPTION 'request: the link to a rollout is immutable';
  END IF;
  RETURN NEW;
END
$guard$""",
        "CREATE TRIGGER request_link BEFORE UPDATE ON request FOR EACH ROW EXECUTE FUNCTION request_link_stays()",
        "ALTER TABLE request ENABLE ALWAYS TRIGGER request_link",
    ),
}
