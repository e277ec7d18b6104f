"""Let the database cache the query plans of the append triggers."""

from __future__ import annotations

from alembic import op

revision = "0011"
down_revision = "0010"
branch_labels = None
depends_on = None


def upgrade() -> None:
    bind = op.get_bind()
    for statement in GUARD_SQL[bind.dialect.name]:
        bind.exec_driver_sql(statement)


def downgrade() -> None:
    raise NotImplementedError("downgrades are not supported")


# Frozen: existing databases hold this exact text. To change a trigger, add a migration.
GUARD_SQL: dict[str, tuple[str, ...]] = {
    "sqlite": (),
    "postgresql": (
        "SELECT set_config('search_path', quote_ident(current_schema()) || ', pg_temp', true)",
        r"""CREATE OR REPLACE FUNCTION audit_event_is_next() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $guard$
BEGIN
  IF NOT EXISTS (SELECT 1 FROM audit_head h WHERE h.chain = NEW.chain AND h.seq + 1 = NEW.seq
      AND h.hash = NEW.prev_hash AND h.at_us <= NEW.at_us) THEN
    RAISE EXCEPTION 'audit_event: not the next link';
  END IF;
  IF NEW.hash <> encode(sha256('\x7076652d61756469742f3100'::bytea || decode(NEW.prev_hash, 'hex')
      || sha256(convert_to(NEW.body, 'UTF8'))), 'hex') THEN
    RAISE EXCEPTION 'audit_event: the hash is not that of the body';
  END IF;
  RETURN NEW;
END
$guard$""",
        "SELECT set_config('search_path', quote_ident(current_schema()) || ', pg_temp', true)",
        """CREATE OR REPLACE FUNCTION audit_head_follows() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $guard$
BEGIN
  IF NEW.chain <> OLD.chain OR NEW.seq <> OLD.seq + 1 OR NOT EXISTS (SELECT 1 FROM audit_event e
      WHERE e.chain = NEW.chain AND e.seq = NEW.seq AND e.hash = NEW.hash AND e.at_us = NEW.at_us) THEN
    RAISE EXCEPTION 'audit_head: must follow audit_event';
  END IF;
  RETURN NEW;
END
$guard$""",
    ),
}
