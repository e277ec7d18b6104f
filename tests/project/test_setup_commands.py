"""Every setup command in the documentation is run by a test."""

import ast
import tomllib

import pytest

from tests.support.doc_commands import ROOT, commands, sections, shell_blocks

PAGES = ("README.md", "docs/quick-start.md", "docs/operating.md", "docs/backup.md")


def sections_run_by(source: str) -> set[tuple[str, str]]:
    """Return the page and heading of each `commands(PAGE, HEADING)` call."""
    return {
        tuple(argument.value for argument in call.args)
        for call in ast.walk(ast.parse(source))
        if isinstance(call, ast.Call)
        and ast.unparse(call.func).rpartition(".")[2] == "commands"
        and len(call.args) == 2
        and all(isinstance(argument, ast.Constant) for argument in call.args)
    }


@pytest.fixture(scope="module")
def tested() -> set[tuple[str, str]]:
    sources = (path.read_text(encoding="utf-8") for path in (ROOT / "tests").rglob("test_*.py"))
    return {section for source in sources if "doc_commands" in source for section in sections_run_by(source)}


@pytest.mark.parametrize("page", PAGES)
def test_each_shell_block_is_run_by_a_test(page: str, tested: set[tuple[str, str]]) -> None:
    untested = [heading for heading in sections(page) if (page, heading) not in tested]
    assert not untested, f'Run commands("{page}", HEADING) in a test, such as tests/lab/test_acceptance.py'


def test_each_tested_section_exists(tested: set[tuple[str, str]]) -> None:
    """The lab tests do not run in CI, so a renamed heading must fail here."""
    assert [(page, heading) for page, heading in tested if heading not in sections(page)] == []


def test_readme_starts_with_the_trial_that_the_lab_runs() -> None:
    install = commands("docs/operating.md", "Install Python") + commands("docs/operating.md", "Install the package")
    trial = commands("docs/quick-start.md", "Start the trial")
    assert commands("README.md", "Start with a read-only trial") == install + trial


def test_documented_wheel_has_the_current_version() -> None:
    version = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]["version"]
    assert f"pve_cluster_bot-{version}-py3-none-any.whl" in sections("docs/operating.md")["From a wheel"][0]


def test_blocks_belong_to_the_heading_above_them() -> None:
    page = (
        "# One\n```sh\n# a comment\nfirst\n```\n```toml\n# no heading\n```\n"
        "1. Then:\n\n    ```bash\n    second\n    ```\n## Two\n```\nthird\n```\n```sh\nmake demo  # the Makefile's\n```\n"
    )
    assert shell_blocks(page) == {"One": ["# a comment\nfirst\n", "second\n"], "Two": ["third\n"]}


def test_only_a_call_counts_as_running_a_section() -> None:
    assert sections_run_by('run(commands("a.md", "One"))  # commands("a.md", "Two")') == {("a.md", "One")}
