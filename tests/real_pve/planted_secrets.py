"""For each read of a configuration, a function that adds to its output all that the bot does not use.

Each § becomes a marker: in comments, in keys that Proxmox VE has but the bot ignores, and in unknown keys and sections.
"""

import json
import re

PUBLIC_KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJ0v"
UPID = "/var/log/pve/tasks/0/UPID:new01:0000A1B2:0001C3D4:65A1B2C0:vzdump::root@pam:"
UNUSED = "\tcomment § §\n\t# §\n\tapi_key §\n\t§ §\n\t§\n"


def appending(text):
    return lambda output: output + ("\n" if output and not output.endswith("\n") else "") + text


def replacing(text):
    return lambda _output: text


def in_files(**by_path):
    return replacing("\n".join(f"==> {path} <==\n{text}" for path, text in by_path.items()))


def in_sections(extra):
    return lambda output: "# §\n" + re.sub(r"(?m)^\w.*\n", lambda header: header[0] + UNUSED, output + "\n" + extra)


def in_json(default="[]"):
    def plant(value):
        if isinstance(value, list):
            return [*map(plant, value)]
        if isinstance(value, dict):
            return {**{key: plant(one) for key, one in value.items()}, "comment": "§", "§": {"§": ["§"]}}
        return value

    return lambda output: (
        json.dumps(plant(json.loads(output or "[]") or json.loads(default)), ensure_ascii=False) + "\n"
    )


GUEST = """#§ §
description: §
args: -object secret,data=§
cipassword: §
sshkeys: §
vmgenid: §
smbios1: uuid=§,serial=§
lxc.environment: KEY=§
§: §
"""
GUEST_OPTIONS = """net7: virtio=§,bridge=vmbr0,link_down=1,tag=30,trunks=10;20-29,§=§
ipconfig7: ip=10.0.0.7/24,gw=§
scsi7: nfs:131/vm-131-disk-7.qcow2,backup=0,serial=§,size=1G,wwn=§
cpu: host,flags=§
meta: creation-qemu=10.1.2,ctime=1700000000,§=§
machine: pc-q35-10.1,viommu=§
ostype: win11
"""


def prefixed(prefix, lines):
    return "".join(f"{prefix}{line}\n" for line in lines.splitlines())


def guest_files(output):
    path = next(iter(re.findall(r"(?m)^\S+/qemu-server/\d+\.conf:", output)), "/etc/pve/nodes/x/qemu-server/131.conf:")
    return prefixed(path, GUEST + GUEST_OPTIONS) + output


def corosync(output):
    """Stay clear of the lines that a change of `totem` shows."""
    unknown = "# §\nvendor {\n  name: §\n  token: §\n}\n"
    return output.replace("nodelist {\n", f"{unknown}nodelist {{\n").replace(
        "  node {\n", "  node {\n    vendor_setting: §\n"
    )


def with_key(output):
    return corosync(output).replace("totem {\n", "totem { # §\n  key: §\n  §: §\n  § {\n  } §\n  vsftype: none # §\n")


def apt(output):
    site = "https://§:§@vendor.example/§/pve"
    index = "/var/lib/apt/lists/vendor.example_§_pve_dists_trixie_main_binary-amd64_Packages"
    if "@sources" not in output:
        return f"{output}{site}|trixie|Vendor|trixie\n"
    return output.replace("@sources\n", f"@sources\n{index}|{site}|trixie|main\n")


def preconditions(_output):
    disk = {"volid": "local:131/vm-131-disk-0.raw", "size": 1, "serial": "§"}
    answer = {"running": 1, "allowed_nodes": ["new01"], "local_disks": [disk], "description": "§", "§": "§"}
    answer["mapped-resource-info"] = {"hostpci0": {"description": "§", "live-migration": 1}}
    return f"guest qemu 131 0\n+{json.dumps(answer, ensure_ascii=False)}\n{prefixed('|', GUEST + GUEST_OPTIONS)}all 1\n"


JOBS = in_sections(
    "vzdump: nightly\n\tschedule 02:00\n\tall 1\n\texclude 133\n\tstorage nfs\n\tmailto §\n\tnotes-template §\n"
    "\tdumpdir /§\n\nrealm-sync: §\n\tschedule §\n\n§: §\n\tnode §\n"
)("")
CRON = """# §
PBS_PASSWORD=§
0 3 * * sun root vzdump 130 131 --mailto § --storage nfs --§ § > /var/log/§ # §
0 4 * * * root PBS_PASSWORD=§ vzdump --pool web
0 5 * * * root #vzdump --all 1 --notes-template '§ §'
0 6 * * * root test -e /§ && vzdump 132
@daily root curl https://example.com/§
0 7 * * * root vzdump $(cat /§)
§ §
"""
KEYS = f'# §\ncommand="§ §",environment="KEY=§",from="10.0.0.1",no-pty {PUBLIC_KEY} backup@nas\n'
HOSTS = f"# §\nnas {PUBLIC_KEY} §\n"
SDN_RUNNING = {
    "zones": {"ids": {"z": {"type": "evpn", "§": "§"}}},
    "controllers": {"ids": {"c": {"key": "§ §"}}},
    "§": "§",
}
GUEST_FACTS = ("BackupOptions", "GuestConfigs", "GuestIndex", "OnBoot", "Startup", "UnfinishedSnapshots")
BACKUP_LOG = f"{UPID}:INFO: starting new backup job: vzdump 131 --mailto § --notes-template '§ §' --storage nfs\n"

PLANTERS = {
    **dict.fromkeys(GUEST_FACTS, guest_files),
    **dict.fromkeys(("CorosyncConf", "LocalConf", "SharedConf"), corosync),
    **dict.fromkeys(("BriefLogins", "LoginKeys"), appending(KEYS)),
    **dict.fromkeys(("Repositories", "SourceOrigins"), apt),
    **dict.fromkeys(("RunningBackups", "TaskLogs"), replacing(BACKUP_LOG)),
    "MachinePins": guest_files,
    "AcmePlugins": replacing(f"dns: cloud\n\tapi cf\n{UNUSED}"),
    "Addresses": in_json(),
    "BackupConfigs": replacing(f"args:\nlxc.environment:\n{GUEST_OPTIONS}"),
    "BackupJobConfig": replacing(JOBS),
    "BackupJobs": in_json('[{"id": "a", "schedule": "2:00", "next-run": 4102444800, "mailto": "§"}]'),
    "BootState": appending("\n==> /etc/network/interfaces.new <==\n# §"),
    "CephConf": replacing(
        "# §\n[global] ; §\n\tfsid = 1 # §\n\tmon_host = 10.0.0.1 \\\n 10.0.0.2\n\t§ = § \\\n §\n\n[client]\n\tkey = §\n"
    ),
    "ConfiguredPorts": replacing("# §\niface vmbr0 inet §\n\tbridge-ports eno1\n\twpa-psk §\n\tpost-up § §\n§ §\n"),
    "Dmi": replacing("uuid=§\nserial=§\n"),
    "GuestFile": appending("scsi7: nfs:131/a.raw,serial=§\nhostpci0: 01:00,romfile=§\n"),
    "GuestListings": replacing("131 qemu 1800000000 4096 none p. nfs:backup/vzdump-qemu-131-a.vma § §\n"),
    "HaResources": in_sections("vm: 133\n\tstate stopped\n"),
    "HaRules": in_files(
        **{
            "/etc/pve/ha/rules.cfg": in_sections("node-affinity: near\n\tnodes new01:2\n\tresources vm:130\n")(""),
            "/etc/pve/ha/groups.cfg": in_sections("group: old\n\tnodes new02\n\trestricted\n")(""),
        }
    ),
    "Identity": with_key,
    "Journal": replacing("5 1 - qm >update VM 100: -description §\nend\n"),
    "Kernels": lambda output: output.replace("@grub\n", "@grub\nGRUB_DEFAULT=0 # §\n"),
    "KeyLists": lambda output: re.sub(
        r"==> \S+/(\w+) <==\n", lambda match: match[0] + (HOSTS if match[1] == "known_hosts" else KEYS), output
    ),
    "LoadBalancer": replacing("crs: ha=static,ha-auto-rebalance=1,§=§\n"),
    "LoadedTotem": appending("totem.key (str) = §\ntotem.vendor_setting (str) = §\n"),
    "Mappings": in_files(
        **{
            f"/etc/pve/mapping/{kind}.cfg": in_sections("gpu\n\tmap id=§,node=new01,path=§,description=§\n")("")
            for kind in ("pci", "usb", "directory")
        }
    ),
    "MigrationSettings": replacing(
        "/etc/pve/datacenter.cfg bwlimit: migration=1024\nqemu-server/131.conf unused0: nfs:131/a.raw\n"
        'replication {"131": {"local/new01": {"last_sync": 1, "error": "§"}}}'
    ),
    "MoveConditions": lambda output: output if "lxc" in output else preconditions(output),
    "NodeAcme": replacing("#§ §\nacme: account=default\nacmedomain0: a.example,plugin=cloud\nwakeonlan: §\n§: §\n"),
    "PendingSdn": in_files(
        **{
            "/etc/pve/sdn/.running-config": json.dumps(SDN_RUNNING, ensure_ascii=False),
            "/etc/pve/sdn/zones.cfg": "# §\nevpn: z\n\t§ §\n",
            "/etc/pve/sdn/controllers.cfg": "bgp: c\n\tkey §\n",
            **{f"/etc/pve/sdn/{kind}.cfg": "" for kind in ("vnets", "subnets", "fabrics")},
        }
    ),
    "PinnedHostKeys": appending(HOSTS),
    "PoolMembers": appending("pool:spare:§ §:999:§:\n"),
    "Replication": in_sections(""),
    "Resources": in_json(),
    "RunningConfig": appending("runtime.config.totem.vendor_setting (str) = §\n"),
    "ShutdownPolicy": replacing("ha: §=§, shutdown_policy=migrate\n"),
    "Storages": in_sections(
        "truenas: san\n\tdisable\n\tcontent images\n\tchap_password §\n\ttoken §\n\n"
        "cifs: share\n\tdisable\n\tserver nas\n\tdomain §\n\toptions vers=3,§=§\n"
    ),
    "VzdumpJobs": in_files(**{"/etc/pve/jobs.cfg": JOBS, "/etc/pve/vzdump.cron": CRON}),
}
