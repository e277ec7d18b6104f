"""What recently happened to a guest, node or storage: its failed task, its error lines, and who acted on it."""
