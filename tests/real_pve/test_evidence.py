"""Every fact names its evidence, and its parser reads the recording that it names."""

import re
from importlib.util import find_spec

import pytest

from bot.core.action import CommandResult
from tests.real_pve.evidence import EVIDENCE, OwnFormat, Source, all_facts


def test_every_fact_names_its_evidence():
    assert set(all_facts()) == set(EVIDENCE), "update EVIDENCE in tests/real_pve/evidence.py"


@pytest.mark.parametrize("name", EVIDENCE)
def test_the_evidence_is_a_readable_recording_or_a_versioned_source(name):
    fact = all_facts()[name]
    match EVIDENCE[name]:
        case Source(version=version, files=files):
            assert re.fullmatch(r"\d+(\.\d+)+|[0-9a-f]{7,40}", version)
            assert files
        case OwnFormat(module):
            assert find_spec(module)
        case recording:
            output = recording.output(fact)
            assert isinstance(output, CommandResult), output
            assert output.stdout or output.exit == 0, "only a failure was recorded"
            assert isinstance(fact.parse(output), fact)
