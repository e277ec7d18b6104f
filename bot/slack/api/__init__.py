"""Access to Slack: clients, Socket Mode, error handling, rate limits, and user and channel lookups."""
