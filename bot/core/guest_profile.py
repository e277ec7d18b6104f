"""What shows an approver how much a guest matters: its pool, its tags and its last backup."""

from dataclasses import asdict, dataclass
from typing import Any, Self

from bot.core.action import Json


@dataclass(frozen=True)
class GuestProfile:
    """One guest, as far as it is known. Plans and health snapshots store the fields under their names.

    Attributes:
        pool: "" if it is in none, and None if that is unknown.
        tags: None if they are unknown.
        backup_s: When its newest good backup started; 0 if none was found.
        are_backups_listed: Whether the search was complete and current. If not, there may be a newer backup.
        excludes_disks: Whether its backups leave out a disk or a mount point.
        has_search_failed: Whether the search has ended without a complete answer. Up to 0.11.0, that was not stored.
    """

    vmid: int
    pool: str | None = None
    tags: tuple[str, ...] | None = None
    backup_s: int = 0
    are_backups_listed: bool = False
    excludes_disks: bool = False
    has_search_failed: bool = False

    def to_json(self) -> Json:
        document: dict[str, Json] = {**asdict(self), "tags": None if self.tags is None else [*self.tags]}
        if not self.has_search_failed:  # an earlier plan keeps its hash
            del document["has_search_failed"]
        return document

    @classmethod
    def from_json(cls, document: dict[str, Any]) -> Self:
        tags = document["tags"]
        return cls(**{**document, "tags": None if tags is None else tuple(tags)})
