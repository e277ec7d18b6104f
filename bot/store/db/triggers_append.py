"""Faster PostgreSQL versions of the functions that check every append. Their queries are planned once."""

from __future__ import annotations

from bot.store.db.trigger_ddl import DbTrigger, pinned_function


def append_triggers(dialect: str) -> tuple[DbTrigger, ...]:
    """Return the replacements for the functions of the same name. SQLite needs none."""
    return () if dialect == "sqlite" else _FUNCTIONS


_FUNCTIONS = (
    pinned_function(
        "audit_event_is_next",
        r"""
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
""",
    ),
    pinned_function(
        "audit_head_follows",
        """
BEGIN
  IF NEW.chain <> OLD.chain OR NEW.seq <> OLD.seq + 1 OR NOT EXISTS (SELECT 1 FROM audit_event e
      WHERE e.chain = NEW.chain AND e.seq = NEW.seq AND e.hash = NEW.hash AND e.at_us = NEW.at_us) THEN
    RAISE EXCEPTION 'audit_head: must follow audit_event';
  END IF;
  RETURN NEW;
END
""",
    ),
)
