"""Long node scripts live in documented files, load at startup, and change only on purpose."""

import ast
import os
import re
import shutil
import subprocess
import sys
from hashlib import sha256

import pytest

from bot.actions import load_actions
from bot.commands.reads.allowed_reads import list_allowed_reads
from bot.connectors.ssh.reader import Reader
from tests.project.script_files import PINS, ROOT, SCRIPT_FILES

# It is installed with its comments, and its text changes with every new read.
READER = ROOT / "bot/connectors/ssh/reader.pl"
LONG_SCRIPT_LINES = 20
NODE_PACKAGES = ("actions", "cli", "cluster", "commands", "connectors", "core", "services")
SCRIPT_SYNTAX = re.compile(r"\$[\w({@]|^set -", re.MULTILINE)
COST_OF_AN_EDIT = """What {file} sends to nodes has changed.
A step or guard: open requests that contain it are superseded after the upgrade, and need new approvals.
A read: installed readers refuse it until they are updated. Say so in the changelog.
See docs/development/node-scripts.md. If the change is intended, pin {digest} in tests/project/script_files.py."""
needs_perl = pytest.mark.skipif(shutil.which("perl") is None, reason="Perl is not installed")


@pytest.mark.parametrize("pin", PINS, ids=lambda pin: pin.file)
def test_the_sent_text_is_complete_and_unchanged(pin):
    assert re.findall(r"@[A-Z_]+@", pin.text) == []
    digest = sha256(pin.text.encode()).hexdigest()[:12]
    assert digest == pin.digest, COST_OF_AN_EDIT.format(file=pin.file, digest=digest)


def test_every_file_is_pinned_and_documented():
    pinned = {ROOT / "bot" / pin.file for pin in PINS}
    assert pinned == set(SCRIPT_FILES) - {READER}, "list each script in tests/project/script_files.py"
    for path in pinned:
        assert re.match(r"(##.*\n)+## Arguments: .+\n(##.*\n)*## Exit codes: ", path.read_text()), path


def check_perl(script, *options):
    command = ["perl", *options, "-Mstrict", "-wc"]
    return subprocess.run(
        command, input=script, env={"PATH": os.environ["PATH"]}, capture_output=True, text=True, check=False
    ).stderr


@needs_perl
@pytest.mark.parametrize("pin", [pin for pin in PINS if pin.file.endswith(".pl")], ids=lambda pin: pin.file)
def test_perl_compiles_without_warnings(pin):
    assert check_perl(pin.text) == "- syntax OK\n"


@needs_perl
def test_the_reader_compiles_without_warnings():
    assert check_perl(Reader(list_allowed_reads(load_actions())).program, "-T") == "- syntax OK\n"


def literal_text(node):
    """Return the fixed text of a string, an f-string or a sum of them."""
    match node:
        case ast.Constant(value=str(text)):
            return text
        case ast.JoinedStr(values=parts):
            return "".join(map(literal_text, parts))
        case ast.BinOp(left=left, right=right):
            return literal_text(left) + literal_text(right)
    return ""


def long_scripts(source):
    """Yield the line number of each long script in a string."""
    nodes = list(ast.walk(ast.parse(source)))
    docstrings = {node.value for node in nodes if isinstance(node, ast.Expr)}
    for node in set(nodes) - docstrings:
        text = literal_text(node).strip()
        if len(text.splitlines()) >= LONG_SCRIPT_LINES and SCRIPT_SYNTAX.search(text):
            yield node.lineno


@pytest.mark.parametrize("template", ['"""LINESLINES"""', 'f"""LINES{name}LINES"""', '"""LINES""" + """LINES"""'])
def test_a_long_script_is_recognized(template):
    assert list(long_scripts("SCRIPT = " + template.replace("LINES", "echo $1\n" * 10))) == [1]
    assert list(long_scripts("SCRIPT = " + template.replace("LINES", "echo $1\n" * 9))) == []


@pytest.mark.integration
@pytest.mark.parametrize("package", NODE_PACKAGES)
def test_no_long_script_is_a_python_string(package):
    for path in ROOT.glob(f"bot/{package}/**/*.py"):
        lines = list(long_scripts(path.read_text()))
        assert not lines, f"move the script at {path}:{lines[0]} into a file: docs/development/node-scripts.md"


@pytest.mark.integration
def test_the_server_reads_every_script_at_startup():
    """A file that is first read after a package upgrade would not match the running code."""
    startup = """import sys
sys.addaudithook(lambda event, arguments: event == "open" and print(arguments[0]))
import bot.app.server
bot.actions.load_actions()"""
    opened = subprocess.check_output([sys.executable, "-c", startup], cwd=ROOT, text=True).splitlines()
    used_by_server = {str(path) for path in SCRIPT_FILES if not path.is_relative_to(ROOT / "bot/cli")}
    assert used_by_server - set(opened) == set()
