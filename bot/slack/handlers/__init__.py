"""Bolt listeners for slash commands, buttons, modals and the Home tab. Approval decisions are made elsewhere.

A command is written to the inbox before it is acknowledged. If the write fails, the user is told. For a button on the
Home tab or in a modal, `_view_buttons` first acknowledges and opens a modal, which the reply fills.
"""
