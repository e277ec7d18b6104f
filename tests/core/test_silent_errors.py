"""Silence follows from what an error declares, not from how its code is spelled."""

import pytest

from bot.connectors.ssh import messages
from bot.core.i18n import verbatim
from bot.core.silence import is_reader_error, is_silence


def test_declared_errors_are_told_apart():
    assert is_silence(messages.HANDSHAKE_TIMEOUT)
    assert not is_silence(messages.LOGIN_TIMEOUT)
    assert is_reader_error(messages.READER_OUTDATED)
    assert not is_reader_error(messages.LOGIN_REFUSED)


@pytest.mark.parametrize("code", ["ssh.connect-undeclared", "ssh.sudo-reader-undeclared", "other.undeclared"])
def test_undeclared_code_is_neither_silence_nor_a_reader_error(code):
    error = verbatim("failed").with_code(code)
    assert not is_silence(error)
    assert not is_reader_error(error)
