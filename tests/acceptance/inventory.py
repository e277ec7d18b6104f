"""The inventory file. hosts.example.toml describes its keys."""

import os
import tomllib
from ipaddress import ip_address
from pathlib import Path
from typing import Annotated

from pydantic import AfterValidator, BaseModel, ConfigDict, Field, ValidationError


class InventoryError(Exception):
    """The inventory cannot be used. Each line of the message names a key."""


def _require_variable(name: str) -> str:
    if not os.environ.get(name):
        raise ValueError("names an environment variable that is not set")  # do not quote it: it may be the password
    return name


_Text = Annotated[str, Field(min_length=1)]
_Address = Annotated[str, AfterValidator(lambda text: str(ip_address(text)))]
_Variable = Annotated[str, AfterValidator(_require_variable)]


class _Table(BaseModel):
    model_config = ConfigDict(extra="forbid", frozen=True, str_strip_whitespace=True)


class _Power(_Table):
    off: _Text
    on: _Text


class _Bmc(_Table):
    address: _Text
    user: _Text
    password_env: _Variable
    fingerprint: _Text | None = None


class HostEntry(_Table):
    name: Annotated[str, Field(pattern=r"^[A-Za-z0-9][A-Za-z0-9-]*$")]
    address: _Address
    links: tuple[_Address, _Address]
    power: _Power | None = None
    freeze: _Text | None = None
    bmc: _Bmc | None = None
    ceph_disk: Annotated[str, Field(pattern=r"^/dev/\S+$")] | None = None


class Inventory(_Table):
    description: _Text
    template: _Text
    storage: dict[str, Annotated[str, Field(min_length=1, coerce_numbers_to_str=True)]]
    hosts: Annotated[list[HostEntry], Field(min_length=3, max_length=3)]
    ssh_config: Path | None = None
    root_password_env: _Variable | None = None
    qdevice: _Address | None = None
    zfs_pool: _Text | None = None
    vms: bool = False
    linux_image: Annotated[str, Field(pattern=r"^/[^,]+$")] | None = None
    volume_group: Annotated[str, Field(pattern=r"^\w[\w.+-]*$")] | None = None
    test_repository: bool = False
    pebble: bool = False

    def has(self, key: str) -> bool:
        """Return whether an optional key is set. A host's key must be set for all hosts."""
        tables = self.hosts if key in HostEntry.model_fields else [self]
        return all(getattr(table, key) for table in tables)

    @property
    def passwords(self) -> list[str]:
        variables = [self.root_password_env, *(host.bmc.password_env for host in self.hosts if host.bmc)]
        passwords = [os.environ[name] for name in variables if name]
        if "password" in self.storage:
            passwords.append(self.storage["password"])
        return passwords


def load_inventory(path: Path) -> Inventory:
    try:
        inventory = Inventory.model_validate(tomllib.loads(path.read_text(encoding="utf-8-sig")))
    except (OSError, UnicodeError, tomllib.TOMLDecodeError) as error:
        raise InventoryError(str(error)) from None
    except ValidationError as error:
        raise InventoryError("\n".join(map(_describe, error.errors()))) from None
    if inventory.ssh_config:
        ssh_config = path.absolute().parent / inventory.ssh_config.expanduser()
        inventory = inventory.model_copy(update={"ssh_config": ssh_config})
    if errors := list(_check_consistency(inventory)):
        raise InventoryError("\n".join(errors))
    return inventory


def _describe(error) -> str:
    key = "".join(f"[{part}]" if isinstance(part, int) else f".{part}" for part in error["loc"])
    plain_messages = {"extra_forbidden": "unknown key", "missing": "is missing", "string_too_short": "is empty"}
    message = plain_messages.get(error["type"], error["msg"].removeprefix("Value error, "))
    return f"{key.lstrip('.')}: {message}"


def _check_consistency(inventory: Inventory):
    if "type" not in inventory.storage:
        yield "storage.type: is missing"
    if inventory.ssh_config and not inventory.ssh_config.is_file():
        yield f"ssh_config: {inventory.ssh_config} is not a file"
    owners = {inventory.qdevice: "qdevice"}
    for number, host in enumerate(inventory.hosts):
        table = f"hosts[{number}]"
        if host.links[0] == host.links[1]:
            yield f"{table}.links: the two addresses must differ"
        values = {"name": host.name, "address": host.address, "links[0]": host.links[0], "links[1]": host.links[1]}
        for key, value in values.items():
            if owners.setdefault(value, table) != table:
                yield f"{table}.{key}: {value} also belongs to {owners[value]}"
