"""Files that people edit are read the same however an editor saved them."""

from pathlib import Path

import paramiko
import pytest

from bot.cli import conf
from bot.config import loader
from bot.connectors.ssh import host_keys, identities
from bot.connectors.ssh.login import Login
from bot.core.action import NodeUnreachableError
from bot.core.i18n import UserError

EXAMPLE = (Path(__file__).parents[2] / "config.example.toml").read_text(encoding="utf-8")
ENCODINGS = pytest.mark.parametrize("encoding", ["utf-8", "utf-16-le", "utf-16-be"])


def save_with_bom(path: Path, text: str, encoding: str) -> Path:
    path.write_text(f"\ufeff{text}", encoding=encoding, newline="\r\n")
    return path


@ENCODINGS
def test_config(tmp_path: Path, encoding: str) -> None:
    plain = tmp_path / "plain.toml"
    plain.write_text(EXAMPLE, encoding="utf-8")
    assert loader.load(save_with_bom(tmp_path / "config.toml", EXAMPLE, encoding)) == loader.load(plain)


@ENCODINGS
def test_secret(tmp_path: Path, encoding: str) -> None:
    save_with_bom(tmp_path / "password", " clé secrète\n", encoding)
    assert loader.resolve_secret("file:password", tmp_path).reveal() == " clé secrète"


def test_a_legacy_encoding_is_refused_with_its_line(tmp_path: Path) -> None:
    path = tmp_path / "config.toml"
    path.write_text("[ssh]\n# clé\n", encoding="cp1252")
    with pytest.raises(loader.ConfigError) as error:
        loader.load(path)
    assert error.value.text == loader.NOT_UTF8.format(path=path, line=2)


@pytest.mark.parametrize("secret", ["x", "+/v8-token", "é", "密码", "ÿþ"])
@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_a_short_secret_is_not_mistaken_for_another_encoding(tmp_path: Path, secret: str, encoding: str) -> None:
    (tmp_path / "password").write_text(secret, encoding=encoding)
    assert loader.resolve_secret("file:password", tmp_path).reveal() == secret


def test_a_secret_in_a_legacy_encoding_is_refused_for_that(tmp_path: Path) -> None:
    (tmp_path / "password").write_text("clé secrète\n", encoding="cp1252")
    with pytest.raises(loader.ConfigError) as error:
        loader.resolve_secret("file:password", tmp_path)
    assert error.value.text == loader.SECRET_NOT_UTF8.format(reference="file:password")


def test_a_utf16_corosync_conf_is_refused_for_its_encoding(tmp_path: Path) -> None:
    path = save_with_bom(tmp_path / "corosync.conf", "totem {\n}\n", "utf-16-le")
    with pytest.raises(UserError) as error:
        conf.lint(path)
    assert error.value.text == conf.UTF16.format(file=path)


@pytest.mark.parametrize(("value", "character"), [('\u00a0"root"', "U+00A0"), ("“root”", "U+201C")])
def test_a_pasted_character_is_named(tmp_path: Path, value: str, character: str) -> None:
    with pytest.raises(loader.ConfigError) as error:
        loader.load(save_with_bom(tmp_path / "config.toml", f"[ssh]\nuser ={value}\n", "utf-8"))
    assert character in str(error.value)


@ENCODINGS
@pytest.mark.parametrize(("marker", "counts"), [("", (1, 0)), ("@revoked ", (0, 1))])
def test_known_hosts(tmp_path: Path, encoding: str, marker: str, counts: tuple[int, int]) -> None:
    key = paramiko.ECDSAKey.generate()
    path = save_with_bom(tmp_path / "known_hosts", f"{marker}pve01 {key.get_name()} {key.get_base64()}\n", encoding)
    known = host_keys.load_trusted_keys(Login("pve01", 22, "root", tmp_path / "key", path))
    assert (len(known.keys), len(known.revoked)) == counts


@ENCODINGS
def test_a_private_key_is_refused_for_its_byte_order_mark(tmp_path: Path, encoding: str) -> None:
    path = tmp_path / "key"
    paramiko.ECDSAKey.generate().write_private_key_file(str(path))
    with pytest.raises(NodeUnreachableError) as error:
        identities.load_identities(Login("pve01", 22, "root", save_with_bom(path, path.read_text(), encoding)))
    assert error.value.text.values["error"] == identities.BOM_NOT_ALLOWED
