"""Migrations are self-contained, and their frozen SQL matches what the bot expects at startup."""

import ast
import json
import re
from hashlib import sha256
from pathlib import Path

import pytest
from alembic.script import ScriptDirectory

import migrations
from bot.store.db.triggers import expected_triggers

MIGRATIONS = Path(migrations.__file__).parent
CREATE = re.compile(r"CREATE (?:OR REPLACE )?(?:TRIGGER|FUNCTION) (\w+)")
# Digests of the trigger SQL that commit b9b4cf0 executed, by revision.
RELEASED = {
    "0001": "cc5e0aab2df95a71",
    "0003": "2e461348080bd448",
    "0005": "55ab3c1759bb6752",
    "0008": "612c1e6017341978",
    "0011": "15a7208dacc14228",
}


def definitions(statements: list[str]) -> dict[str, str]:
    """Return the last definition of each trigger and function."""
    return {match[1]: sql for sql in statements if (match := CREATE.match(sql))}


@pytest.mark.parametrize("path", sorted(MIGRATIONS.rglob("*.py")), ids=lambda path: path.name)
def test_migration_does_not_import_the_application(path: Path) -> None:
    nodes = list(ast.walk(ast.parse(path.read_text())))
    modules = [alias.name for node in nodes if isinstance(node, ast.Import) for alias in node.names]
    modules += [node.module or "" for node in nodes if isinstance(node, ast.ImportFrom)]
    assert not [name for name in modules if name.partition(".")[0] == "bot"], (
        f"{path.name} imports from bot, so it would change with the application. Copy what it needs into the migration."
    )


@pytest.mark.parametrize("dialect", ["sqlite", "postgresql"])
def test_live_triggers_match_the_migrations(dialect: str) -> None:
    scripts = reversed(list(ScriptDirectory(str(MIGRATIONS)).walk_revisions()))
    frozen = definitions(
        [sql for script in scripts for sql in getattr(script.module, "GUARD_SQL", {}).get(dialect, ())]
    )
    live = definitions([sql for guard in expected_triggers(dialect) for sql in guard.create])
    changed = [name for name, sql in live.items() if frozen.get(name) != sql]
    assert not changed, (
        f"The SQL of {', '.join(changed)} differs from the migrations, so existing databases would be rejected as "
        "tampered with. Revert the change, or add a migration that recreates it from its own GUARD_SQL. "
        "Do not edit a released migration."
    )


@pytest.mark.parametrize(("revision", "digest"), RELEASED.items())
def test_released_trigger_sql_is_unchanged(revision: str, digest: str) -> None:
    """Catch a search and replace that changes the live and the frozen copy together."""
    sql = ScriptDirectory(str(MIGRATIONS)).get_revision(revision).module.GUARD_SQL
    assert sha256(json.dumps(sql).encode()).hexdigest()[:16] == digest, (
        f"Migration {revision} is released and will not run again on existing databases. Revert it and add a new one."
    )
