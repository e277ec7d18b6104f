"""What a node's journal, kernel and dpkg have logged."""
