"""Bolt listeners for slash commands, buttons, modals and the Home tab. Approval decisions are made elsewhere.

`commands` and `payloads` turn what Slack sends into a command, which is written to the inbox before it is acknowledged.
If the write fails, the user is told. For a button on the Home tab or in a modal, `view_buttons` first acknowledges and
opens a modal, which the reply fills.
"""
