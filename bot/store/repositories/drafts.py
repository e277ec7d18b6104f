"""Drafts of multi-step forms, which survive a closed modal and a restart."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from sqlalchemy import Engine, select
from sqlalchemy.dialects import postgresql, sqlite

from bot.core.identity import Account
from bot.store.db.engine import read_tx, write_tx
from bot.store.db.tables import draft


@dataclass(frozen=True)
class SqlDrafts:
    """One draft per account and subject. The last write wins."""

    engine: Engine
    now_us: Callable[[], int]

    def get(self, account: Account, about: str) -> str:
        """Return the draft, or an empty string."""
        with read_tx(self.engine) as connection:
            here = (draft.c.account == str(account)) & (draft.c.about == about)
            return connection.execute(select(draft.c.text).where(here)).scalar_one_or_none() or ""

    def put(self, account: Account, about: str, text: str) -> None:
        into = postgresql.insert if self.engine.dialect.name == "postgresql" else sqlite.insert
        said = {"text": text, "at_us": self.now_us()}
        new = into(draft).values(account=str(account), about=about, **said)
        with write_tx(self.engine) as connection:
            connection.execute(new.on_conflict_do_update(index_elements=["account", "about"], set_=said))
