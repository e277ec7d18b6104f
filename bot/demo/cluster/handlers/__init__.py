"""Simulated commands, one module per subject: `HANDLER` answers reads and `SCRIPTS` runs plan steps."""
