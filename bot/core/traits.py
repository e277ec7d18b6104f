"""What an action or a subcommand declares about itself, so that shared code need not know it by name."""

from enum import Flag, auto


class Trait(Flag):
    """Combine traits with `|`. An action's traits apply to all its subcommands.

    No trait decides who may run or approve a command. That is up to the table in `bot.commands.policy`.

    Attributes:
        WORKS_WITHOUT_PMXCFS: Its steps may run on a node whose /etc/pve is broken. It checks what it needs itself.
        WRITES_ON_EVERY_MEMBER: It changes corosync.conf, which each member's pmxcfs copies to its root disk. A member
            that misses the copy cannot rejoin after a restart, so all of them must be fit.
        WAITS_FOR_GUESTS: It is planned as of the time when the bot's earlier runs have released their guests.
            An emergency does not wait, so it has to see the locks of the steps that it passes.
        AWAITS_NODES: Its plan may have steps on nodes that are still off.
        POWERS_ON: It powers on the nodes that the bot has powered off, so its `OpenOutage` lists them.
        TAKES_NEW_HOSTS: Its nodes may be hosts that are not yet in the cluster, or not yet in the config.
        HANDLES_SILENT_NODE: A silent node is its subject, so its reply does not point to `impact`.
        EXPLAINS_REINSTALLED_NODES: A read that says when a node has been reinstalled. Every refusal does.
        SHOWS_SNOOZES: Its findings say who snoozed or acknowledged them.
        TRIES_BUTTONS: In Slack, its report loses the buttons that would be refused, as every refusal does.
        TRIES_SUMMARY_BUTTONS: The same, except for the buttons about a silent node, whose trials would delay it.
        USES_READER_ZONE: Its argument `zone` defaults to the user's time zone.
        BUTTONS_NAME_CLUSTER: The buttons of its report get `--cluster`.
        CONCERNS_ONE_CLUSTER: It is answered from the bot's own data, but without `--cluster` it concerns only the
            channel's cluster.
        SUBMITS_WITH_TITLE: The button that submits its form repeats the form's title.
        OPENS_FORM: In Slack, it opens a form of its own, although it lacks no argument.
    """

    NONE = 0
    WORKS_WITHOUT_PMXCFS = auto()
    WRITES_ON_EVERY_MEMBER = auto()
    WAITS_FOR_GUESTS = auto()
    AWAITS_NODES = auto()
    POWERS_ON = auto()
    TAKES_NEW_HOSTS = auto()
    HANDLES_SILENT_NODE = auto()
    EXPLAINS_REINSTALLED_NODES = auto()
    SHOWS_SNOOZES = auto()
    TRIES_BUTTONS = auto()
    TRIES_SUMMARY_BUTTONS = auto()
    USES_READER_ZONE = auto()
    BUTTONS_NAME_CLUSTER = auto()
    CONCERNS_ONE_CLUSTER = auto()
    SUBMITS_WITH_TITLE = auto()
    OPENS_FORM = auto()
