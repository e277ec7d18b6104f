"""PNG charts. They are rendered in short-lived subprocesses, so that `serve` never loads matplotlib."""
