"""Messages the bot sends: building replies and notices, draining the outbox, and keeping cards up to date.

A deferred report (`Report.deferred`), such as the Proxmox tasks of `history`, is queued as a description only.
`deferred_reports` reads it on delivery, so its content is never stored. At most five are read at once.
"""
