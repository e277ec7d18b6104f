"""Track audit archives, and allow deleting only archived events."""

from __future__ import annotations

import sqlalchemy as sa
from alembic import op

revision = "0008"
down_revision = "0007"
branch_labels = None
depends_on = None

BIG = sa.BigInteger().with_variant(sa.Integer, "sqlite")
REPLACED = {
    "sqlite": "DROP TRIGGER audit_event_delete",
    "postgresql": "DROP TRIGGER audit_event_only_appended ON audit_event",
}


def upgrade() -> None:
    op.create_table(
        "audit_archive",
        sa.Column("to_seq", BIG, nullable=False, autoincrement=False),
        sa.Column("from_seq", BIG, nullable=False),
        sa.Column("first_prev", sa.String(64), nullable=False),
        sa.Column("last_hash", sa.String(64), nullable=False),
        sa.Column("last_us", BIG, nullable=False),
        sa.Column("root", sa.String(64), nullable=False),
        sa.Column("file_sha256", sa.String(64), nullable=False),
        sa.Column("location", sa.Text, nullable=False),
        sa.Column("carried", sa.Text, nullable=False),
        sa.PrimaryKeyConstraint("to_seq", name="pk_audit_archive"),
    )
    bind = op.get_bind()
    bind.exec_driver_sql(REPLACED[bind.dialect.name])
    for statement in GUARD_SQL[bind.dialect.name]:
        bind.exec_driver_sql(statement)


def downgrade() -> None:
    raise NotImplementedError("downgrades are not supported")


# Frozen: existing databases hold this exact text. To change a trigger, add a migration.
# The PostgreSQL driver turns %% into %.
GUARD_SQL: dict[str, tuple[str, ...]] = {
    "sqlite": (
        (
            "CREATE TRIGGER audit_event_delete BEFORE DELETE ON audit_event WHEN NOT EXISTS (SELECT 1 FROM "
            "audit_archive a WHERE OLD.chain = 1 AND OLD.seq BETWEEN a.from_seq AND a.to_seq) BEGIN SELECT "
            "RAISE(ABORT, 'audit_event is append-only'); END"
        ),
        (
            "CREATE TRIGGER audit_archive_insert BEFORE INSERT ON audit_archive WHEN NEW.from_seq <> 1 + "
            "COALESCE((SELECT MAX(a.to_seq) FROM audit_archive a), 0) OR NEW.to_seq < NEW.from_seq OR NEW.first_prev "
            "<> COALESCE((SELECT a.last_hash FROM audit_archive a ORDER BY a.to_seq DESC LIMIT 1), "
            "'0000000000000000000000000000000000000000000000000000000000000000') OR NOT EXISTS (SELECT 1 FROM "
            "audit_event e WHERE e.chain = 1 AND e.seq = NEW.to_seq AND e.hash = NEW.last_hash AND e.at_us = "
            "NEW.last_us) OR NOT EXISTS (SELECT 1 FROM audit_checkpoint c WHERE c.size = NEW.to_seq AND c.root = "
            "NEW.root AND c.head_hash = NEW.last_hash) OR NOT EXISTS (SELECT 1 FROM audit_checkpoint c WHERE c.size >"
            " NEW.to_seq) BEGIN SELECT RAISE(ABORT, 'audit_archive: not the next one'); END"
        ),
        (
            "CREATE TRIGGER audit_archive_update BEFORE UPDATE ON audit_archive BEGIN SELECT RAISE(ABORT, "
            "'audit_archive is append-only'); END"
        ),
        (
            "CREATE TRIGGER audit_archive_delete BEFORE DELETE ON audit_archive BEGIN SELECT RAISE(ABORT, "
            "'audit_archive is append-only'); END"
        ),
    ),
    "postgresql": (
        """CREATE FUNCTION audit_event_is_archived() RETURNS trigger LANGUAGE plpgsql AS $guard$
DECLARE archived boolean;
BEGIN
  EXECUTE format('SELECT EXISTS (SELECT 1 FROM %%I.audit_archive a WHERE $1 = 1 AND $2 BETWEEN a.from_seq AND a.to_seq)',
    TG_TABLE_SCHEMA)
    INTO archived USING OLD.chain, OLD.seq;
  IF NOT archived THEN
    RAISE EXCEPTION 'audit_event is append-only';
  END IF;
  RETURN OLD;
END
$guard$""",
        """CREATE FUNCTION audit_archive_is_next() RETURNS trigger LANGUAGE plpgsql AS $guard$
DECLARE wrong boolean;
BEGIN
  EXECUTE format('SELECT $1.from_seq <> 1 + COALESCE((SELECT MAX(a.to_seq) FROM %%I.%%I a), 0) OR $1.to_seq < $1.from_seq OR $1.first_prev <> COALESCE((SELECT a.last_hash FROM %%I.%%I a ORDER BY a.to_seq DESC LIMIT 1), ''0000000000000000000000000000000000000000000000000000000000000000'') OR NOT EXISTS (SELECT 1 FROM %%I.%%I e WHERE e.chain = 1 AND e.seq = $1.to_seq AND e.hash = $1.last_hash AND e.at_us = $1.last_us) OR NOT EXISTS (SELECT 1 FROM %%I.%%I c WHERE c.size = $1.to_seq AND c.root = $1.root AND c.head_hash = $1.last_hash) OR NOT EXISTS (SELECT 1 FROM %%I.%%I c WHERE c.size > $1.to_seq)', TG_TABLE_SCHEMA, 'audit_archive', TG_TABLE_SCHEMA, 'audit_archive', TG_TABLE_SCHEMA, 'audit_event', TG_TABLE_SCHEMA, 'audit_checkpoint', TG_TABLE_SCHEMA, 'audit_checkpoint')
    INTO wrong USING NEW;
  IF wrong THEN
    RAISE EXCEPTION 'audit_archive: not the next one';
  END IF;
  RETURN NEW;
END
$guard$""",
        (
            "CREATE TRIGGER audit_event_only_appended BEFORE UPDATE OR TRUNCATE ON audit_event FOR EACH STATEMENT "
            "EXECUTE FUNCTION audit_refuse()"
        ),
        "ALTER TABLE audit_event ENABLE ALWAYS TRIGGER audit_event_only_appended",
        (
            "CREATE TRIGGER audit_event_archived BEFORE DELETE ON audit_event FOR EACH ROW EXECUTE FUNCTION "
            "audit_event_is_archived()"
        ),
        "ALTER TABLE audit_event ENABLE ALWAYS TRIGGER audit_event_archived",
        (
            "CREATE TRIGGER audit_archive_only_appended BEFORE DELETE OR UPDATE OR TRUNCATE ON audit_archive FOR EACH"
            " STATEMENT EXECUTE FUNCTION audit_refuse()"
        ),
        "ALTER TABLE audit_archive ENABLE ALWAYS TRIGGER audit_archive_only_appended",
        (
            "CREATE TRIGGER audit_archive_next BEFORE INSERT ON audit_archive FOR EACH ROW EXECUTE FUNCTION "
            "audit_archive_is_next()"
        ),
        "ALTER TABLE audit_archive ENABLE ALWAYS TRIGGER audit_archive_next",
    ),
}
