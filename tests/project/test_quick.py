"""Which tests `make quick` selects."""

import subprocess
from pathlib import Path

import pytest

from scripts import quick

PROJECT = {
    "bot/actions/power/off.py": 'from bot.cluster import (\n    _votes,\n)\nload("off.sh")',
    "bot/actions/power/on.py": "from bot.core import policy",
    "bot/cluster/_votes.py": "",
    "bot/core/names.py": "",
    "bot/core/policy.py": "from bot.core import _rules",
    "bot/core/_rules.py": "",
    "bot/unused.py": "from bot import unused",
    "tests/actions/test_power.py": "",
    "tests/actions/test_poweroff.py": "",
    "tests/actions/power/test_boot.py": "",
    "tests/core/test_names.py": "",
    "tests/lab/test_power.py": "from bot.actions.power.on import plan",
    "tests/project/test_docs.py": "",
    "tests/project/test_script_files.py": 'pin("off.sh")',
    "tests/slack/test_card.py": "from bot.actions.power.on import plan",
} | {f"tests/store/test_{number}.py": "from bot.core import names, policy" for number in range(20)}
POWER = {"actions/test_power.py", "actions/power/test_boot.py"}


@pytest.fixture
def project(tmp_path):
    for name, source in PROJECT.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(source)
    return tmp_path


@pytest.mark.parametrize(
    ("changed", "tests"),
    [
        ("bot/actions/power/off.py", POWER),
        ("bot/actions/power/on.py", POWER | {"slack/test_card.py"}),
        ("bot/cluster/_votes.py", POWER),
        ("bot/cluster/off.sh", POWER | {"project/test_script_files.py"}),
        ("bot/core/names.py", {"core/test_names.py"}),
        ("bot/core/policy.py", set()),
        ("bot/core/_rules.py", set()),
        ("bot/unused.py", set()),
        ("docs/commands/power.md", {"project/test_docs.py"}),
        ("tests/slack/conftest.py", {"slack/test_card.py"}),
        ("tests/slack/test_card.py", {"slack/test_card.py"}),
        ("tests/slack/test_deleted.py", set()),
    ],
)
def test_tests_of_a_changed_file(project, changed, tests):
    assert quick._tests_of(project, Path(changed)) == {Path("tests", name) for name in tests}


@pytest.mark.parametrize("changed", ["bot/actions/nodes.py", "bot/actions/guest/new.py", "bot/actions/daemon/start.sh"])
def test_a_change_in_actions_selects_the_registry_tests(changed):
    assert quick._registry_tests(quick._ROOT, Path(changed)) == {Path("tests", name) for name in quick._REGISTRY_CHECKS}
    assert quick._registry_tests(quick._ROOT, Path("bot/core/names.py")) == set()


def test_every_command_has_tests():
    modules = [*quick._ROOT.glob("bot/actions/[a-z]*.py"), *quick._ROOT.glob("bot/actions/*/__init__.py")]
    assert modules
    assert [path for path in modules if not quick._mirrored_tests(quick._ROOT, path.relative_to(quick._ROOT))] == []


@pytest.mark.integration
def test_changes_include_new_and_deleted_files(project):
    commit = "git -c user.name=test -c user.email=test@example.com commit --quiet --no-gpg-sign -m test"
    changes = "rm bot/unused.py; echo >bot/core/names.py; touch 'new file.md'"
    subprocess.run(["sh", "-ec", f"git init --quiet; git add .; {commit}; {changes}"], cwd=project, check=True)
    assert set(map(str, quick._changed_files(project, "HEAD"))) == {"bot/unused.py", "bot/core/names.py", "new file.md"}
    with pytest.raises(SystemExit, match="Cannot list the changes since nowhere"):
        quick._changed_files(project, "nowhere")
