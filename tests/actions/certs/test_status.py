"""`certs status` with certificates of different ages."""

import json
from collections.abc import Mapping
from dataclasses import replace

import pytest

from bot.actions.certs.status import Facts, report
from bot.cluster.certs import checks
from bot.cluster.certs.facts import CA, CUSTOM, NODE, Certificate, Certificates
from bot.cluster.pve.members import MemberEntry, Members
from bot.core.action import NoArgs, PerNode, Report, Severity
from bot.core.i18n import Text, verbatim
from bot.core.names import NodeName

NOW_US = 1_767_268_800_000_000
DAY_US = 86_400_000_000
A, B = NodeName("pve01"), NodeName("pve02")


def certificate(file: str, days: int, fingerprint: str = "AA:BB") -> Certificate:
    return Certificate(
        file=file,
        subject="pve01",
        issuer="PVE Cluster CA",
        not_before_us=NOW_US - 85 * DAY_US,
        not_after_us=NOW_US + days * DAY_US,
        fingerprint=fingerprint,
        names=(),
    )


def node(days: int = 700, ca: str = "CA:CA", **more: int) -> Certificates:
    files = [certificate(CA, 3000, ca), certificate(NODE, days, "0A:0B")]
    files += [certificate(CUSTOM, more["custom"], "0C:0D")] if "custom" in more else []
    return Certificates({each.file: each for each in files}, NOW_US)


def seen(by_node: Mapping[NodeName, Certificates], silent: Mapping[NodeName, Text] | None = None) -> Report:
    facts = Facts(PerNode(by_node, silent or {}))
    found = report(NoArgs(), facts, facts)
    texts = [found.headline, *(f.text for f in found.findings), *(f.fix for f in found.findings if f.fix)]
    assert all(text.render("en") and text.render("fr") for text in texts)
    assert found.headline.render("en") != found.headline.render("fr")
    assert json.loads(json.dumps(found.data)) == found.data
    return found


@pytest.mark.parametrize(
    ("days", "level"),
    [(30, Severity.GOOD), (29, Severity.WARNING), (12, Severity.WARNING), (11, Severity.BAD), (-1, Severity.BAD)],
)
def test_severity_rises_as_expiry_approaches(days: int, level: Severity) -> None:
    assert seen({A: node(days)}).level is level


def with_custom(lifetime_h, left_h):
    end_us = NOW_US + left_h * DAY_US // 24
    custom = replace(certificate(CUSTOM, 0), not_before_us=end_us - lifetime_h * DAY_US // 24, not_after_us=end_us)
    return seen({A: Certificates({**node().by_file, CUSTOM: custom}, NOW_US)})


@pytest.mark.parametrize(
    ("lifetime_h", "last_good_h", "last_warning_h"),
    [
        (365 * 24, 30 * 24, 12 * 24),
        (90 * 24, 30 * 24 - 29, 12 * 24),
        (45 * 24, 15 * 24 - 29, 6 * 24),
        (160, 80 - 29, 48),
        (96, 72 - 29, 72 - 29),
        (24, 4, 4),
    ],
)
def test_custom_certificate_is_reported_once_its_renewal_has_failed(lifetime_h, last_good_h, last_warning_h):
    """The daily timer can run up to 29 h after a renewal became due."""
    for left_h in {lifetime_h, last_good_h, last_good_h - 1, last_warning_h, last_warning_h - 1, -1}:
        late = Severity.WARNING if left_h >= last_warning_h else Severity.BAD
        assert with_custom(lifetime_h, left_h).level is (Severity.GOOD if left_h >= last_good_h else late), left_h


def test_last_hours_are_not_called_zero_days():
    assert with_custom(160, 5).findings[0].text.render("en").endswith("expires in less than a day")


def cells(found: Report) -> list[str]:
    return [
        cell.render("en") if isinstance(cell, Text) else cell for t in found.tables for row in t.rows for cell in row
    ]


def test_join_fingerprint_is_of_served_certificate_not_ca() -> None:
    own, custom = seen({A: node()}).tables[-1], seen({A: node(custom=60)}).tables[-1]
    assert own.rows == ((A, "0A:0B"),)
    assert custom.rows == ((A, "0C:0D"),)


def test_a_custom_certificate_is_not_renewed_as_the_nodes_own() -> None:
    own, custom = seen({A: node(5)}).findings[0].fix, seen({A: node(custom=5)}).findings[0].fix
    assert own is not None
    assert custom is not None
    assert own.render("en") != custom.render("en")


def test_two_cas_in_one_cluster_are_a_problem() -> None:
    assert seen({A: node(), B: node(ca="DA:DA")}).level is Severity.BAD


def test_node_serving_no_certificate_is_a_problem() -> None:
    assert seen({A: Certificates({CA: certificate(CA, 3000)}, NOW_US)}).level is Severity.BAD


def test_expiring_ca_is_reported() -> None:
    ending = Certificates({CA: certificate(CA, 10), NODE: certificate(NODE, 700)}, NOW_US)
    assert seen({A: ending}).level is Severity.BAD


def test_ca_fix_names_the_versions_that_renew_it() -> None:
    ending = Certificates({CA: certificate(CA, 10), NODE: certificate(NODE, 700)}, NOW_US)
    (finding,) = seen({A: ending, B: ending}).findings
    assert finding.text.render("en") == "The cluster CA (pve-root-ca.pem) expires in 10 days"
    assert finding.fix is not None
    assert "Only pve-manager 9.2.25 and later renew the CA" in finding.fix.render("en")
    assert "/pve-cluster certs renew-ca" in finding.fix.render("en")


def test_invalid_or_mismatched_ca_is_a_problem() -> None:
    broken = Certificates({NODE: certificate(NODE, 700)}, NOW_US, broken_ca="pve-root-ca.pem holds no certificate")
    assert [f.code for f in seen({A: broken, B: broken}).findings] == [checks.CA_BROKEN.code]
    assert [f.code for f in seen({A: replace(node(), signed=False)}).findings] == [checks.UNSIGNED.code]


@pytest.mark.parametrize(
    ("days", "expected"), [(1, "expires in 1 day"), (-1, "expired 1 day ago"), (2, "expires in 2 days")]
)
def test_one_day_uses_singular(days: int, expected: str) -> None:
    assert seen({A: node(days)}).findings[0].text.render("en").endswith(expected)


def test_unreachable_node_is_reported_and_no_response_is_unknown() -> None:
    found = seen({A: node()}, {B: verbatim("timed out")})
    assert found.level is Severity.WARNING
    assert "pve02" in found.findings[-1].text.render("en")
    assert seen({}, {A: verbatim("timed out"), B: verbatim("timed out")}).level is Severity.UNKNOWN
    assert CA in cells(found)


MEMBER = Members(mounted=True, cluster="prod", quorate=True)
STANDALONE = Members(mounted=True)
WITHOUT_CA = Certificates({NODE: certificate(NODE, 700)}, NOW_US)


def of_hosts(*hosts: tuple[Certificates, Members]) -> Report:
    certificates, members = (PerNode(dict(zip((A, B), each, strict=False)), {}) for each in zip(*hosts, strict=True))
    facts = Facts(certificates, members=members)
    return report(NoArgs(), facts, facts)


def test_a_missing_ca_is_one_problem_that_names_the_file() -> None:
    (finding,) = of_hosts((WITHOUT_CA, MEMBER), (WITHOUT_CA, MEMBER)).findings
    assert (finding.code, finding.level, finding.text.values["file"]) == ("cert.ca-missing", Severity.BAD, CA)


@pytest.mark.parametrize(
    ("first", "second", "codes"),
    [
        (MEMBER, MEMBER, ["cert.ca-mismatch"]),
        (STANDALONE, STANDALONE, []),
        (MEMBER, STANDALONE, []),
        (MEMBER, replace(MEMBER, cluster="test"), []),
    ],
)
def test_cas_are_compared_only_within_a_cluster(first: Members, second: Members, codes: list[str]) -> None:
    assert [each.code for each in of_hosts((node(), first), (node(ca="00:11"), second)).findings] == codes


def test_an_unmounted_etc_pve_is_not_a_missing_certificate() -> None:
    found = of_hosts((node(), MEMBER), (Certificates({}, NOW_US), Members(mounted=False)))
    assert [(each.code, each.text.values["node"]) for each in found.findings] == [("cert.pmxcfs-not-mounted", B)]


@pytest.mark.parametrize(
    ("certificates", "state", "code"),
    [
        (node(5), STANDALONE, "cert.expiring"),
        (node(custom=5), STANDALONE, "cert.expiring"),
        (node(5), replace(MEMBER, quorate=False), "cert.expiring"),
        (Certificates({NODE: certificate(NODE, 5)}, NOW_US), MEMBER, "cert.expiring"),
        (WITHOUT_CA, STANDALONE, "cert.ca-missing"),
        (WITHOUT_CA, replace(MEMBER, nodes={B: MemberEntry(2, online=False)}), "cert.ca-missing"),
    ],
)
def test_no_renewal_is_suggested_that_would_be_refused(certificates: Certificates, state: Members, code: str) -> None:
    finding = of_hosts((certificates, state)).findings[0]
    assert (finding.code, finding.command) == (code, "")
    assert "/pve-cluster" not in finding.fix.render("en")
