"""Listeners for the wizard that turns standalone hosts into a `build` request."""
