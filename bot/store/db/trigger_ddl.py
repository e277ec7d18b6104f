"""One guard of the database: how it is made, and by what it is recognised in the catalogue afterwards."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True)
class DbTrigger:
    """One trigger or trigger function. *body*: the text by which it is recognised in the catalogue."""

    name: str
    body: str
    create: tuple[str, ...]


def sqlite_trigger(name: str, what: str, refusal: str, when: str = "") -> DbTrigger:
    condition = f" WHEN {when}" if when else ""
    sql = f"CREATE TRIGGER {name} BEFORE {what}{condition} BEGIN SELECT RAISE(ABORT, '{refusal}'); END"
    return DbTrigger(name, sql, (sql,))


def row_exists_sql(table: str, *key: str) -> str:
    same = " AND ".join(f"t.{name} = NEW.{name}" for name in key)
    return f"EXISTS (SELECT 1 FROM {table} t WHERE {same})"  # noqa: S608 - our own names


def postgres_function(name: str, body: str) -> DbTrigger:
    # The body is compared byte for byte with pg_proc.prosrc; on its way there the driver makes one % of two.
    quoted = body.replace("%", "%%")
    return DbTrigger(
        name, body, (f"CREATE FUNCTION {name}() RETURNS trigger LANGUAGE plpgsql AS $guard${quoted}$guard$",)
    )


# What a function adds to its text in the catalogue when it looks for tables in the schema that it was made in, and for
# temporary ones, which anybody may make, last (CREATE FUNCTION, "Writing SECURITY DEFINER Functions Safely").
PINNED_MARKER = "-- at home"
_PIN_SEARCH_PATH = "SELECT set_config('search_path', quote_ident(current_schema()) || ', pg_temp', true)"


def pinned_function(name: str, body: str) -> DbTrigger:
    """A function that takes the place of one of its name. It names tables without their schema, so that its queries are
    planned once in a session: `EXECUTE` plans them each time, which took a fifth of an append.
    """
    made = f"CREATE OR REPLACE FUNCTION {name}() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT"
    return DbTrigger(name, body + PINNED_MARKER, (_PIN_SEARCH_PATH, f"{made} AS $guard${body}$guard$"))


# pg_trigger.tgtype, as bits: 1 row, 2 before, 4 insert, 8 delete, 16 update, 32 truncate.
_EVENTS = {4: "INSERT", 8: "DELETE", 16: "UPDATE", 32: "TRUNCATE"}


def postgres_trigger(name: str, table: str, function: str, *bits: int, each: str = "STATEMENT") -> DbTrigger:
    tgtype = sum(bits) + 2 + (1 if each == "ROW" else 0)
    what = " OR ".join(_EVENTS[bit] for bit in bits)
    create = f"CREATE TRIGGER {name} BEFORE {what} ON {table} FOR EACH {each} EXECUTE FUNCTION {function}()"
    always = f"ALTER TABLE {table} ENABLE ALWAYS TRIGGER {name}"
    return DbTrigger(name, f"{table} {function} {tgtype} A", (create, always))
