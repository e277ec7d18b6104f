"""Explain what a request is waiting for: another change, or a guest agent. `approvals.queue` decides who waits."""
