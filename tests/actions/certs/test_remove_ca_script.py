"""remove_ca.sh removes the CA only once it has a verified archive."""

import shutil
import tarfile

import pytest

from bot.actions.certs import archive as certs_archive
from bot.actions.certs.renew_ca import CA_FILES, archive_and_remove
from bot.core.step_ticket import NODE_STATE_DIR
from tests.support.script_sandbox import Sandbox

FILES = {*CA_FILES, "priv/authkey.key"}


@pytest.fixture
def node(tmp_path):
    return Sandbox(tmp_path, {f"/etc/pve/{name}": name for name in FILES}, {})


@pytest.mark.parametrize("missing", [set(), {"priv/pve-root-ca.key"}])
def test_the_ca_moves_into_a_private_archive(node, missing):
    for name in missing:
        node.path(f"/etc/pve/{name}").unlink()
    assert node.run(archive_and_remove()).exit == 0
    assert node.files("/etc/pve") == {"priv/authkey.key"}
    (archive,) = node.path(NODE_STATE_DIR).iterdir()
    assert (archive.suffix, archive.stat().st_mode & 0o777) == (".tar", 0o600)
    with tarfile.open(archive) as tar:
        assert {tar.extractfile(member).read().decode() for member in tar} == set(CA_FILES) - missing


@pytest.mark.parametrize("option", ["-cf", "-df"])
def test_nothing_is_removed_if_writing_or_verifying_fails(node, option):
    node.stand_in("tar", f'cd "$OLDPWD"; {shutil.which("tar")} "$@" && [ "$1" != {option} ]')
    assert node.run(archive_and_remove()).exit == 1
    assert node.files("/etc/pve") == FILES
    assert node.files(NODE_STATE_DIR) == set()


def test_archiving_a_nodes_files_leaves_the_ca(node):
    key = "nodes/pve01/pve-ssl.key"
    node.write(f"/etc/pve/{key}", "damaged")
    assert node.run(("sh", "-c", certs_archive._SCRIPT, "archive-certificates", key)).exit == 0
    assert node.files("/etc/pve") == FILES
    (archive,) = node.path(NODE_STATE_DIR).iterdir()
    with tarfile.open(archive) as tar:
        assert tar.getnames() == [key]
