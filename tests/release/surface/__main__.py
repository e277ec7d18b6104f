"""Print the current surface as JSON (`show`), or write it to the data files (`freeze`)."""

import argparse
import json
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from bot.actions import load_actions
from bot.commands.node_reads import list_node_reads
from bot.connectors.ssh.sudoers import sudoers_line
from tests.release.surface import DATA, declared, format_entries, observed, python_api

HEADER = "# Generated from the release. Do not edit; see tests/release/surface/__init__.py."


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("mode", choices=["show", "freeze"])
    mode = parser.parse_args().mode
    with TemporaryDirectory() as folder:
        surface = observed.collect(Path(folder))
    surface |= {kind: format_entries(collect()) for kind, collect in declared.COLLECTORS.items()}
    if mode == "show":
        json.dump(surface, sys.stdout, indent=2)
        return
    surface["sudoers"] = [sudoers_line("pvebot", read.argv) for read in list_node_reads(load_actions())]
    surface["python"] = list(python_api.describe())
    surface["constants"] = list(python_api.describe_constants())
    for kind, lines in surface.items():
        (DATA / f"{kind}.txt").write_text("\n".join([HEADER, *lines, ""]), encoding="utf-8")


if __name__ == "__main__":
    main()
