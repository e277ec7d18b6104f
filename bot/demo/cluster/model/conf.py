"""A corosync.conf as pvecm writes it, as a value. Pure."""

from __future__ import annotations

from dataclasses import dataclass, replace


@dataclass(frozen=True)
class ConfMember:
    """One node of the list. *addresses*: by link."""

    name: str
    id: int
    addresses: tuple[tuple[int, str], ...]
    votes: int = 1

    @property
    def links(self) -> tuple[int, ...]:
        return tuple(link for link, _ in self.addresses)

    def address(self, link: int) -> str | None:
        return dict(self.addresses).get(link)

    @property
    def first(self) -> str:
        """What corosync shows of it: the address on its first link."""
        return self.addresses[0][1]


@dataclass(frozen=True)
class SimulatedConf:
    """*members* by id. *key*: which /etc/corosync/authkey goes with it, for only those with the same one talk.

    *priorities*: of the links that have one. *qnetd*: address of the QDevice's host. *is_lms*: its algorithm is not ffsplit.
    *token_ms* None: none in the file, corosync's own holds. *text*: the file as somebody wrote it; "" as pvecm does.
    """

    name: str
    version: int
    members: tuple[ConfMember, ...]
    key: str
    priorities: tuple[tuple[int, int], ...] = ()
    has_qdevice: bool = False
    qnetd: str = ""
    is_lms: bool = False
    token_ms: int | None = None
    text: str = ""

    @property
    def names(self) -> tuple[str, ...]:
        return tuple(member.name for member in self.members)

    @property
    def links(self) -> tuple[int, ...]:
        return self.members[0].links if self.members else ()

    @property
    def expected(self) -> int:
        return sum(member.votes for member in self.members) + self.qdevice_votes

    @property
    def qdevice_votes(self) -> int:
        """What it is worth: 0 without one."""
        return 0 if not self.has_qdevice else len(self.members) - 1 if self.is_lms else 1

    @property
    def free_id(self) -> int:
        """The lowest that nobody has."""
        taken = {member.id for member in self.members}
        return next(id_ for id_ in range(1, len(taken) + 2) if id_ not in taken)

    def member(self, name: str) -> ConfMember:
        """Raise `KeyError` if there is none of that name."""
        return {member.name: member for member in self.members}[name]

    def with_member(self, member: ConfMember) -> SimulatedConf:
        """Its next version; one of the same name is replaced."""
        others = [one for one in self.members if one.name != member.name]
        return self._next(sorted([*others, member], key=lambda one: one.id))

    def without(self, name: str) -> SimulatedConf:
        """Its next version."""
        return self._next([one for one in self.members if one.name != name])

    def with_qdevice(self, qnetd: str) -> SimulatedConf:
        """Its next version, as `pvecm qdevice setup` makes it."""
        is_lms = bool(len(self.members) % 2)
        return replace(self._next([*self.members]), has_qdevice=True, qnetd=qnetd, is_lms=is_lms)

    def without_qdevice(self) -> SimulatedConf:
        """Its next version."""
        return replace(self._next([*self.members]), has_qdevice=False, qnetd="", is_lms=False)

    def _next(self, members: list[ConfMember]) -> SimulatedConf:
        return replace(self, version=self.version + 1, members=tuple(members), text="")
