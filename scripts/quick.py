"""Run the tests that belong to the files changed since a commit: `make quick`."""

# ruff: noqa: T201

import re
import subprocess
import sys
from collections.abc import Iterable
from functools import cache
from pathlib import Path

_ROOT = Path(__file__).resolve().parents[1]
_MARKERS = "not (lab or browser or peer or exhaustive or postgres)"
_SLOW_SUITES = {"browser", "chaos", "lab", "model", "peers"}
# A module that more files import is a building block, not the subject of their tests.
_MAX_IMPORTERS = 12
_NO_TESTS_COLLECTED = 5
_FROM_IMPORT = re.compile(r"^\s*from ([\w.]+) import (\([^)]*\)|.*)", re.MULTILINE)
_SCRIPT_CHECKS = ("project/test_script_files.py", "project/test_shellcheck.py")
# These look at every action, so they are named after none.
_REGISTRY_CHECKS = (
    "actions/test_registry.py",
    "commands/test_allowed_reads.py",
    "commands/test_bad_input.py",
    "commands/test_scope.py",
    "project/test_lab_coverage.py",
)
_TESTS_BY_PATTERN = {
    "*.md": ("project/test_docs.py", "project/test_doc_examples.py", "project/test_generated_docs.py"),
    "*.[pm]o": ("project/test_translations.py",),
    "config.example.toml": ("config/test_*.py",),
}


def _changed_files(root: Path, base: str) -> list[Path]:
    names = []
    for arguments in (("diff", "-z", "--name-only", base, "--"), ("ls-files", "-z", "--others", "--exclude-standard")):
        git = subprocess.run(["git", *arguments], cwd=root, capture_output=True, text=True, check=False)
        if git.returncode:
            sys.exit(f"Cannot list the changes since {base}: {git.stderr.strip()}")
        names += git.stdout.split("\0")
    return [Path(name) for name in names if name]


@cache
def _sources(root: Path) -> dict[Path, str]:
    paths = [*root.glob("bot/**/*.py"), *root.glob("tests/**/*.py")]
    return {path.relative_to(root): path.read_text(encoding="utf-8") for path in paths}


@cache
def _imported_modules(source: str) -> set[str]:
    modules = set()
    for package, names in _FROM_IMPORT.findall(source):
        modules.add(package)
        modules.update(f"{package}.{name}" for name in re.findall(r"\w+", names))
    return modules


def _users(root: Path, path: Path) -> set[Path]:
    """Return the Python files that import a module, or that name any other file."""
    sources = _sources(root).items()
    if path.suffix != ".py":
        return {user for user, source in sources if path.name in source}
    module = ".".join(path.with_suffix("").parts).removesuffix(".__init__")
    return {user for user, source in sources if module in _imported_modules(source)}


def _test_files(paths: Iterable[Path]) -> set[Path]:
    tests = (path for path in paths if path.parts[0] == "tests" and path.match("test_*.py"))
    return {test for test in tests if test.parts[1] not in _SLOW_SUITES}


def _matching_tests(root: Path, patterns: Iterable[str]) -> set[Path]:
    return {test.relative_to(root) for pattern in patterns for test in (root / "tests").glob(pattern)}


def _mirrored_tests(root: Path, path: Path) -> set[Path]:
    """Return the tests named after a module of the bot, or after the command that it is part of."""
    if path.parts[0] != "bot":
        return set()
    parts = path.with_suffix("").parts[1:]
    if parts[0] == "actions":
        return _command_tests(root, parts[1].removesuffix("_node"))
    prefix = Path(*parts[:-1], f"test_{parts[-1].lstrip('_')}")
    return _matching_tests(root, (f"{prefix}.py", f"{prefix}_*.py"))


def _command_tests(root: Path, command: str) -> set[Path]:
    """Return the tests named after a command or, if there are none, the tests of actions that type it."""
    patterns = (f"actions/test_{command}.py", f"actions/{command}/test_*.py", f"actions/{command}_*/test_*.py")
    if named := _matching_tests(root, patterns):
        return named | _matching_tests(root, [f"actions/test_{command}_*.py"])
    typed = re.compile(rf'"{command}[ "]')
    return {test for test in _matching_tests(root, ["actions/**/test_*.py"]) if typed.search(_sources(root)[test])}


def _within_limit(importers: set[Path]) -> set[Path]:
    return importers if len(importers) <= _MAX_IMPORTERS else set()


def _script_tests(root: Path, path: Path) -> set[Path]:
    """Return the checks of all node scripts, and the tests of the module that loads this one."""
    tests = _matching_tests(root, _SCRIPT_CHECKS)
    for module, source in _sources(root).items():
        if module.parts[0] == "bot" and f'"{path.name}"' in source:
            tests |= _tests_of(root, module)
    return tests


def _tests_of(root: Path, path: Path) -> set[Path]:
    """Return a file's own tests or, if it has none, those of the nearest modules that use it."""
    if path.match("test_*.py"):
        return {path} if (root / path).exists() else set()
    if path.name == "conftest.py":
        return _test_files(test for test in _sources(root) if path.parent in test.parents)
    for pattern, test_patterns in _TESTS_BY_PATTERN.items():
        if path.match(pattern):
            return _matching_tests(root, test_patterns)
    if path.parts[0] == "bot" and path.suffix in {".sh", ".pl"}:
        return _script_tests(root, path)
    tests: set[Path] = set()
    visited: set[Path] = set()
    modules = {path}
    while modules and not tests:
        visited |= modules
        users: set[Path] = set()
        importers: set[Path] = set()
        for module in modules:
            tests |= _mirrored_tests(root, module)
            module_users = _users(root, module)
            importers |= _within_limit(_test_files(module_users))
            users |= _within_limit(module_users)
        tests |= _within_limit(importers)
        modules = _within_limit(users - visited)
    return tests


def _registry_tests(root: Path, path: Path) -> set[Path]:
    return _matching_tests(root, _REGISTRY_CHECKS) if path.is_relative_to("bot/actions") else set()


def _main(base: str) -> int:
    tests: set[Path] = set()
    for path in _changed_files(_ROOT, base):
        related = _tests_of(_ROOT, path)
        summary = f"{len(related)} test file(s)" if related else "no tests of its own; run `make test`"
        print(f"{path}: {summary}", flush=True)
        tests |= related | _registry_tests(_ROOT, path)
    if not tests:
        print(f"No test belongs to the changes since {base}. To include the last commit: make quick BASE=HEAD~")
        return 0
    status = subprocess.call(["scripts/test", "-m", _MARKERS, *sorted(tests)], cwd=_ROOT)
    return 0 if status == _NO_TESTS_COLLECTED else status


if __name__ == "__main__":
    sys.exit(_main(sys.argv[1]))
