"""Bolt listeners for slash commands, buttons, modals and the Home tab. Approval decisions are made elsewhere."""
