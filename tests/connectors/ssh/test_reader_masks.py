"""The reader returns no password or private key, and what it masks does not change what the bot concludes."""

import json
import shutil
from dataclasses import replace

import pytest

from bot.cluster.parsing.filters import declared_filter
from bot.cluster.parsing.journal import parse_journal
from bot.core.action import CommandResult
from bot.core.masks import NO_SECRETS, Masks, declared_masks
from bot.core.output.failure_cause import shorten
from bot.core.output.redact import redact_log
from bot.demo.cluster.simulated import SimulatedCluster, pve_new
from bot.demo.cluster.workloads import sample_cluster
from tests.connectors.ssh.helpers import FACTS, recorded, through_reader
from tests.core.redact_helpers import SECRETS
from tests.real_pve.evidence import EVIDENCE, all_facts
from tests.real_pve.planted_secrets import PLANTERS, PUBLIC_KEY, UPID
from tests.real_pve.recorded_secrets_helpers import USED_PART, plant

pytestmark = pytest.mark.skipif(not shutil.which("perl"), reason="needs Perl")
KEY = "-----BEGIN RSA PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\n\n§\n-----END RSA PRIVATE KEY-----\n"
JOURNAL = json.dumps({"MESSAGE": 'mount "//nas/x" -o password=§,vers=3 failed'}, ensure_ascii=False)
TASK = "UPID:pve01:0000A1B2:0001C3D4:65A1B2C0:vzdump::root@pam!backup: 65A1B2C9 failed: tool --password §\n"
BACKUP = f"{UPID}:INFO: starting new backup job: vzdump 100 --notes-template 'it'\\''s §' --storage nfs --mailto §\n"
OUTPUTS = {
    "Storages": "# §\ntruenas: san\n\tapi_key §\n\tvendor_pin § §\n\tpin=§\n\t#old §\n\tserver https://a:§@nas\npin §\n",
    "AcmePlugins": "dns: cloud\n\tapi cf\n\t#data §\n\tnew-key §\n",
    "BackupJobConfig": "vzdump: a\n\tcomment §\n\tnotes-template §\n\tscript /hook §\n",
    "VzdumpJobs": "==> /etc/pve/jobs.cfg <==\nvzdump: a\n\tcomment §\n\n==> /etc/pve/vzdump.cron <==\n# §\nPIN=§\n"
    "0 4 * * * root PBS_PASSWORD=§ vzdump --all --notes-template 'a §'\n@daily root curl https://example.com/§\n",
    "BackupJobs": '[{"id":"a","comment":"\\"§","notes-template":"§"}]',
    "HaResources": "vm: 100\n\tcomment §\n",
    "Mappings": "gpu\n\tdescription §\n\tmap node=a,description=§\n",
    "PendingSdn": '{"controllers":{"ids":{"c":{"password":"§"}}}}\nbgp: c\n\tbgp-password §\n',
    "NodeAcme": "#root password §\ndescription: §\n",
    "PoolMembers": "pool:web:§:100::\n",
    "CephConf": "[client] # §\n\tkey = §\n\trgw keystone admin password = a \\\n §\n; §\n",
    "ConfiguredPorts": "iface wlan0 inet dhcp # §\n\twpa-psk §\n\tpost-up tool §\n",
    "CorosyncConf": "totem {\n  # password: §\n  key: §\n}\n",
    "Identity": "totem {\n  key: §\n}\n",
    "LoadedTotem": "totem.key (str) = §\n",
    "LoginKeys": f'# §\ncommand="tool \\"§\\"",environment="PIN=§" {PUBLIC_KEY}\n',
    "Certificates": f"==> /etc/pve/local/pveproxy-ssl.pem <==\n{KEY}",
    "PeerCertificate": KEY.partition("-----END")[0],
    "Repositories": "E: Failed to fetch https://user:§@vendor.example/pve\n",
    "StorageLog": JOURNAL,
    "TaskHistory": TASK + TASK.replace(": 65A1", ": 1 65A1"),
    "GuestExits": f"start 100 {TASK}crash 1.000000 pve01 QEMU[1]: api_key=§\nend\n",
    "KernelLog": "fault 1 1.000000 pve01 kernel: I/O error password=§\n",
    "ErrorLog": "5 900 1 3 pvestatd.service pvestatd >mount -o password=§ failed\nend\n",
    "PreviousBoot": "pstore Kernel panic - secret=§\n",
    "GuestIndex": "/etc/pve/nodes/a/qemu-server/100.conf:smbios1: base64=1,serial=§\n",
    "GuestListings": "100 qemu 1 2 none . nfs:backup/a.vma web, password=§\n",
    "BondPorts": "@configured\nbond0 auto linux eno1 eno2 # switch login §\n",
    "Kernels": "@grub\nGRUB_DEFAULT=0 # §\n",
    "CephStatus": '{"summary":{"message":"Module influx has failed: password=§"}}',
    "SshTrust": "nas 255|proxy --password §\n",
    "FreezeLogs": f"{UPID}:ERROR: hook --password § failed\n{BACKUP}",
    "RunningBackups": BACKUP,
    "TaskLogs": f"{UPID}-INFO: PBS_PASSWORD=§\n{BACKUP}",
    "TaskLogTail": "==> log <==\nPBS_PASSWORD=§\nupdate VM 100: -description a\n\n§\nTASK ERROR: tool --password §\n",
    "Tasks": '[{"status":"tool --password §"}]',
    "ReplicationStates": '{"100":{"a":{"error":"tool --password §"}}}',
    "ReplicationLogs": "2026-01-01 10:00:00 100-0: tool --password §\n",
    "LastInstall": "dpkg: error: secret=§\n",
}
MASKED = [name for name, fact in FACTS.items() if declared_masks(fact) != NO_SECRETS]


@pytest.mark.parametrize("bases", [(), (FACTS["Quorum"],)], ids=["namesake", "subclass"])
def test_fact_does_not_get_the_masks_of_another(tmp_path, monkeypatch, bases):
    monkeypatch.setitem(FACTS, "Quorum", type("Quorum", bases, {}))
    assert through_reader(tmp_path, "Quorum", "password=hunter2\n") == "password=***\n"
    assert recorded("Quorum", "password=hunter2\n") == "hidden1\n"


@pytest.mark.parametrize("name", OUTPUTS)
def test_no_secret_is_returned(tmp_path, name):
    output = through_reader(tmp_path, name, OUTPUTS[name].replace("§", "hunter2"))
    assert "***" in output
    assert "hunter2" not in output


@pytest.mark.parametrize("name", [name for name in OUTPUTS if name in MASKED])
def test_no_secret_is_recorded(name):
    assert "hunter2" not in recorded(name, OUTPUTS[name].replace("§", "hunter2"))


@pytest.mark.parametrize("name", [name for name in MASKED if not declared_filter(FACTS[name])])
def test_masks_mean_the_same_in_perl_and_python(tmp_path, name):
    text = OUTPUTS.get(name, f"{TASK}{JOURNAL}").replace("§", "hunter2")
    assert declared_masks(FACTS[name]).apply(text) == through_reader(tmp_path, name, text)


def test_declaration_on_the_class_serves_reader_and_recording(tmp_path, monkeypatch):
    class Ups:
        MASKS = Masks(hidden=(r"^pin \K.+",))

    monkeypatch.setitem(FACTS, "Ups", Ups)
    text = "load 40\npin 1234\n"
    assert through_reader(tmp_path, "Ups", text) == recorded("Ups", text) == "load 40\npin ***\n"


@pytest.mark.parametrize("text", ["load 40\npassword=§\n", '[{"load":40,"password":"§","log":"a --token §"}]'])
def test_undeclared_read_is_served_as_log_text_and_not_recorded(tmp_path, monkeypatch, text):
    monkeypatch.setitem(FACTS, "Ups", type("Ups", (), {}))
    assert through_reader(tmp_path, "Ups", text.replace("§", "hunter2")) == text.replace("§", "***")
    assert recorded("Ups", text) == "hidden1\n"


def test_storage_keys_that_errors_and_advice_name_are_kept(tmp_path):
    text = "iscsi: san\n\ttarget iqn.2003-01.example:a\n\nnfs: nas\n\texport /srv\n\npbs: pbs\n\tusername a@pbs\n"
    text += "\tdatastore main\n\tnamespace site/a\n\tport 8008\n"
    assert through_reader(tmp_path, "Storages", text) == recorded("Storages", text) == text


def test_backup_keeps_its_storage(tmp_path):
    output = CommandResult("pve01", 0, through_reader(tmp_path, "RunningBackups", BACKUP))
    assert [backup.storage for backup in FACTS["RunningBackups"].parse(output).by_upid.values()] == ["nfs"]


@pytest.mark.parametrize(("message", "shown"), [("\x1b Password=a", "***"), ("\x1b timeout", "\x1b timeout")])
def test_message_in_bytes_is_hidden_if_it_may_hold_a_secret(tmp_path, message, shown):
    entry = json.dumps({"MESSAGE": list(message.encode()), "__REALTIME_TIMESTAMP": "1"})
    for output in (through_reader(tmp_path, "StorageLog", entry), recorded("StorageLog", entry)):
        assert parse_journal(output)[0].text == shown


def test_recorded_journal_with_hidden_bytes_and_a_password_is_parsable():
    messages = (list(b"\x1bpassword=hunter2"), "password: hunter2", "started")
    journal = "".join(json.dumps({"MESSAGE": message, "__REALTIME_TIMESTAMP": "1"}) + "\n" for message in messages)
    assert [line.text for line in parse_journal(recorded("StorageLog", journal))] == ["***", "***", "started"]


@pytest.mark.parametrize(
    "template",
    [
        "hook failed: password=§ api_key=§ token=§ PSK='a §'",
        "tool --password § --api-key §",
        "GET https://user:§@nas/api?access_token=§&page=2",
        'sent "Authorization: Basic §"',
        "rejected Bearer §§§",
        "ticket PVE:root@pam:65A1B2C9::§ PBS:root@pam:65A1B2C9::§ PVEVNC%3A65A1B2C9%3A%3A§",
        "PVEAPIToken=bot@pve!ci=§",
        "rbd map --id admin --key AQB§§§§§==",
        "rbd map --id admin --key AgB§§§§§§§§=",
        "Command ['iscsiadm', '--name', 'node.session.auth.password', '--value', '§'] failed",
        "iscsiadm --op update --name node.session.auth.password --value §",
        "iscsiadm -o update -n node.session.auth.password_in -v 'a §'",
        "node.session.auth.password_in = §",
        "cannot open iscsi://chap%§@san/iqn.2003-01.example:a/1",
        "sshpass -p § ssh nas curl -s -u admin:§ nas",
        "file /etc/pve/storage.cfg line 9 - ignore config line: pin §",
    ],
)
def test_log_text_is_masked_by_reader_recording_and_bot(tmp_path, template):
    message = template.replace("§", "hunterx")
    entry = json.dumps({"MESSAGE": message, "__REALTIME_TIMESTAMP": "1"})
    served = json.loads(through_reader(tmp_path, "StorageLog", entry))["MESSAGE"]
    saved = json.loads(recorded("StorageLog", entry))["MESSAGE"]
    for text in (served, saved, parse_journal(entry)[0].text, shorten(message)):
        assert "***" in text
        assert "hunterx" not in text


@pytest.mark.parametrize(
    "message",
    [
        "[TOTEM ] Token has not been received in 2737 ms",
        "totem.token=5000",
        "oom-kill:constraint=CONSTRAINT_NONE,task_memcg=/qemu.slice/100.scope,task=kvm,pid=7,uid=0",
        "cannot open disk=scsi0 mask=ff00 --encryption-key /etc/pve/priv/storage/pbs.enc",
        "iscsiadm --mode node --targetname iqn.2003-01.example:a --login",
    ],
)
def test_ordinary_log_text_stays(message):
    assert redact_log(message) == message


def test_masked_log_line_is_still_json(tmp_path):
    line = json.dumps({"MESSAGE": 'sent "Authorization: hunter2" to C:\\nas'})
    assert json.loads(through_reader(tmp_path, "DaemonLog", line))["MESSAGE"].startswith("sent 'Authorization: ***")


def test_errors_are_masked_like_step_output(tmp_path):
    cases = [(text, masked) for text, masked in SECRETS if text.isascii() and "PRIVATE KEY" not in text]
    output = through_reader(tmp_path, "Quorum", "\n".join(text for text, _ in cases), 'cat "$0" >&2')

    def unquoted(text):
        return text.replace('"', "'").replace("\\", "")

    assert unquoted(output) == unquoted("\n".join(masked for _, masked in cases))


def samples(name):
    """Yield the output of a real program, and the simulator's with unused keys and comments added."""
    fact = all_facts()[name]
    if hasattr(EVIDENCE[name], "output"):
        yield EVIDENCE[name].output(fact)
    if hasattr(fact, "ARGV"):
        simulated = SimulatedCluster(sample_cluster(pve_new())).run("new01", fact.ARGV)
        output = CommandResult("new01", simulated.exit, simulated.stdout, simulated.stderr)
        yield plant(name, output, seed=0) if name in PLANTERS else output


@pytest.mark.parametrize("name", [name for name in MASKED if hasattr(FACTS[name], "ARGV")])
def test_masked_output_gives_the_same_fact(tmp_path, name):
    fact, used = FACTS[name], USED_PART.get(name, lambda parsed: parsed)
    for output in samples(name):
        masked = replace(output, stdout=through_reader(tmp_path, name, output.stdout))
        assert used(fact.parse(masked)) == used(fact.parse(output))
