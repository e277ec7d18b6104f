"""The sudo rules for single reads that releases up to 0.4.0 printed. `check` reports them, and `init` removes them."""

import re

from bot.connectors.ssh.command_line import wrap_with_timeout

_SPECIAL = re.compile(r"([\\,:=*?\[\]!\s#])")  # must be escaped in sudoers(5) arguments


def per_command_rule(user, argv):
    program, *rest = wrap_with_timeout(argv, 20)
    words = " ".join(_SPECIAL.sub(r"\\\1", word) for word in rest)
    return f"{user} ALL=(root) NOPASSWD: /usr/bin/{program} {words}"
