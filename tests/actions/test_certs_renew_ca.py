"""certs renew-ca: the plan over all nodes, what it is held to, what is told before and after."""

from __future__ import annotations

import subprocess
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from bot.action import EachNode, Level, NoArgs
from bot.actions.certs import renew, renew_ca, renewed_ca, update, words
from bot.actions.certs.authority_script import ARCHIVED, put_back
from bot.actions.certs.facts import Facts
from bot.cluster.authority_digest import ASK, NONE, AuthorityDigest
from bot.cluster.authority_files import CERTIFICATE, FILES, AuthorityFiles
from bot.cluster.certificates import CA, CUSTOM, NODE
from bot.cluster.identity import Identity
from bot.cluster.served_certificate import ServedCertificate
from bot.names import NodeName
from bot.text import same
from tests.actions.live_cluster import THREE, look

ARGS = NoArgs()
NODES = tuple(map(NodeName, THREE.nodes))
FIRST, STRANGER = NODES[0], NodeName("alone")
NOW: Facts = look("certs renew-ca")


def every(answer: Any) -> EachNode[Any]:
    return EachNode(dict.fromkeys(NODES, answer), {})


def renewed(*nodes: NodeName, seen: Facts = NOW) -> Facts:
    """A new CA, of which these nodes have and show a certificate."""
    certificates, served = {}, dict(NOW.served.by_node)
    for node, found in seen.certificates.by_node.items():
        files = {**found.by_file, CA: replace(found.by_file[CA], fingerprint="CA:02")}
        if node in nodes:
            files[NODE] = replace(found.by_file[NODE], fingerprint=f"{node}:02")
            shown = files[CUSTOM] if CUSTOM in files else files[NODE]
            served[node] = ServedCertificate(shown.fingerprint)
        certificates[node] = replace(found, by_file=files, signed=node in nodes)
    digest = every(AuthorityDigest("2" * 64))
    return replace(seen, certificates=EachNode(certificates, {}), served=EachNode(served, {}), digest=digest)


def test_the_first_node_makes_the_ca_and_each_is_whole_before_the_next() -> None:
    steps = [(step.on, step.argv[0], step.argv[-1]) for step in renew_ca.plan(ARGS, NOW)]
    each = [(node, *words_) for node in NODES for words_ in (("pvecm", "--force"), ("systemctl", "pveproxy"))]
    assert steps == [(FIRST, "sh", "remove-ca"), *each]


def test_a_host_of_config_toml_that_is_no_member_does_not_begin_it() -> None:
    """It may be silent, or a host of its own, which says no id."""
    silent = replace(NOW.identity, silent={STRANGER: same("no route")})
    alone = Identity(host=STRANGER, conf=None)
    there = replace(NOW.identity, by_node={**NOW.identity.by_node, STRANGER: alone})
    for identity in (silent, there):
        seen = replace(NOW, identity=identity)
        assert [step.on for step in renew_ca.plan(ARGS, seen)][:2] == [FIRST, FIRST]
        assert renew_ca.rests_on(ARGS, seen) == renew_ca.rests_on(ARGS, NOW)


def test_a_ca_that_is_gone_already_is_not_removed() -> None:
    gone = replace(NOW, authority=every(AuthorityFiles(())), digest=every(AuthorityDigest(NONE)))
    assert [step.argv[0] for step in renew_ca.plan(ARGS, gone)][:1] == ["pvecm"]


def test_what_is_removed_is_the_ca_that_was_approved_byte_for_byte() -> None:
    removal = renew_ca.plan(ARGS, NOW)[0]
    assert f'"$({ASK})" {NOW.digest.by_node[FIRST].sha256}' in removal.guard
    assert renew_ca.rests_on(ARGS, NOW)["ca"] == NOW.digest.by_node[FIRST].sha256


def test_an_ending_or_broken_ca_is_what_it_is_for() -> None:
    half = replace(NOW, authority=every(AuthorityFiles((CERTIFICATE,))))
    assert [found for found in renew_ca.check(ARGS, half) if found.blocks] == []
    broken = EachNode(
        {
            node: replace(found, by_file={NODE: found.by_file[NODE]}, broken_ca="none")
            for node, found in NOW.certificates.by_node.items()
        },
        {},
    )
    assert [found for found in renew_ca.check(ARGS, replace(NOW, certificates=broken)) if found.blocks] == []


def test_approvers_are_told_who_must_learn_the_new_fingerprints_and_what_is_kept() -> None:
    told = {found.code for found in renew_ca.check(ARGS, NOW)}
    assert {
        renew_ca.PINNED.code,
        renew_ca.TRUSTED.code,
        renew_ca.BETWEEN.code,
        renew_ca.KEPT.code,
        renew.STAYS.code,
    } <= told
    assert renew_ca.confirm(ARGS, NOW) == "pve-lab"
    assert "tar -xOf ARCHIVE priv/pve-root-ca.key" in renew_ca.undo(ARGS, NOW).to("en")


def test_it_is_done_when_every_node_shows_a_certificate_of_the_new_ca() -> None:
    assert renewed_ca.report(ARGS, NOW, renewed(*NODES)).headline.en == renewed_ca.ALL.en
    some = renewed_ca.report(ARGS, NOW, renewed(*NODES[:2]))
    assert (some.headline.en, some.data["left"]) == (renewed_ca.NOT_ALL.en, [NODES[2]])
    assert same(f"/pve-cluster certs renew --node {NODES[2]}") in some.next
    silent = replace(renewed(*NODES), served=EachNode({}, dict.fromkeys(NODES, same("no"))))
    assert renewed_ca.report(ARGS, NOW, silent).level is Level.UNKNOWN


def test_a_new_certificate_that_is_not_shown_says_how_to_have_it_shown() -> None:
    hidden = renewed(*NODES)
    served = {**hidden.served.by_node, FIRST: ServedCertificate("0F:0F")}
    report = renewed_ca.report(ARGS, NOW, replace(hidden, served=EachNode(served, {})))
    assert [(f.code, f.fix and f.fix.en) for f in report.findings] == [(renewed_ca.OLD_SHOWN.code, words.RESTART.en)]


@pytest.mark.parametrize("files", [(), (CERTIFICATE,)])
def test_a_ca_that_was_removed_and_not_made_can_be_put_back(files: tuple[str, ...]) -> None:
    digest = AuthorityDigest(NONE)
    gone = replace(NOW, authority=every(AuthorityFiles(files)), digest=every(digest))
    left = renewed_ca.left(ARGS, NOW, gone, 1)
    assert left.headline.en == renewed_ca.GONE.en
    assert [code.title.en for code in left.code] == [renewed_ca.GO_BACK.en]
    assert left.next[0].to("en") == "/pve-cluster certs renew-ca"


def test_a_wrong_name_for_the_archive_changes_nothing_and_the_right_one_puts_it_back(tmp_path: Path) -> None:
    (tmp_path / "pve" / "priv").mkdir(parents=True)
    for file in FILES:
        Path(str(tmp_path / "pve") + file.removeprefix("/etc/pve")).write_text(file)
    subprocess.run(["tar", "-cf", "kept.tar", "-C", "pve", *ARCHIVED], check=True, cwd=tmp_path)
    lines = "\n".join(put_back(FILES)).replace("/etc/pve", f"{tmp_path}/pve").replace("/root/", f"{tmp_path}/")
    for file in ARCHIVED:
        (tmp_path / "pve" / file).unlink()
    subprocess.run(["sh", "-c", lines.replace("ARCHIVE", "other.tar")], check=False, cwd=tmp_path)
    assert [file for file in ARCHIVED if (tmp_path / "pve" / file).exists()] == []
    subprocess.run(["sh", "-c", lines.replace("ARCHIVE", "kept.tar")], check=True, cwd=tmp_path)
    assert [(tmp_path / "pve" / file).read_text() for file in ARCHIVED] == [*FILES]
    assert [*tmp_path.glob("*.back")] == []


def test_only_what_was_archived_is_put_back() -> None:
    half = replace(NOW, authority=every(AuthorityFiles((CERTIFICATE,))))
    assert "priv/pve-root-ca.key" not in renew_ca.undo(ARGS, half).to("en")
    (code,) = renewed_ca.left(
        ARGS, half, replace(half, authority=every(AuthorityFiles(())), digest=every(AuthorityDigest(NONE))), 1
    ).code
    assert "priv/pve-root-ca.key" not in str(code.lines)
    assert "pve-root-ca.pem" in str(code.lines)


def test_where_there_is_no_ca_nothing_is_said_of_an_old_one() -> None:
    none = replace(NOW, authority=every(AuthorityFiles(())), digest=every(AuthorityDigest(NONE)))
    assert renew_ca.undo(ARGS, none) == renew_ca.NO_UNDO
    assert renew_ca.KEPT.code not in [found.code for found in renew_ca.check(ARGS, none)]
    assert renew_ca.KEPT.code in [found.code for found in renew_ca.check(ARGS, NOW)]
    assert renewed_ca.left(ARGS, none, none, 0).headline.en == renewed_ca.STILL_NONE.en


def test_what_is_left_is_told_apart() -> None:
    assert renewed_ca.left(ARGS, NOW, NOW, 0).headline.en == renewed_ca.NOTHING.en
    assert renewed_ca.left(ARGS, NOW, renewed(*NODES[:1]), 3).headline.en == renewed_ca.NOT_ALL.en
    assert renewed_ca.left(ARGS, NOW, renewed(*NODES), 6).headline.en == renewed_ca.ALL_THE_SAME.en
    unknown = replace(NOW, digest=EachNode({}, {FIRST: same("no")}))
    assert renewed_ca.left(ARGS, NOW, unknown, 1).headline.en == renewed_ca.NOBODY.en


def test_a_half_of_a_ca_that_nobody_touched_is_not_said_to_be_removed() -> None:
    half = replace(NOW, authority=every(AuthorityFiles((CERTIFICATE,))))
    assert renewed_ca.left(ARGS, half, half, 0).headline.en == renewed_ca.NOTHING.en


def test_an_update_goes_on_being_possible_afterwards() -> None:
    assert [found for found in update.check(update.Args(), renewed(*NODES)) if found.blocks] == []
