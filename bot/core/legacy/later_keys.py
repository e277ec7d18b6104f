"""Keys that later releases added to hashed or compared documents.

They are written only if they are set. A document that does not use them thus stays as an earlier release wrote it:
an approved plan keeps its hash, and an upgrade is not logged as a change of the configuration.
"""

from collections.abc import Collection, Mapping
from typing import Any

CLAIMS_KEYS = frozenset({"memory", "pools", "ended_runs"})  # since 0.11.0, and the last since 0.12.0
# Since 0.5.0, in the record of `poweroff --all` and in its guests.
OUTAGE_KEYS = frozenset({"other_storages", "ceph_nodes", "ceph_storages", "stops_in_background", "kept_stopped"})
_RULE_KEYS = frozenset({"approvals_except", "self_confirm_routine"})


def omit_unset(document: Mapping[str, Any], later_keys: Collection[str]) -> dict[str, Any]:
    return {key: value for key, value in document.items() if value or key not in later_keys}


def omit_unset_settings(tables: Mapping[str, Any]) -> dict[str, Any]:
    """Return the tables of the configuration as the audit log records them."""
    recorded = omit_unset(tables, {"read_only", "delegation"})
    recorded["slack"] = omit_unset(tables["slack"], {"proxy"})
    if tables["break_glass"]:
        recorded["break_glass"] = omit_unset(tables["break_glass"], {"window_min"})
    recorded["clusters"] = {name: omit_unset(table, {"workspace_reads"}) for name, table in tables["clusters"].items()}
    recorded["policy"] = [omit_unset(rule, _RULE_KEYS) for rule in tables["policy"]]
    return recorded
