"""The trusted core stays small enough to review, and docs/security.md lists it truly."""

import re
import subprocess
import sys

import pytest

from scripts import trusted_core
from scripts.trusted_core import CORE_CONTRACT, MAX_LINES, ROOT, VERIFIER_CONTRACT

PAGE = (ROOT / "docs" / "security.md").read_text(encoding="utf-8")
CORE = trusted_core.list_modules(CORE_CONTRACT)
FENCED_OFF = ["bot.actions", "bot.cluster", "bot.commands.phrases", "bot.slack.views"]


def test_reading_list_has_each_module_of_the_contract_once():
    assert sorted(trusted_core.list_documented(PAGE)) == sorted(set(CORE))


def test_core_with_its_imports_is_within_the_limit():
    assert trusted_core.count_lines(trusted_core.find_imported(CORE)) <= MAX_LINES
    assert f"limit of {MAX_LINES:,}" in PAGE


@pytest.mark.parametrize("name", [CORE_CONTRACT, VERIFIER_CONTRACT])
def test_contract_also_holds_for_the_packages_above(name):
    """import-linter does not see that importing a module runs these."""
    contract = trusted_core.load_contract(name)
    assert contract.keys() == {"name", "type", "source_modules", "forbidden_modules"}, "it must have no exceptions"
    assert (contract["type"], contract["forbidden_modules"]) == ("forbidden", FENCED_OFF)
    assert trusted_core.find_imported(contract["source_modules"]).isdisjoint(FENCED_OFF)


def test_importing_the_core_loads_only_counted_modules():
    script = f"import sys, {', '.join(CORE)}; print(*sys.modules)"
    output = subprocess.run([sys.executable, "-c", script], cwd=ROOT, check=True, capture_output=True, text=True).stdout
    loaded = {module for module in output.split() if module.partition(".")[0] == "bot"}
    assert set(CORE) <= loaded <= trusted_core.find_imported(CORE)


def test_sizes_are_current():
    assert trusted_core.update_sizes(PAGE, keep_close=True) == PAGE, "run scripts/write-pages"


@pytest.mark.parametrize(
    "size",
    [
        r"(?<=`commands/policy.py` \()[\d,]+",
        r"(?<=\*\*What runs\*\* \| \*\*)[\d,]+",
        r"(?<=core has )[\d,]+",
        r"[\d,]+(?= with everything)",
        r"(?<=adds )[\d,]+",
    ],
)
def test_wrong_size_is_corrected(size):
    current = trusted_core.update_sizes(PAGE, keep_close=False)
    wrong, count = re.subn(size, "10", current)
    assert count == 1
    assert trusted_core.update_sizes(wrong, keep_close=True) == current


def test_small_edit_keeps_the_page_valid():
    lines = trusted_core.count_lines(["bot.commands.policy"])
    entry = f"`commands/policy.py` ({lines + 20})"
    assert trusted_core.update_sizes(entry, keep_close=True) == entry
