"""Messages the bot sends: building replies and notices, draining the outbox, and keeping cards up to date."""
