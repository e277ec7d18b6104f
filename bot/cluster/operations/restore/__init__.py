"""The step that restores a backup under an unused VMID."""
