"""Build a change's plan, describe it for its approvers, and check it again before it runs."""
