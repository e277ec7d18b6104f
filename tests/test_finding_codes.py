"""Finding codes are well formed and unique, and a missing one is detected."""

import re
from collections import defaultdict
from pathlib import Path

import pytest

import bot
from bot.action import Level, Report, no
from bot.cluster import authority_findings
from bot.cluster.certificates import Certificates
from bot.offers import offered
from bot.text import same
from tests.finding_codes import record_uncoded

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


def test_a_missing_code_is_detected(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(authority_findings, "CA_BROKEN", same("no code"))
    with record_uncoded() as uncoded:
        list(authority_findings.broken([Certificates({}, 0, broken_ca="empty")]))
    assert [place.partition(":")[0] for place in uncoded] == ["bot.cluster.authority_findings"]


def test_third_party_findings_need_no_code() -> None:
    with record_uncoded() as uncoded:
        report = Report(Level.BAD, same("refused"), findings=(no(same("from a plugin"), same("a fix")),))
        (finding,) = offered(report, {}).findings
    assert (finding.code, uncoded) == ("", set())
