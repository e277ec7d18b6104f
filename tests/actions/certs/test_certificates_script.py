"""certificates.pl and its parser, on files that OpenSSL made."""

import shutil
import subprocess

import pytest

from bot.cluster.certs.facts import CA, CUSTOM, NODE, Certificates
from bot.core.action import CommandResult, ParseError

KINDS = {
    "rsa": ("rsa:2048", "-subj", "/O=PVE Cluster Manager CA/OU=earlier"),
    "ec": ("ec", "-pkeyopt", "ec_paramgen_curve:P-384", "-subj", "/O=PVE Cluster Manager CA/OU=current"),
    "ed": ("ed25519", "-subj", "/CN=Public CA"),
}


@pytest.fixture(scope="module")
def pem(tmp_path_factory):
    directory = tmp_path_factory.mktemp("pem")
    for name, options in KINDS.items():
        command = ["openssl", "req", "-x509", "-nodes", "-keyout", f"{name}_key", "-out", name, "-newkey", *options]
        subprocess.run(command, cwd=directory, check=True, capture_output=True)
    return {path.name: path.read_text() for path in directory.iterdir()}


@pytest.fixture
def read(tmp_path, pem):
    def run(files, path="/usr/bin"):
        """Read a node whose /etc/pve/local has these files. Their contents are templates over `pem`."""
        for name, template in {f"../{CA}": "{ec}", "../priv/pve-root-ca.key": "{ec_key}", **files}.items():
            file = (tmp_path / "pve/local" / name).resolve()
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_text(template.format(**pem))
        script = Certificates.ARGV[2].replace("/etc/", f"{tmp_path}/")
        command = [shutil.which("perl"), "-le", script]
        process = subprocess.run(command, env={"PATH": path}, capture_output=True, text=True, check=False)
        for name in KINDS:
            assert pem[f"{name}_key"].splitlines()[1] not in process.stdout + process.stderr
        return Certificates.parse(CommandResult("pve01", process.returncode, process.stdout, process.stderr))

    return run


@pytest.mark.parametrize(
    ("certificate", "key", "fault", "state"),
    [
        ("{rsa}{ec}", "{rsa_key}", None, "matching"),
        ("subject=x\n{ed}", "{ed_key}", None, "matching"),
        ("{rsa_key}{rsa}", "{rsa}{rsa_key}", None, "matching"),
        ("{rsa}", "{ec_key}", None, "mismatched"),
        ("{rsa}", "", None, "empty"),
        ("{rsa}", "{rsa_key:.1000}", None, "invalid"),
        ("{rsa}", "{rsa_key:.1003}-----END PRIVATE KEY-----\n", None, "invalid"),
        ("{rsa}", "{rsa}", None, "invalid"),
        ("", "{rsa_key}", "empty", "valid"),
        ("{rsa_key}", "{rsa_key}", "invalid", "valid"),
        ("{rsa:.300}", "{rsa_key}", "truncated", "valid"),
        ("{rsa}{ec:.300}", "{rsa_key}", "truncated", "matching"),
    ],
)
def test_files_are_judged_and_no_key_is_printed(read, certificate, key, fault, state):
    result = read({CUSTOM: certificate, "pveproxy-ssl.key": key})
    assert result.unusable.get(CUSTOM) == fault
    assert result.key_states == {CA: "matching", NODE: "missing", CUSTOM: state}


def test_usual_keys_need_no_openssl_and_others_are_not_checked_without_it(read):
    files = {NODE: "{rsa}", "pve-ssl.key": "{rsa_key}", CUSTOM: "{ed}", "pveproxy-ssl.key": "{ed_key}"}
    assert read(files, path="/nonexistent").key_states == {CA: "matching", NODE: "matching"}


@pytest.mark.parametrize(("name", "state"), [("other.key", "matching"), ("$NAME.key", None)])
def test_custom_key_is_where_pveproxy_looks(read, tmp_path, name, state):
    setting = f'TLS_KEY_FILE="{tmp_path}/pve/local/{name}"\n# TLS_KEY_FILE=/old.key\n'
    result = read({CUSTOM: "{rsa}", "other.key": "{rsa_key}", "../../default/pveproxy": setting})
    assert result.key_states.get(CUSTOM) == state


@pytest.mark.parametrize(("certificate", "is_external"), [("{rsa}", False), ("{ed}", True)])
def test_earlier_cluster_ca_is_not_another_issuer(read, certificate, is_external):
    result = read({NODE: certificate})
    assert (result.signed, result.is_external) == (False, is_external)


def test_read_error_is_not_an_empty_file(read):
    with pytest.raises(ParseError):
        read({f"{NODE}/file": ""})
    errors = (
        "head: error reading '/etc/pve/local/pve-ssl.pem': Input/output error\n"
        "head: cannot open '/etc/pve/local/pveproxy-ssl.pem' for reading: No such file or directory\n"
    )
    with pytest.raises(ParseError):
        Certificates.parse(CommandResult("pve01", 1, "==> /etc/pve/local/pve-ssl.pem <==\n", errors))
