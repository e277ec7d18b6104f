"""The read of snippets, run on real files."""

import subprocess

from bot.cluster.pve.storage.snippets import Snippets
from bot.core.action import CommandResult

CONFIG = """\
dir: local
\tpath {root}/vz
\tcontent iso

dir: custom
\tcontent snippets
\tcontent-dirs iso=cds,snippets=own/scripts
\tpath {root}/custom

dir: isos
\tpath {root}/vz
\tcontent iso

dir: everywhere
\tpath {root}/vz
\tcontent snippets
\tshared 1

dir: off
\tdisable
\tpath {root}/vz
\tcontent snippets

nfs: nas
\tpath {root}/vz
\tcontent snippets
"""


def test_only_unshared_snippet_directories_are_listed(tmp_path):
    for name in ("vz/snippets/web.yaml", "custom/own/scripts/pin.sh", "custom/snippets/unused.sh"):
        (tmp_path / name).parent.mkdir(parents=True)
        (tmp_path / name).touch()
    (tmp_path / "storage.cfg").write_text(CONFIG.format(root=tmp_path))
    argv = [word.replace("/etc/pve", str(tmp_path)) for word in Snippets.ARGV]
    done = subprocess.run(argv, capture_output=True, text=True, check=False)
    found = Snippets.parse(CommandResult("pve01", done.returncode, done.stdout, done.stderr))
    assert found.volumes == {"local:snippets/web.yaml", "custom:snippets/pin.sh"}
