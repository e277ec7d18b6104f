"""Faults and events from minimal Redfish trees."""

import pytest

from bot.connectors.bmc.events import read_events
from bot.connectors.bmc.faults import FaultSearch
from bot.connectors.bmc.messages import describe_entry
from bot.connectors.bmc.resources import Resources
from bot.connectors.bmc.session import REJECTED, BmcBusyError, Login
from bot.core.bmc import BmcError, BmcEvent
from bot.core.names import Secret

LOGIN = Login("operator", Secret("CorrectHorse"))
SYSTEM = "/redfish/v1/Systems/A"
NEIGHBOR = "/redfish/v1/Systems/B"
NEXT = "Members@odata.nextLink"


def link(path):
    return {"@odata.id": path}


def collection(*paths):
    return {"Members": [link(path) for path in paths]}


def part(health, state="Enabled", **properties):
    return {"Status": {"Health": health, "State": state}, **properties}


def at(minute):
    return f"2024-05-01T10:{minute:02}:00Z"


def resources(tree):
    def request(path):
        answer = tree.get(path, BmcError(REJECTED.format(node="pve01", why="HTTP 404")))
        if isinstance(answer, BmcError):
            raise answer
        return answer

    return Resources(request)


def faults(system, tree):
    system = link(SYSTEM) | {"Links": {"Chassis": [link("/chassis")]}} | system
    return FaultSearch(resources({"/chassis": part("OK")} | tree), system, LOGIN).run(is_quick=False)


def log(name, entries, **properties):
    service = {"Entries": link(f"/{name}/entries"), "DateTime": at(59), **properties}
    return {"/logs": collection(f"/{name}"), f"/{name}": service, f"/{name}/entries": {"Members": entries}}


def events(tree):
    return read_events(resources(tree), {"LogServices": link("/logs")}, LOGIN)


def test_disabled_part_is_a_fault_but_disabled_function_is_not():
    power = {
        "PowerControl": [part("Critical", "Disabled", Name="Limit")],
        "PowerSupplies": [part("Critical", "Disabled", Name="PSU", Oem={"Hpe": {"BayNumber": 2}})],
    }
    assert faults(part("OK"), {"/chassis": {"Power": link("/power")}, "/power": power}) == ("PSU (Bay 2): Critical",)


@pytest.mark.parametrize(
    ("system", "tree", "expected"),
    [
        ({}, {}, ("System: Critical",)),
        ({"MemorySummary": part("Warning")}, {}, ("System: Critical", "Memory: Warning")),
        (
            {},
            {"/chassis": part("Critical", PhysicalSecurity={"IntrusionSensor": "HardwareIntrusion"})},
            ("Chassis intrusion: Critical",),
        ),
        (
            {"Oem": {"Dell": {"DellSystem": {"BatteryRollupStatus": "Error", "SELRollupStatus": "Error"}}}},
            {},
            ("Battery: Critical",),
        ),
        ({"Status": {"Conditions": [{"Message": "Leak.", "Severity": "Critical"}]}}, {}, ("Leak: Critical",)),
        (
            {"Memory": link("/memory")},
            {"/memory": collection("/missing", "/dimm"), "/dimm": part("Critical", Name="DIMM", DeviceLocator="B2")},
            ("DIMM (B2): Critical",),
        ),
        (
            {"Storage": link("/storage")},
            {
                "/storage": collection("/raid"),
                "/raid": part("Critical", Drives=[link("/disk")]),
                "/disk": part("Critical", Name="Disk 3", FailurePredicted=True),
            },
            ("Disk 3, failure predicted: Critical", "Storage: Critical"),
        ),
    ],
)
def test_bad_summary_is_traced_to_its_part(system, tree, expected):
    assert faults(part("Critical") | system, tree) == expected


def test_other_boards_count_unless_they_belong_to_a_neighbor():
    tree = {
        "/redfish/v1/Chassis": collection("/board", "/sled"),
        "/board": {"Links": {"ComputerSystems": [link(SYSTEM)]}, "ThermalSubsystem": link("/thermal")},
        "/sled": part("Critical", Links={"ComputerSystems": [link(NEIGHBOR)]}),
        "/thermal": {"Fans": link("/fans")},
        "/fans": collection("/fan"),
        "/fan": part("Warning", Name="Fan 2"),
    }
    assert faults(part("OK"), tree) == ("Fan 2: Warning",)


def test_unread_power_supplies_are_not_reported_as_healthy():
    assert faults(part("OK"), {"/chassis": {"Power": link("/missing")}}) is None


@pytest.mark.parametrize(
    ("entry", "expected"),
    [
        ({"Message": "0x01FFFF", "SensorType": "Fan", "EntryCode": "Deassert"}, "Fan, Deassert"),
        ({"SensorType": "Memory", "EntryCode": "Assert", "Severity": "Critical"}, "Memory, Assert (Critical)"),
        ({"Message": "Fan 1 failed", "EntryCode": [{"Member": "Deassert"}]}, "Deasserted: Fan 1 failed"),
        (
            {"Message": "Record_Type : system, Event_Dir : Deassertion event, Event_Type : Low, Sensor_Type : Fan, "},
            "Deasserted: Fan, Low",
        ),
        ({"Message": "xyz.openbmc_project.Power.PSUFailed"}, "Power PSU Failed"),
        ({"MessageId": "Example.1.0.FanRemoved", "MessageArgs": ["Fan 3"]}, "Fan Removed: Fan 3"),
        ({"Message": "OpenBMC.0.1", "SensorType": "Temperature", "EntryCode": "Deassert"}, "Temperature, Deassert"),
        ({"MessageId": "OpenBMC.0.1.0", "SensorType": "Fan", "Severity": "Warning"}, "Fan (Warning)"),
        ({"Message": "OpenBMC.0.1"}, "OpenBMC.0.1"),
        ({"Message": "CorrectHorse"}, "***"),
        (None, ""),
    ],
)
def test_readable_message(entry, expected):
    assert describe_entry(entry, LOGIN) == expected


@pytest.mark.parametrize(
    ("name", "sel"),
    [("PlatformLog", {"/SEL": {"Id": "SEL"}}), ("EventLog", log("SEL", [])), ("SystemEventLog", {}), ("Other", {})],
)
def test_unusable_log_is_passed_over(name, sel):
    entry = {"Message": "Fan failed", "Created": at(58), "EventTimestamp": at(49)}
    tree = sel | log(name, [entry], LogEntryType="SEL" if name == "Other" else None)
    assert events(tree | {"/logs": collection("/SEL", f"/{name}")}) == (BmcEvent("Fan failed", 600),)


def test_busy_log_is_not_replaced_by_another():
    busy = BmcBusyError(REJECTED.format(node="pve01", why="HTTP 503"))
    with pytest.raises(BmcBusyError):
        events(log("EventLog", []) | {"/logs": collection("/SEL", "/EventLog"), "/SEL": busy})


def test_recurring_entry_has_its_latest_time():
    entries = [{"Id": str(n), "Message": f"Entry {n}", "Created": at(n * 10)} for n in (1, 2, 3, 4)]
    entries[0]["Oem"] = {"Hpe": {"Updated": at(29)}}
    entries[3]["Created"] = "0000-00-00T00:00:00Z"
    ages = [(event.message, event.age_s) for event in events(log("IML", entries))]
    assert ages == [("Entry 4", None), ("Entry 3", 1740), ("Entry 1", 1800), ("Entry 2", 2340)]


def test_split_sel_includes_the_errors_of_its_other_parts():
    fan = {"Message": "Fan failed", "Created": at(57), "Severity": "Critical"}
    memory = {"Message": "ECC error", "Created": at(58), "Severity": "Critical"}
    boot = {"Message": "Boot", "Created": at(59), "Severity": "OK"}
    tree = log("SEL", [fan], LogEntryType="SEL") | log("BIOS", [fan, memory, boot])
    tree["/logs"] = collection("/BIOS", "/SEL")
    assert events(tree) == (BmcEvent("ECC error", 60), BmcEvent("Fan failed", 120))


def paged_log(count):
    tree = log("SEL", [])
    for n in range(1, count + 1):
        entry = {"Id": str(n), "Message": f"Entry {n}"}
        tree[f"/page{n}"] = {"Members": [entry], "Members@odata.count": count, NEXT: f"/page{n + 1}"}
    tree["/SEL/entries"] = tree[f"/SEL/entries?$skip={count - 1}"] = tree["/page1"]
    return tree


def test_next_links_are_followed_if_skip_is_ignored():
    assert [event.message for event in events(paged_log(9))] == [f"Entry {n}" for n in (9, 8, 7, 6, 5)]


@pytest.mark.parametrize(("count", "third_link"), [(9, "/missing"), (9, "/page1"), (200, "/page4")])
def test_old_entries_do_not_pass_for_the_newest(count, third_link):
    tree = paged_log(count)
    tree["/page3"][NEXT] = third_link
    assert events(tree) is None


def test_log_that_lists_only_links():
    tree = log("SEL", [link("/9"), link("/10")]) | {f"/{n}": {"Id": str(n), "Message": f"Entry {n}"} for n in (9, 10)}
    assert events(tree) == (BmcEvent("Entry 10"), BmcEvent("Entry 9"))


def test_shared_log_omits_the_neighbors_events():
    entries = [
        {"Message": f"Sled {name}", "Links": {"OriginOfCondition": link(f"/redfish/v1/Chassis/{name}/Power")}}
        for name in "AB"
    ]
    manager = {"LogServices": link("/logs"), "Links": {"ManagerForServers": [link(SYSTEM), link(NEIGHBOR)]}}
    tree = log("SEL", entries) | {"/redfish/v1/Managers": collection("/bmc"), "/bmc": manager}
    assert read_events(resources(tree), link(SYSTEM), LOGIN) == (BmcEvent("Sled A"),)
