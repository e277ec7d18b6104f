"""The checks and steps that several actions share: migrating guests, HA maintenance and rebooting a node."""
