"""Create tables for signed checkpoints, anchor positions and step output."""

from __future__ import annotations

import sqlalchemy as sa
from alembic import op

revision = "0005"
down_revision = "0004"
branch_labels = None
depends_on = None

BIG = sa.BigInteger().with_variant(sa.Integer, "sqlite")


def upgrade() -> None:
    _checkpoint()
    _blob()
    for statement in GUARD_SQL[op.get_bind().dialect.name]:
        op.get_bind().exec_driver_sql(statement)


def downgrade() -> None:
    raise NotImplementedError("downgrades are not supported")


def _checkpoint() -> None:
    op.create_table(
        "audit_checkpoint",
        sa.Column("number", BIG, nullable=False, autoincrement=False),
        sa.Column("deployment", sa.String(36), nullable=False),
        sa.Column("size", BIG, nullable=False),
        sa.Column("root", sa.String(64), nullable=False),
        sa.Column("head_hash", sa.String(64), nullable=False),
        sa.Column("at_us", BIG, nullable=False),
        sa.Column("key_id", sa.String(16), nullable=False),
        sa.Column("signature", sa.String(128), nullable=False),
        sa.Column("frontier", sa.Text, nullable=False),
        sa.PrimaryKeyConstraint("number", name="pk_audit_checkpoint"),
    )
    op.create_table(
        "audit_anchor",
        sa.Column("target", sa.String(16), nullable=False),
        sa.Column("number", BIG, nullable=False),
        sa.Column("attempts", sa.Integer, nullable=False),
        sa.Column("due_us", BIG, nullable=False),
        sa.Column("why", sa.Text),
        sa.PrimaryKeyConstraint("target", name="pk_audit_anchor"),
    )


def _blob() -> None:
    op.create_table(
        "audit_blob",
        sa.Column("digest", sa.String(64), nullable=False),
        sa.Column("request_id", sa.String(26), nullable=False),
        sa.Column("size", BIG, nullable=False),
        sa.Column("salt", sa.LargeBinary),
        sa.Column("content", sa.LargeBinary),
        sa.Column("erased_us", BIG),
        sa.PrimaryKeyConstraint("digest", name="pk_audit_blob"),
    )
    op.create_index("ix_audit_blob_request_id", "audit_blob", ["request_id"])


# Frozen: existing databases hold this exact text. To change a trigger, add a migration.
# The PostgreSQL driver turns %% into %.
GUARD_SQL: dict[str, tuple[str, ...]] = {
    "sqlite": (
        (
            "CREATE TRIGGER audit_checkpoint_insert BEFORE INSERT ON audit_checkpoint WHEN EXISTS (SELECT 1 FROM "
            "audit_checkpoint c WHERE c.number >= NEW.number OR c.size > NEW.size OR c.at_us > NEW.at_us) OR NOT "
            "EXISTS (SELECT 1 FROM audit_event e WHERE e.chain = 1 AND e.seq = NEW.size AND e.hash = NEW.head_hash) "
            "BEGIN SELECT RAISE(ABORT, 'audit_checkpoint: not the next one'); END"
        ),
        (
            "CREATE TRIGGER audit_checkpoint_update BEFORE UPDATE ON audit_checkpoint BEGIN SELECT RAISE(ABORT, "
            "'audit_checkpoint is append-only'); END"
        ),
        (
            "CREATE TRIGGER audit_checkpoint_delete BEFORE DELETE ON audit_checkpoint BEGIN SELECT RAISE(ABORT, "
            "'audit_checkpoint is append-only'); END"
        ),
        (
            "CREATE TRIGGER audit_blob_insert BEFORE INSERT ON audit_blob WHEN EXISTS (SELECT 1 FROM audit_blob t "
            "WHERE t.digest = NEW.digest) BEGIN SELECT RAISE(ABORT, 'audit_blob is permanent'); END"
        ),
        (
            "CREATE TRIGGER audit_blob_update BEFORE UPDATE ON audit_blob WHEN NEW.digest IS NOT OLD.digest OR "
            "NEW.size IS NOT OLD.size OR NEW.request_id IS NOT OLD.request_id OR NEW.salt IS NOT NULL OR NEW.content "
            "IS NOT NULL OR OLD.erased_us IS NOT NULL OR NEW.erased_us IS NULL BEGIN SELECT RAISE(ABORT, 'audit_blob:"
            " it can only be erased'); END"
        ),
        (
            "CREATE TRIGGER audit_blob_delete BEFORE DELETE ON audit_blob BEGIN SELECT RAISE(ABORT, 'audit_blob is "
            "permanent'); END"
        ),
    ),
    "postgresql": (
        """CREATE FUNCTION audit_checkpoint_is_next() RETURNS trigger LANGUAGE plpgsql AS $guard$
DECLARE wrong boolean;
BEGIN
  EXECUTE format('SELECT EXISTS (SELECT 1 FROM %%I.audit_checkpoint c WHERE c.number >= $1 OR c.size > $2 OR c.at_us > $3)'
    ' OR NOT EXISTS (SELECT 1 FROM %%I.audit_event e WHERE e.chain = 1 AND e.seq = $2 AND e.hash = $4)',
    TG_TABLE_SCHEMA, TG_TABLE_SCHEMA)
    INTO wrong USING NEW.number, NEW.size, NEW.at_us, NEW.head_hash;
  IF wrong THEN
    RAISE EXCEPTION 'audit_checkpoint: not the next one';
  END IF;
  RETURN NEW;
END
$guard$""",
        """CREATE FUNCTION audit_blob_is_erased() RETURNS trigger LANGUAGE plpgsql AS $guard$
BEGIN
  IF (NEW.digest, NEW.size, NEW.request_id) IS DISTINCT FROM (OLD.digest, OLD.size, OLD.request_id)
      OR NEW.salt IS NOT NULL OR NEW.content IS NOT NULL OR OLD.erased_us IS NOT NULL OR NEW.erased_us IS NULL THEN
    RAISE EXCEPTION 'audit_blob: it can only be erased';
  END IF;
  RETURN NEW;
END
$guard$""",
        (
            "CREATE TRIGGER audit_checkpoint_only_appended BEFORE DELETE OR UPDATE OR TRUNCATE ON audit_checkpoint "
            "FOR EACH STATEMENT EXECUTE FUNCTION audit_refuse()"
        ),
        "ALTER TABLE audit_checkpoint ENABLE ALWAYS TRIGGER audit_checkpoint_only_appended",
        (
            "CREATE TRIGGER audit_checkpoint_next BEFORE INSERT ON audit_checkpoint FOR EACH ROW EXECUTE FUNCTION "
            "audit_checkpoint_is_next()"
        ),
        "ALTER TABLE audit_checkpoint ENABLE ALWAYS TRIGGER audit_checkpoint_next",
        (
            "CREATE TRIGGER audit_blob_permanent BEFORE DELETE OR TRUNCATE ON audit_blob FOR EACH STATEMENT EXECUTE "
            "FUNCTION audit_refuse()"
        ),
        "ALTER TABLE audit_blob ENABLE ALWAYS TRIGGER audit_blob_permanent",
        (
            "CREATE TRIGGER audit_blob_erased BEFORE UPDATE ON audit_blob FOR EACH ROW EXECUTE FUNCTION "
            "audit_blob_is_erased()"
        ),
        "ALTER TABLE audit_blob ENABLE ALWAYS TRIGGER audit_blob_erased",
    ),
}
