"""The cluster wizard's pages and the draft they are rendered from."""
