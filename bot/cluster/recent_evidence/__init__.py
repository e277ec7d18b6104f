"""What recently happened to a guest, node or storage: its failed task, its error lines, and who acted on it.

A report only names its subject. `bot.commands.replies.recent_evidence` adds what the user may read.
"""
