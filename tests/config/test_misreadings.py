"""Values that load with another meaning than their author's give a warning."""

from pathlib import Path

import pytest

from bot.cli.init import config_file, template
from bot.cli.init.daily_option import parse_daily_time
from bot.core.i18n import UserError

BASE = template.render("lab", '{ name = "pve01", host = "192.0.2.1" }')
WATCH = '[clusters.lab.watch]\nchannel = "C0OPS"\n'
GLASS = '[break_glass]\ngroup = "operators"\nchannel = "C0OPS"\n'


def warnings(extra):
    config = config_file.validate(Path("config.toml"), f"{BASE}\n{extra}\n")
    return [(finding.code, finding.text.values["key"]) for finding in config.warnings]


@pytest.mark.parametrize(
    ("extra", "code", "key"),
    [
        (f'{WATCH}daily_overview = "08:00 EST"', "check.fixed-zone", "clusters.lab.watch.daily_overview"),
        ('[[policy]]\nhours = "Mon-Fri 08:00-18:00 Etc/GMT+2"', "check.fixed-zone", "policy[3].hours"),
        ('[audit.reading]\ntimezone = "MST"', "check.fixed-zone", "audit.reading.timezone"),
        (f"{GLASS}window_min = true", "check.not-a-number", "break_glass.window_min"),
        (f"{WATCH}every_s = true", "check.not-a-number", "clusters.lab.watch.every_s"),
        (
            '[[policy]]\napprovals = [{ group = "*", count = true }]',
            "check.not-a-number",
            "policy[3].approvals[0].count",
        ),
    ],
)
def test_loads_with_a_warning(extra, code, key):
    assert warnings(extra) == [(code, key)]


@pytest.mark.parametrize("zone", ["America/New_York", "UTC", "CET", "EST5EDT"])
def test_unambiguous_values_give_no_warning(zone):
    assert warnings(f'{WATCH}daily_overview = "08:00 {zone}"\n{GLASS}window_min = 1') == []


def test_init_refuses_a_fixed_zone():
    with pytest.raises(UserError, match="America/New_York"):
        parse_daily_time("08:00 EST")
