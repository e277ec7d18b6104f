"""A Slack simulator for the demo and tests: Web API, signed HTTP, Socket Mode and user actions."""
