"""Framing of batched SSH reads."""

import pytest

from bot.connectors.ssh.batch_protocol import (
    GREETING,
    TIMED_OUT,
    Frame,
    FrameParser,
    FramingError,
    batch_line,
    parse_batch_line,
)
from bot.core.action import RemoteCommand
from bot.core.names import NodeName


@pytest.mark.parametrize("size", [1, 2, 7, 30, 1000])
def test_frames_are_parsed_however_the_stream_is_cut(size):
    frames = [Frame(1, 3, 20, GREETING + b"0 0 0 0 0\n", b"\xff"), Frame(0, TIMED_OUT, 0, b"", b"")]
    data, parser = b"motd" * 20 + GREETING + b"".join(frame.encode() for frame in frames), FrameParser()
    assert [frame for at in range(0, len(data), size) for frame in parser.feed(data[at : at + size])] == frames


@pytest.mark.parametrize("header", [b"\n", b"0 0 0 -1 0\n", b"0 -3 0 0 0\n", b"0 0 0 0 99999999\n", b"0" * 100])
def test_a_malformed_header_is_rejected(header):
    with pytest.raises(FramingError):
        list(FrameParser().feed(GREETING + header))


def test_simulated_nodes_recover_the_commands():
    commands = [("true",), ("printf", "", "2", "'\n")]
    assert (
        parse_batch_line(
            batch_line([RemoteCommand(NodeName("pve01"), argv) for argv in commands], sudo=False, reader=None)
        )
        == commands
    )
    assert parse_batch_line("exec true") is None
