"""The Perl code that runs a batch of reads. The bot sends it with each batch, and the reader has a copy."""

from bot.core.script_files import load_script

SLOTS = 8  # reads that start together
SLOT_S = 0.2  # a read that takes longer gives up its slot, so hung reads cannot starve the queue
MAX_READS = 64

SUPERVISOR = load_script(__name__, "supervisor.pl")
