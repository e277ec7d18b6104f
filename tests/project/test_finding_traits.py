"""A finding's meaning is declared with its code, is known in every process, and never follows from a code's spelling."""

import ast
import re
import subprocess
import sys
from pathlib import Path

import pytest

import bot
from bot.cluster.health import registry
from bot.cluster.health.declaration import Check
from bot.core.action import Finding, Severity
from bot.core.finding_traits import FindingTrait, has_trait, traits_of
from bot.core.i18n import Text, verbatim
from bot.core.legacy.finding_codes import RETIRED_CODES

ROOT = Path(bot.__file__).parent
DEFINITION = re.compile(r'(?:\bcode=|\.with_code\(\s*)"([^"]*)"')
DECLARATION = re.compile(r"\btraits=\(?\s*FindingTrait\b|^\s*declare_traits\(", re.MULTILINE)
SPELLING = re.compile(
    r"(?<![a-z])code\.(?:startswith|endswith|r?partition|r?split|removeprefix|removesuffix|r?find)\("
    r"|\.(?:search|match|fullmatch)\((?:[\w.]+\.)?code\)"
    r"|\.code\["
    r'|" (?:not )?in (?:\w+\.)+code\b'
)
ASK_AFTER_COMMAND = """
import sys
from bot.cli import main
from bot.core.finding_traits import traits_of
try:
    main(["--version"])
except SystemExit:
    assert "bot.actions" not in sys.modules
    assert traits_of("guest.backup-drops-early")
    print(*sys.modules)
"""
# These codes are not the bot's.
FOREIGN_CODES = {"cluster/pveceph/health.py": 2, "slack/api/errors.py": 1}


@pytest.fixture(scope="module")
def sources() -> dict[str, str]:
    return {str(path.relative_to(ROOT)): path.read_text(encoding="utf-8") for path in ROOT.rglob("*.py")}


@pytest.fixture(scope="module")
def declaring(sources) -> dict[str, str]:
    return {path: source for path, source in sources.items() if DECLARATION.search(source)}


def test_no_decision_reads_part_of_a_code(sources):
    counts = {path: len(SPELLING.findall(source)) for path, source in sources.items()}
    assert {path: count for path, count in counts.items() if count} == FOREIGN_CODES, "declare a FindingTrait instead"


@pytest.mark.parametrize(
    ("expression", "is_found"),
    [
        ('finding.code.startswith("ceph.")', True),
        ('code.endswith("offline")', True),
        ('note.code.rpartition("-")', True),
        ("PATTERN.search(finding.code)", True),
        ('"unknown" in finding.text.code', True),
        ('finding.code[:5] == "ceph."', True),
        ("finding.code == OFFLINE.code", False),
        ("finding.has(FindingTrait.ABOUT_CEPH)", False),
    ],
)
def test_scan_tells_parts_of_codes_from_whole_ones(expression, is_found):
    assert bool(SPELLING.search(expression)) == is_found


@pytest.mark.integration
def test_any_command_loads_every_declaration_when_it_asks_for_a_trait(declaring):
    argv = [sys.executable, "-c", ASK_AFTER_COMMAND]
    loaded = subprocess.run(argv, capture_output=True, text=True, check=True).stdout.split()
    modules = {"bot." + path.removesuffix(".py").removesuffix("/__init__").replace("/", ".") for path in declaring}
    assert {"bot.cluster.placement.checks", "bot.connectors.ssh.messages"} <= modules
    assert modules.difference(loaded) == set(), "add these to bot/app/finding_traits.py"


def test_traits_are_declared_on_import(declaring):
    late = []
    for path, source in declaring.items():
        for node in ast.parse(source).body:
            for function in node.body if isinstance(node, ast.ClassDef) else [node]:
                if isinstance(function, ast.FunctionDef) and DECLARATION.search(ast.unparse(function)):
                    late.append(f"{path}:{function.name}")
    assert sorted(late) == [
        "app/finding_traits.py:load_finding_traits",
        "cluster/health/declaration.py:__post_init__",
        "core/i18n.py:__post_init__",
    ]


def test_traits_without_a_text_belong_to_a_code_of_the_same_module(declaring):
    for path, source in declaring.items():
        declared = re.findall(r'declare_traits\(\s*"([^"]*)"', source)
        assert set(declared) <= set(DEFINITION.findall(source)), path


def test_retired_codes_are_not_defined(sources):
    defined = {code for source in sources.values() for code in DEFINITION.findall(source)}
    assert defined.isdisjoint(RETIRED_CODES)


def test_every_ssh_error_says_whether_the_node_may_be_off(sources):
    kinds = (FindingTrait.SSH_SILENCE, FindingTrait.SSH_ANSWERED, FindingTrait.SSH_INCONCLUSIVE)
    # The probe's findings are about a login that works.
    paths = [path for path in sources if path.startswith("connectors/ssh/") and path != "connectors/ssh/probe.py"]
    codes = [code for path in paths for code in DEFINITION.findall(sources[path])]
    assert "ssh.no-route" in codes
    assert [code for code in codes if sum(has_trait(code, kind) for kind in kinds) != 1] == []


def test_a_finding_has_the_traits_of_its_text_and_of_its_check():
    text = Text("Sample", "Exemple", code="sample.full", traits=FindingTrait.DATA_RISK)
    Check("sample", (), lambda _facts: (), without_alert=(text.code,), traits=FindingTrait.IMPACT_GUESTS)
    stored = Finding(Severity.BAD, verbatim("Sample").with_code(text.code))
    assert stored.has(FindingTrait.DATA_RISK | FindingTrait.IMPACT_GUESTS)
    assert not stored.has(FindingTrait.MINOR)


@pytest.mark.parametrize("code", ["", "cert.new", "ssh.sudo-new", "ceph.new", "new.not-checked", "new.no-quorum"])
def test_an_undeclared_code_has_no_meaning(code):
    assert traits_of(code) == FindingTrait.NONE
    assert not any(check.declares(code) for check in registry.CHECKS)
