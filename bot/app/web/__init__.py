"""The HTTP server: the Slack endpoint, health checks and metrics."""
