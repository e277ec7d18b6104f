import shlex
import subprocess
from unittest.mock import Mock

from bot.cli.init.node_login import NodeLogin


def test_reader_can_exceed_the_limit_of_one_argument():
    program = "print 'é%s';\n" * 30_000
    shell = Mock(**{"run.return_value.exit": 0})
    state = Mock(lines=[], **{"has_reader.return_value": False})
    assert [*NodeLogin(shell, "bot", "ssh-ed25519 AAAA").install(state, program, [])] == ["reader installed"]
    words = shlex.split(shell.run.call_args.args[0])
    write = next(line for line in words[2].splitlines() if line.startswith("printf %s ")).removesuffix('>"$staged"')
    assert subprocess.check_output(["sh", "-c", write, "sh", *words[7:-1]]).decode() == program
