"""Checks of the HA manager: its services, fencing, migrations and recoveries."""
