"""`guest thaw`: thaw the file systems of a VM that a backup or snapshot has left frozen."""
