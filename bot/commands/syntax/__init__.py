"""From the typed line to an action, a subcommand and its arguments."""
