"""Facts about guests: their configs, processes, volumes and snapshots."""
