"""Files installed on every lab node."""
