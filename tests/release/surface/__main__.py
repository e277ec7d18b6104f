"""Print the current surface as JSON (`show`), or write it to the data files (`freeze`)."""

import argparse
import json
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.release.surface import DATA, ROOT, declared, format_entries, observed, python_api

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
    page = (ROOT / "docs/ssh.md").read_text(encoding="utf-8")
    surface["sudoers"] = [line for line in page.splitlines() if line.startswith("pvebot ALL=")]
    surface["python"] = list(python_api.describe())
    for kind, lines in surface.items():
        (DATA / f"{kind}.txt").write_text("\n".join([HEADER, *lines, ""]), encoding="utf-8")


if __name__ == "__main__":
    main()
