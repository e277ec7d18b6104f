"""No module of the bot imports itself through others, not even inside a function or only for type checking.

import-linter's `acyclic_siblings` treats a package as one module, so it also reports imports that form no such cycle.
"""

from graphlib import CycleError, TopologicalSorter
from pathlib import Path

import grimp
import pytest

import bot


def _find_cycle(graph):
    """Return the modules of one cycle, each importing the next, or an empty list."""
    importers = {module: graph.find_modules_that_directly_import(module) for module in graph.modules}
    try:
        TopologicalSorter(importers).prepare()
    except CycleError as error:
        return error.args[1]
    return []


def test_bot_has_no_import_cycle():
    graph = grimp.build_graph("bot", cache_dir=None)
    files = list(Path(bot.__file__).parent.rglob("*.py"))
    assert len(graph.modules) == len(files), "a directory without __init__.py is not scanned"
    cycle = _find_cycle(graph)
    assert not cycle, " imports ".join(cycle)


@pytest.mark.parametrize(
    "source",
    [
        "import circular.first",
        "def later():\n    from . import first",
        "if TYPE_CHECKING:\n    from circular.first import Name",
    ],
)
def test_cycle_is_found(source, tmp_path, monkeypatch):
    package = tmp_path / "circular"
    package.mkdir()
    (package / "__init__.py").touch()
    (package / "first.py").write_text("from circular import second")
    (package / "second.py").write_text(source)
    monkeypatch.syspath_prepend(tmp_path)
    assert set(_find_cycle(grimp.build_graph("circular", cache_dir=None))) == {"circular.first", "circular.second"}
