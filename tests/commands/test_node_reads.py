"""`check` requires exactly the reads that the released sudoers list allows."""

from bot.actions import load_actions
from bot.commands.reads.node_reads import _REQUIRED_FACTS, list_node_reads
from bot.connectors.ssh.sudoers import sudoers_line
from tests.support.released_sudoers import released_sudoers

READS = list_node_reads(load_actions())


def test_required_reads_match_the_released_sudoers_lines():
    required = {sudoers_line("pvebot", read.argv) for read in READS if read.is_required}
    assert required == set(released_sudoers("0.1.0"))


def test_every_required_fact_exists():
    assert set(_REQUIRED_FACTS.split()) <= {fact.__name__ for read in READS for fact in read.facts}
