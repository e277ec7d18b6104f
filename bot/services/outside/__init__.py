"""Record the changes that bypassed the bot, as Proxmox reports them.

`recorder` reads a watched cluster at the watch's interval. `progress` is what it stores between two reads, in the
transaction of its events, so that each change is recorded once. `records` builds the events and bounds a flood.
"""
