"""`init` with empty lab hosts."""

import pytest

from tests.lab.test_init import init

pytestmark = pytest.mark.parametrize("booted", [{"count": 2, "standalone": True}], indirect=True)


def test_a_non_root_login_gets_the_key_in_its_own_file(booted, tmp_path):
    first = init(booted, tmp_path, "pve01", "--name", "pve-new", "--no-slack")
    assert first.code == 0, first
    config = tmp_path / "config.toml"
    config.write_text(config.read_text().replace("[ssh]\n", '[ssh]\nuser = "enrolled"\nsudo = true\n'))
    booted.exec("pve02", "useradd", "-m", "-p", "*", "enrolled", check=True)
    result = init(booted, tmp_path, "pve02", "--no-slack")
    assert result.code == 0, result
    assert "Added pve02 to the cluster pve-new" in result.stderr
    assert booted.exec("pve02", "stat", "-c", "%U %a", "/home/enrolled/.ssh/authorized_keys").stdout == "enrolled 600\n"
    assert "pve-cluster-bot" not in booted.exec("pve02", "cat", "/root/.ssh/authorized_keys").stdout
