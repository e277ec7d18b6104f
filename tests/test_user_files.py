"""Files that people edit are read the same however an editor saved them."""

from pathlib import Path

import pytest

from bot import config
from bot.cli import conf
from bot.text import Refused

EXAMPLE = (Path(__file__).parents[1] / "config.example.toml").read_text(encoding="utf-8")
ENCODINGS = pytest.mark.parametrize("encoding", ["utf-8", "utf-16-le", "utf-16-be"])


def save_with_bom(path: Path, text: str, encoding: str) -> Path:
    path.write_text(f"\ufeff{text}", encoding=encoding, newline="\r\n")
    return path


@ENCODINGS
def test_config(tmp_path: Path, encoding: str) -> None:
    plain = tmp_path / "plain.toml"
    plain.write_text(EXAMPLE, encoding="utf-8")
    assert config.load(save_with_bom(tmp_path / "config.toml", EXAMPLE, encoding)) == config.load(plain)


@ENCODINGS
def test_secret(tmp_path: Path, encoding: str) -> None:
    save_with_bom(tmp_path / "password", " clé secrète\n", encoding)
    assert config.secret("file:password", tmp_path).reveal() == " clé secrète"


def test_a_legacy_encoding_is_refused_with_its_line(tmp_path: Path) -> None:
    path = tmp_path / "config.toml"
    path.write_text("[ssh]\n# clé\n", encoding="cp1252")
    with pytest.raises(config.BadConfig) as error:
        config.load(path)
    assert error.value.text == config.NOT_UTF8.fill(path=path, line=2)


def test_a_utf16_corosync_conf_is_refused_for_its_encoding(tmp_path: Path) -> None:
    path = save_with_bom(tmp_path / "corosync.conf", "totem {\n}\n", "utf-16-le")
    with pytest.raises(Refused) as error:
        conf.lint(path)
    assert error.value.text == conf.UTF16.fill(file=path)
