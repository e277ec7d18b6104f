"""High availability: manager status, configuration, health checks and watchdog handling."""
