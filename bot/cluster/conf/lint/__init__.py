"""The corosync.conf linter. Each rule is a function named after the rule ID that it reports."""
