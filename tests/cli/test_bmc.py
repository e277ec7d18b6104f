"""`bmc add` and its part of `check`, with two scripted BMCs and the nodes' identities given."""

import io
import shutil
from contextlib import ExitStack

import pytest

from bot.app.factories import base, database
from bot.cli.check.bmcs import check_bmcs
from bot.cli.init import config_file, files
from bot.cluster.host.dmi import Dmi
from bot.cluster.parsing.filters import numbered_placeholders, reduce_output
from bot.config.loader import ConfigError, load, resolve_secret, secret_references
from bot.core.action import ParseError
from bot.core.events import EventType
from bot.core.hardware_id import HardwareId
from bot.core.i18n import verbatim
from tests.cli.shell import SLACK, Shell
from tests.connectors.bmc.servers import PASSWORD, SYSTEM, USER, UUIDS, ScriptedBmc
from tests.support.recorded_host import recorded

pytestmark = pytest.mark.integration

NODES = 'nodes = [{ name = "pve01", host = "127.0.0.1", port = 9 }, { name = "pve02", host = "127.0.0.2", port = 9 }]'
CLUSTER = f"[clusters.prod]  # the rack\n{NODES}\n"
OFF = verbatim("no response")


@pytest.fixture
def bmcs(tmp_path_factory):
    with ExitStack() as stack:
        servers = {node: stack.enter_context(ScriptedBmc(tmp_path_factory.mktemp(node))) for node in ("pve01", "pve02")}
        servers["pve02"].system["UUID"] = UUIDS[1]
        yield servers


@pytest.fixture
def ids(monkeypatch):
    found = {"pve01": HardwareId(UUIDS[0], "SLED1"), "pve02": HardwareId(UUIDS[1], "SLED2")}
    monkeypatch.setattr(base, "read_hardware_ids", lambda _config, _table, names: {name: found[name] for name in names})
    return found


@pytest.fixture
def shell(tmp_path, four_rows, monkeypatch):
    monkeypatch.setenv("LC_ALL", "C.UTF-8")
    monkeypatch.setenv("BMC_PASSWORD", PASSWORD)
    shutil.copy(four_rows, tmp_path)
    return Shell(tmp_path).configure(SLACK, CLUSTER)


@pytest.fixture
def add(shell, bmcs, ids, capsys):
    def run(node, *words, at=None):
        bmc = bmcs[at or node]
        given = ("--address", f"127.0.0.1:{bmc.server_port}", "--user", USER, "--fingerprint", bmc.fingerprint.lower())
        return shell.here(capsys, "bmc add", node, "--yes", *given, *words)

    return run


def contents(shell):
    return {path.name: path.read_bytes() for path in shell.folder.iterdir() if ".db" not in path.name}


def checked(shell, reached=("pve01", "pve02")):
    return [(one.level.value, one.code) for one in check_bmcs(load(shell.config), "prod", reached)]


def swap(shell, first, second):
    text = shell.config.read_text()
    shell.config.write_text(text.replace(first, "\0").replace(second, first).replace("\0", second))


def test_interactive_setup_and_a_new_certificate_while_the_node_is_down(shell, bmcs, ids, capsys, monkeypatch):
    monkeypatch.delenv("BMC_PASSWORD")
    bmc = bmcs["pve01"]

    def answer(*lines):
        monkeypatch.setattr("sys.stdin", io.StringIO("".join(f"{line}\n" for line in lines)))
        return shell.here(capsys, "bmc add", "pve01")

    assert (answer(f"127.0.0.1:{bmc.server_port}", "n").code, bmc.requests) == (1, [])
    result = answer(f"https://127.0.0.1:{bmc.server_port}/login.html", "y", USER, PASSWORD)
    assert result.code == 0, result
    assert bmc.fingerprint in result.stderr
    config = load(shell.config)
    reference = dict(secret_references(config))["clusters.prod.bmc.pve01.password"]
    assert resolve_secret(reference, shell.folder) == PASSWORD
    assert (shell.folder / reference.removeprefix("file:")).stat().st_mode & 0o077 == 0
    with database.LedgerSession.open(config) as session:
        assert len(session.ledger.page(kind=EventType.CONFIG_EDITED, limit=9)) == 1
    assert PASSWORD.encode() not in result.stderr.encode() + (shell.folder / "pve-cluster-bot.db").read_bytes()
    assert checked(shell) == [("good", "check.bmc-ready")]

    good = shell.config.read_text().replace("\nuser = ", "\n# ask Bob\nuser = ")
    shell.config.write_text(good.replace(bmc.fingerprint, bmcs["pve02"].fingerprint))
    ids["pve01"] = OFF
    assert checked(shell) == [("bad", "bmc.certificate-changed")]
    assert answer("", "y", "", "").code == 0
    assert shell.config.read_text() == good
    assert checked(shell) == checked(shell, ["pve02"]) == [("unknown", "check.bmc-not-checked")]
    assert bmc.resets == []


@pytest.mark.parametrize(
    ("changed_ids", "words", "at", "message"),
    [
        ({}, (), "pve02", "belongs to pve02, not to pve01"),
        ({"pve01": HardwareId(UUIDS[2], "SLED1")}, (), None, f"but pve01 is uuid:{UUIDS[2]}"),
        ({"pve01": HardwareId("", "Default string")}, (), None, "placeholder"),
        ({"pve02": HardwareId(UUIDS[0])}, (), None, "pve01 and pve02 both have"),
        ({"pve01": HardwareId("", "SLED1"), "pve02": OFF}, (), None, "pve02 could share it"),
        ({"pve01": OFF}, (), None, "must be running"),
        ({}, ("--fingerprint", "AB:CD"), None, "does not match --fingerprint"),
        ({}, ("--fingerprint", ""), None, "pass --fingerprint"),
        ({}, ("--user", "nobody"), None, "refused the login"),
        ({}, ("--address", "http://127.0.0.1"), None, "must be HOST[:PORT]"),
        ({}, ("--cluster", "lab"), None, "no cluster “lab”"),
    ],
)
def test_refusal_writes_nothing(shell, add, bmcs, ids, changed_ids, words, at, message):
    ids.update(changed_ids)
    bmcs["pve01"].system["SerialNumber"], before = "SLED1", contents(shell)
    result = add("pve01", *words, at=at)
    assert (result.code, contents(shell)) == (1, before)
    assert message in result.stderr


def test_failed_write_restores_the_password_file(shell, add, monkeypatch):
    assert add("pve01").code == 0
    (shell.folder / "prod.pve01.bmc-password").write_text("old\n")
    swap(shell, f'"{USER}"', '"former"')
    before, update = contents(shell), files.update_bytes

    def fail_for_the_config(path, content):
        if path == shell.config:
            raise OSError("disk full")
        update(path, content)

    monkeypatch.setattr(files, "update_bytes", fail_for_the_config)
    assert (add("pve01").code, add("pve02").code) == (1, 1)
    assert contents(shell) == before


@pytest.mark.parametrize("what", ["addresses", "tables"])
def test_check_fails_after_a_swap_and_its_fix_works(shell, add, bmcs, what):
    assert (add("pve01").code, add("pve02").code) == (0, 0)
    if what == "tables":
        swap(shell, "bmc.pve01]", "bmc.pve02]")
    else:
        swap(shell, *(f"port = {bmc.server_port}\n" for bmc in bmcs.values()))
        swap(shell, *(bmc.fingerprint for bmc in bmcs.values()))
    assert checked(shell) == [("bad", "check.bmc-swapped" if what == "tables" else "bmc.identity-changed")] * 2

    assert "Removed the BMC table of pve02" in add("pve01").stderr
    assert add("pve02").code == 0
    assert checked(shell) == [("good", "check.bmc-ready")] * 2


def test_check_reports_a_twin_a_new_mainboard_and_a_removed_node(shell, add, ids, capsys):
    assert add("pve01").code == 0
    findings = shell.here(capsys, "check", "--ssh", "--json").json["findings"]
    assert "check.bmc-not-checked" in {one["code"] for one in findings}
    ids["pve02"] = ids["pve01"]
    assert checked(shell) == [("bad", "check.bmc-shared")]
    ids["pve01"] = ids["pve02"] = HardwareId(UUIDS[2])
    assert checked(shell) == [("bad", "check.bmc-mismatch")]
    swap(shell, 'name = "pve01"', 'name = "pve09"')
    assert checked(shell) == [("warning", "check.bmc-node-unlisted")]
    with base.open_clusters(load(shell.config)) as clusters:
        assert clusters["prod"].bmcs is None


def ipmi(number, **changes):
    values = {"host": f"bmc{number}", "protocol": "ipmi", "user": "u", "password": "env:P"}
    return values | {"identity": f"uuid:{UUIDS[number]}"} | changes


@pytest.mark.parametrize(
    "layout",
    [
        f"{CLUSTER}[clusters.prod.ssh]\nuser = 'bot'\n[http]\nport = 1\n[clusters.prod.watch]\nchannel = 'C1'\n",
        f"[clusters]\nprod = {{ {NODES} }}\n",
        f"{CLUSTER}bmc = {{}}\n",
        f"{CLUSTER}[clusters.prod.bmc]\n[http]\nport = 1\n",
    ],
)
def test_tables_are_edited_in_any_layout(shell, layout):
    shell.configure(SLACK, layout)
    for node, values in (("pve01", ipmi(0, port=1)), ("pve02", ipmi(1)), ("pve01", ipmi(2))):
        with config_file.edit(shell.config) as document:
            config_file.set_bmc(document, "prod", node, values)
    with config_file.edit(shell.config) as document:
        config_file.remove_bmc(document, "prod", "pve02")
    tables = load(shell.config).clusters["prod"].bmc
    assert {node: table.model_dump(exclude_unset=True) for node, table in tables.items()} == {"pve01": ipmi(2)}


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({"protocol": "redfish"}, "requires the fingerprint"),
        ({"system": "/redfish/v1/Systems/1"}, "only Redfish"),
        ({"host": "BMC0", "port": 623}, "has the same host"),
        ({"identity": f"uuid:{UUIDS[0].upper()}"}, "has the same identity"),
    ],
)
def test_cross_checks(shell, changes, message):
    def write():
        with config_file.edit(shell.config) as document:
            document["clusters"]["prod"]["bmc"] = {"pve01": ipmi(0), "pve02": ipmi(1, **changes)}

    with pytest.raises(ConfigError, match=message):
        write()


def test_recorded_identity_is_parsed_and_hidden_in_bug_reports():
    output = recorded(Dmi)
    assert Dmi.parse(output).id.identities == ("uuid:8c1f6d52-3b7a-4e09-a5d4-61f0b2c97e33", "serial:CZ2D1T0A7K")
    assert Dmi.parse(recorded(Dmi, "unset")).id.identities == ()
    with pytest.raises(ParseError, match="Permission denied"):
        Dmi.parse(recorded(Dmi, "unprivileged"))
    assert reduce_output(Dmi, output.stdout, numbered_placeholders()) == "uuid=hidden1\nserial=hidden2\n"


def test_commands_share_the_pause_after_refused_logins_until_bmc_add(add, bmcs, tmp_path):
    def check():
        return [finding.code for finding in check_bmcs(load(tmp_path / "config.toml"), "prod", ["pve01"])]

    bmc = bmcs["pve01"]
    add("pve01")
    bmc.answers[SYSTEM] = (401, b"")
    bmc.requests.clear()
    assert check() == check() == check() == ["bmc.login-refused"]
    assert len(bmc.requests) == 2
    bmc.answers[SYSTEM] = bmc.system
    add("pve01")
    assert check() == ["check.bmc-ready"]
