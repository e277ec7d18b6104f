"""Create the inbox, the outbox, and the audit log with its triggers."""

from __future__ import annotations

import sqlalchemy as sa
from alembic import op

revision = "0001"
down_revision = None
branch_labels = None
depends_on = None

BIG = sa.BigInteger().with_variant(sa.Integer, "sqlite")
EVENT_INDEXES = (("at_us", "seq"), ("cluster", "at_us", "seq"), ("actor", "at_us", "seq"))


def upgrade() -> None:
    _mail()
    _head()
    _events()
    # Insert the head row before the trigger that forbids inserts.
    head = sa.table("audit_head", *(sa.column(name) for name in ("chain", "seq", "hash", "at_us")))
    op.execute(sa.insert(head).values(chain=1, seq=0, hash="0" * 64, at_us=0))
    for statement in GUARD_SQL[op.get_bind().dialect.name]:
        op.get_bind().exec_driver_sql(statement)


def downgrade() -> None:
    raise NotImplementedError("downgrades are not supported")


def _mail() -> None:
    op.create_table(
        "inbox",
        sa.Column("id", BIG, nullable=False),
        sa.Column("dedupe_key", sa.Text, nullable=False),
        sa.Column("asked", sa.Text, nullable=False),
        sa.Column("at_us", BIG, nullable=False),
        sa.Column("claimed_us", BIG),
        sa.Column("done_us", BIG),
        sa.PrimaryKeyConstraint("id", name="pk_inbox"),
        sa.UniqueConstraint("dedupe_key", name="uq_inbox_dedupe_key"),
    )
    op.create_index("ix_inbox_done_us", "inbox", ["done_us"])
    _partial("ix_inbox_waiting", "inbox", ["id"], "done_us IS NULL")
    op.create_table(
        "outbox",
        sa.Column("id", BIG, nullable=False),
        sa.Column("way", sa.String(16), nullable=False),
        sa.Column("to", sa.Text, nullable=False),
        sa.Column("payload", sa.Text, nullable=False),
        sa.Column("due_us", BIG, nullable=False),
        sa.Column("attempts", sa.Integer, nullable=False),
        sa.Column("lent_us", BIG),
        sa.Column("done_us", BIG),
        sa.Column("why", sa.Text),
        sa.PrimaryKeyConstraint("id", name="pk_outbox"),
    )
    op.create_index("ix_outbox_done_us", "outbox", ["done_us"])
    _partial("ix_outbox_waiting", "outbox", ["due_us"], "done_us IS NULL")


def _head() -> None:
    op.create_table(
        "audit_head",
        sa.Column("chain", sa.Integer, nullable=False, autoincrement=False),
        sa.Column("seq", BIG, nullable=False),
        sa.Column("hash", sa.String(64), nullable=False),
        sa.Column("at_us", BIG, nullable=False),
        sa.PrimaryKeyConstraint("chain", name="pk_audit_head"),
    )


def _events() -> None:
    op.create_table(
        "audit_event",
        sa.Column("chain", sa.Integer, nullable=False, autoincrement=False),
        sa.Column("seq", BIG, nullable=False, autoincrement=False),
        sa.Column("event_id", sa.String(36), nullable=False),
        sa.Column("at_us", BIG, nullable=False),
        sa.Column("kind", sa.String(32), nullable=False),
        sa.Column("actor", sa.Text, nullable=False),
        sa.Column("cluster", sa.String(64)),
        sa.Column("action", sa.String(32)),
        sa.Column("request_id", sa.String(26)),
        sa.Column("outcome", sa.String(16)),
        sa.Column("body", sa.Text, nullable=False),
        sa.Column("prev_hash", sa.String(64), nullable=False),
        sa.Column("hash", sa.String(64), nullable=False),
        sa.PrimaryKeyConstraint("chain", "seq", name="pk_audit_event"),
        sa.UniqueConstraint("event_id", name="uq_audit_event_event_id"),
        sa.UniqueConstraint("chain", "prev_hash", name="uq_audit_event_chain_prev_hash"),
    )
    for columns in EVENT_INDEXES:
        op.create_index("ix_audit_event_" + "_".join(columns), "audit_event", list(columns))
    _partial("ix_audit_event_request", "audit_event", ["request_id", "seq"], "request_id IS NOT NULL")


def _partial(name: str, table: str, columns: list[str], where: str) -> None:
    op.create_index(name, table, columns, sqlite_where=sa.text(where), postgresql_where=sa.text(where))


# Frozen: existing databases hold this exact text. To change a trigger, add a migration.
# The PostgreSQL driver turns %% into %.
GUARD_SQL: dict[str, tuple[str, ...]] = {
    "sqlite": (
        (
            "CREATE TRIGGER audit_event_update BEFORE UPDATE ON audit_event BEGIN SELECT RAISE(ABORT, 'audit_event is"
            " append-only'); END"
        ),
        (
            "CREATE TRIGGER audit_event_delete BEFORE DELETE ON audit_event BEGIN SELECT RAISE(ABORT, 'audit_event is"
            " append-only'); END"
        ),
        (
            "CREATE TRIGGER audit_event_insert BEFORE INSERT ON audit_event WHEN NOT EXISTS (SELECT 1 FROM audit_head"
            " h WHERE h.chain = NEW.chain AND h.seq + 1 = NEW.seq AND h.hash = NEW.prev_hash AND h.at_us <= "
            "NEW.at_us) BEGIN SELECT RAISE(ABORT, 'audit_event: not the next link'); END"
        ),
        (
            "CREATE TRIGGER audit_head_update BEFORE UPDATE ON audit_head WHEN NEW.chain <> OLD.chain OR NEW.seq <> "
            "OLD.seq + 1 OR NOT EXISTS (SELECT 1 FROM audit_event e WHERE e.chain = NEW.chain AND e.seq = NEW.seq AND"
            " e.hash = NEW.hash AND e.at_us = NEW.at_us) BEGIN SELECT RAISE(ABORT, 'audit_head: must follow "
            "audit_event'); END"
        ),
        (
            "CREATE TRIGGER audit_head_insert BEFORE INSERT ON audit_head BEGIN SELECT RAISE(ABORT, 'audit_head is "
            "permanent'); END"
        ),
        (
            "CREATE TRIGGER audit_head_delete BEFORE DELETE ON audit_head BEGIN SELECT RAISE(ABORT, 'audit_head is "
            "permanent'); END"
        ),
    ),
    "postgresql": (
        (
            "CREATE FUNCTION audit_refuse() RETURNS trigger LANGUAGE plpgsql AS $guard$ BEGIN RAISE EXCEPTION '%% is "
            "append-only', TG_TABLE_NAME; END $guard$"
        ),
        r"""CREATE FUNCTION audit_event_is_next() RETURNS trigger LANGUAGE plpgsql AS $guard$
DECLARE next boolean;
BEGIN
  EXECUTE format('SELECT EXISTS (SELECT 1 FROM %%I.audit_head h WHERE h.chain = $1 AND h.seq + 1 = $2'
    ' AND h.hash = $3 AND h.at_us <= $4)', TG_TABLE_SCHEMA)
    INTO next USING NEW.chain, NEW.seq, NEW.prev_hash, NEW.at_us;
  IF NOT next THEN
    RAISE EXCEPTION 'audit_event: not the next link';
  END IF;
  IF NEW.hash <> encode(sha256('\x7076652d61756469742f3100'::bytea || decode(NEW.prev_hash, 'hex')
      || sha256(convert_to(NEW.body, 'UTF8'))), 'hex') THEN
    RAISE EXCEPTION 'audit_event: the hash is not that of the body';
  END IF;
  RETURN NEW;
END
$guard$""",
        """CREATE FUNCTION audit_head_follows() RETURNS trigger LANGUAGE plpgsql AS $guard$
DECLARE follows boolean;
BEGIN
  EXECUTE format('SELECT EXISTS (SELECT 1 FROM %%I.audit_event e WHERE e.chain = $1 AND e.seq = $2'
    ' AND e.hash = $3 AND e.at_us = $4)', TG_TABLE_SCHEMA)
    INTO follows USING NEW.chain, NEW.seq, NEW.hash, NEW.at_us;
  IF NEW.chain <> OLD.chain OR NEW.seq <> OLD.seq + 1 OR NOT follows THEN
    RAISE EXCEPTION 'audit_head: must follow audit_event';
  END IF;
  RETURN NEW;
END
$guard$""",
        (
            "CREATE TRIGGER audit_event_only_appended BEFORE DELETE OR UPDATE OR TRUNCATE ON audit_event FOR EACH "
            "STATEMENT EXECUTE FUNCTION audit_refuse()"
        ),
        "ALTER TABLE audit_event ENABLE ALWAYS TRIGGER audit_event_only_appended",
        (
            "CREATE TRIGGER audit_event_next BEFORE INSERT ON audit_event FOR EACH ROW EXECUTE FUNCTION "
            "audit_event_is_next()"
        ),
        "ALTER TABLE audit_event ENABLE ALWAYS TRIGGER audit_event_next",
        (
            "CREATE TRIGGER audit_head_permanent BEFORE INSERT OR DELETE OR TRUNCATE ON audit_head FOR EACH STATEMENT"
            " EXECUTE FUNCTION audit_refuse()"
        ),
        "ALTER TABLE audit_head ENABLE ALWAYS TRIGGER audit_head_permanent",
        (
            "CREATE TRIGGER audit_head_following BEFORE UPDATE ON audit_head FOR EACH ROW EXECUTE FUNCTION "
            "audit_head_follows()"
        ),
        "ALTER TABLE audit_head ENABLE ALWAYS TRIGGER audit_head_following",
    ),
}
