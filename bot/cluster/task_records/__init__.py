"""Who did what according to Proxmox's task lists, for `history` and the record of outside changes.

The journal's systemd unit and the task's log decide who started a task, and whether something keeps interrupting a
guest.
"""
