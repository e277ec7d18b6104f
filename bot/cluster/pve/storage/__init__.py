"""Facts about storages: their definitions, space, volumes and replication."""
