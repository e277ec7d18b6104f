"""`audit export` takes the format from the file's extension."""

import pytest

from bot.cli.init import files
from tests.cli.shell import NODES, SLACK, Shell

pytestmark = pytest.mark.integration


def test_the_extension_decides_unless_a_format_is_given(tmp_path, capsys):
    shell = Shell(tmp_path).configure(SLACK, NODES, '[audit]\nkey = "file:audit.key"\n')
    files.ensure_audit_key(tmp_path / "audit.key")
    assert shell.here(capsys, "db upgrade").code == 0
    for name, words, start in [
        ("a.csv", (), "seq,"),
        ("b.CEF", (), "CEF:"),
        ("c.txt", (), "{"),
        ("d.csv", ("--format", "jsonl"), "{"),
    ]:
        assert shell.here(capsys, "audit export", "--to", str(tmp_path / name), *words).code == 0
        assert (tmp_path / name).read_text("utf-8-sig").replace('"', "").startswith(start)
