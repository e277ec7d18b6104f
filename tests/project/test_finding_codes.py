"""Finding codes are well formed and unique, and a missing one is detected."""

import re
from collections import defaultdict
from pathlib import Path

import pytest

import bot
from bot.cluster.certs import ca_checks
from bot.cluster.certs.facts import Certificates
from bot.commands.replies.suggestions import add_suggestions
from bot.core.action import Report, Severity, blocker
from bot.core.finding_traits import FindingTrait, has_trait
from bot.core.i18n import verbatim
from tests.support.finding_codes import record_uncoded

DECLARATION = re.compile(r'(?:\bcode=|\.with_code\(\s*)"([^"]*)"')
FORM = re.compile(r"[a-z]+\.[a-z0-9]+(-[a-z0-9]+)*")


@pytest.fixture(scope="module")
def declared() -> dict[str, list[str]]:
    """The files that declare each code."""
    root, files = Path(bot.__file__).parent, defaultdict(list)
    for path in root.rglob("*.py"):
        for code in DECLARATION.findall(path.read_text(encoding="utf-8")):
            files[code].append(str(path.relative_to(root)))
    assert {"cert.expired", "check.config-invalid"} <= files.keys()
    return files


def test_codes_are_well_formed(declared: dict[str, list[str]]) -> None:
    assert {code: files for code, files in declared.items() if not FORM.fullmatch(code)} == {}


def test_codes_are_unique(declared: dict[str, list[str]]) -> None:
    assert {code: files for code, files in declared.items() if len(files) > 1} == {}


def test_refusals_that_a_silent_node_causes_declare_it(declared):
    in_replies = {code for code in declared if not code.startswith(("check.", "slack."))}
    for suffix, trait in (
        (".no-quorum", FindingTrait.NO_QUORUM),
        ("node-unreachable", FindingTrait.NODE_ABSENT),
        ("node-offline", FindingTrait.NODE_ABSENT),
    ):
        assert [code for code in in_replies if code.endswith(suffix) and not has_trait(code, trait)] == []


def test_a_missing_code_is_detected(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(ca_checks, "CA_BROKEN", verbatim("no code"))
    with record_uncoded() as uncoded:
        list(ca_checks.check_ca_valid([Certificates({}, 0, broken_ca="empty")]))
    assert [place.partition(":")[0] for place in uncoded] == ["bot.cluster.certs.ca_checks"]


def test_third_party_findings_need_no_code() -> None:
    with record_uncoded() as uncoded:
        report = Report(
            Severity.BAD, verbatim("refused"), findings=(blocker(verbatim("from a plugin"), verbatim("a fix")),)
        )
        (finding,) = add_suggestions(report, {}).findings
    assert (finding.code, uncoded) == ("", set())
