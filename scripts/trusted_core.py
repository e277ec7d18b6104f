"""Measure the trusted core, which an import contract in pyproject.toml names, and update its sizes in docs/security.md."""

import re
import tomllib
from collections.abc import Iterable
from functools import cache
from pathlib import Path
from typing import Any

import grimp

ROOT = Path(__file__).resolve().parents[1]
MAX_LINES = 30_000
CORE_CONTRACT = "The trusted core imports no Proxmox logic, phrases or views"
VERIFIER_CONTRACT = "The log's verifier imports no Proxmox logic, phrases or views"

_READING_LIST = re.compile(r"<!-- reading list -->.*?<!-- end -->", re.DOTALL)
_FILE = re.compile(r"`(?P<path>[\w/]+)\.py` \((?P<size>[\d,]+)\)")
_PROMISE = re.compile(r"\| \*\*[^|]+\*\* \| \*\*(?P<size>[\d,]+) lines\*\* \|\n(?P<rows>(?:\| [^*].*\n)+)")
_CORE_SIZE = re.compile(r"core has (?P<size>[\d,]+) lines")
_SIZE_WITH_IMPORTS = re.compile(r"(?P<size>[\d,]+) with everything that it imports")
_VERIFIER_SIZE = re.compile(r"adds (?P<size>[\d,]+) lines")


def load_contract(name: str) -> dict[str, Any]:
    project = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))
    contracts = {contract["name"]: contract for contract in project["tool"]["importlinter"]["contracts"]}
    return dict(contracts[name])


def list_modules(contract: str) -> list[str]:
    return list(load_contract(contract)["source_modules"])


def list_documented(page: str) -> list[str]:
    """Return the modules of the page's reading list, in its order."""
    (section,) = _READING_LIST.findall(page)
    return [_module_of(entry) for entry in _FILE.finditer(section)]


def find_imported(modules: Iterable[str]) -> set[str]:
    """Return the modules and everything that they import, also lazily, in a function or for type checking.

    Python also runs the `__init__` of every package above a module, so those count, with what they load. Only the lazy
    imports of such a package are left out, and only if no module imports a name from it.
    """
    graph = _build_graph()
    imported: set[str] = set()
    packages: set[str] = set()
    pending = list(modules)
    while pending:
        module = pending.pop()
        if module in imported:
            continue
        imported.add(module)
        pending += graph.find_modules_directly_imported_by(module)
        for package in _list_packages_above(module):
            if package not in packages:
                packages.add(package)
                pending += _list_eager_imports(package)
    return imported | packages


def count_lines(modules: Iterable[str]) -> int:
    total = 0
    for module in modules:
        path = ROOT.joinpath(*module.split("."))
        source = path / "__init__.py" if path.is_dir() else path.with_suffix(".py")
        total += source.read_text(encoding="utf-8").count("\n")
    return total


def update_sizes(page: str, *, keep_close: bool) -> str:
    """Return the page with current sizes. With `keep_close`, a size that a small edit has outdated stays."""

    def resize(match: re.Match[str], modules: Iterable[str]) -> str:
        lines = count_lines(modules)
        shown = int(match["size"].replace(",", ""))
        if keep_close and abs(shown - lines) <= _tolerance(lines):
            return match[0]
        rounded = round(lines, -1 if lines < 1_000 else -2)
        return match[0].replace(match["size"], f"{rounded:,}", 1)

    core = list_modules(CORE_CONTRACT)
    with_imports = find_imported(core)
    verifier = find_imported(list_modules(VERIFIER_CONTRACT)) - with_imports
    page = _FILE.sub(lambda entry: resize(entry, [_module_of(entry)]), page)
    page = _PROMISE.sub(lambda promise: resize(promise, map(_module_of, _FILE.finditer(promise["rows"]))), page)
    page = _CORE_SIZE.sub(lambda total: resize(total, core), page)
    page = _SIZE_WITH_IMPORTS.sub(lambda total: resize(total, with_imports), page)
    return _VERIFIER_SIZE.sub(lambda total: resize(total, verifier), page)


def _tolerance(lines: int) -> int:
    return 40 + lines // 40


def _module_of(entry: re.Match[str]) -> str:
    return "bot." + entry["path"].replace("/", ".")


@cache
def _build_graph() -> grimp.ImportGraph:
    return grimp.build_graph("bot", cache_dir=None)


def _list_packages_above(module: str) -> list[str]:
    parts = module.split(".")
    return [".".join(parts[:length]) for length in range(1, len(parts))]


def _list_eager_imports(package: str) -> list[str]:
    graph = _build_graph()
    eager = []
    for module in graph.find_modules_directly_imported_by(package):
        statements = graph.get_import_details(importer=package, imported=module)
        if not all(statement["line_contents"].startswith("lazy ") for statement in statements):
            eager.append(module)
    return eager
