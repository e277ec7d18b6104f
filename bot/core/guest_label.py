"""How messages name a guest."""

from __future__ import annotations


def guest_label(vmid: int, name: str) -> str:
    """Return the ID and the name, unless that is Proxmox VE's placeholder for a guest without one."""
    is_unnamed = name in {"", f"VM {vmid}", f"CT {vmid}", f"CT{vmid}"}
    return str(vmid) if is_unnamed else f"{vmid} {name}"
