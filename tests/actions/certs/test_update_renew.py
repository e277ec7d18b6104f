"""`certs update` and `renew`: refusals, plans and reports."""

from dataclasses import replace
from typing import Any

import pytest

from bot.actions import load_actions
from bot.actions.certs import messages, renew, renew_ca, update
from bot.actions.certs.facts import Facts
from bot.cluster.certs import ca_checks
from bot.cluster.certs.ca import CERTIFICATE, AuthorityDigest, AuthorityFiles
from bot.cluster.certs.facts import CA, CUSTOM, NODE, Certificates, ServedCertificate
from bot.cluster.pve.node_dirs import NodeFiles
from bot.cluster.pve.writable import Writable
from bot.commands.replies.suggestions import extract_command
from bot.core.action import NoArgs, PerNode, Severity
from bot.core.i18n import verbatim
from bot.core.names import NodeName
from bot.demo.cluster.model.state import Power, Service
from tests.support.healthy_cluster import THREE, HealthyNodes, gather_facts
from tests.support.refusals import refusal_codes

A, C, B = map(NodeName, THREE.nodes)  # pve02 has a certificate from elsewhere
ALL, ONE, RENEW = update.Args(), update.Args(node=B), renew.Args(node=B)
NOW: Facts = gather_facts("certs update")
DAY_US = 86_400_000_000


def facts(**other: Any) -> Facts:
    return replace(NOW, **other)


def on(node: NodeName, answer: object, others: PerNode[Any]) -> PerNode[Any]:
    return PerNode({**others.by_node, node: answer}, {})


def off(*nodes: str) -> Facts:
    live = HealthyNodes(silent=frozenset(nodes))
    for node in nodes:
        live.cluster.power(node, Power.OFF)
    found: Facts = gather_facts("certs update", live)
    return found


def without_answer(field: str) -> Facts:
    asked = getattr(NOW, field)
    return facts(**{field: PerNode({n: a for n, a in asked.by_node.items() if n != B}, {B: verbatim("no")})})


def certificates(node: NodeName = B, **days: int) -> PerNode[Certificates]:
    """Return facts where the node has another CA expiry (`ca`), no certificate (`own`) or a custom one (`custom`)."""
    found = NOW.certificates.by_node[node]
    files = dict(found.by_file)
    if "ca" in days:
        files[CA] = replace(files[CA], not_after_us=found.asked_at_us + days["ca"] * DAY_US)
    if "own" in days:
        del files[NODE]
    if "custom" in days:
        files[CUSTOM] = replace(files[NODE], file=CUSTOM, fingerprint="CC:CC")
    return on(node, replace(found, by_file=files), NOW.certificates)


def identity(**other: Any) -> Facts:
    return facts(identity=on(B, replace(NOW.identity.by_node[B], **other), NOW.identity))


def other_cluster() -> Facts:
    conf = NOW.identity.by_node[B].conf
    assert conf is not None
    return identity(conf=replace(conf, name="other"))


def broken() -> Facts:
    found = NOW.certificates.by_node[B]
    files = {file: one for file, one in found.by_file.items() if file != CA}
    answer = replace(found, by_file=files, broken_ca="it holds none", signed=None)
    digest = AuthorityDigest("0" * 64)
    return facts(certificates=on(B, answer, NOW.certificates), digest=on(B, digest, NOW.digest))


def empty_key(file: str, **days: int) -> Facts:
    answer = replace(certificates(**days).by_node[B], key_states={file: "empty"})
    return facts(certificates=on(B, answer, NOW.certificates))


def without_corosync() -> Facts:
    """The node is up with corosync stopped, and the other nodes have noticed."""
    live = HealthyNodes()
    live.cluster.service(B, Service.COROSYNC, runs=False)
    found: Facts = gather_facts("certs renew-ca", live)
    return found


def listing_only_two() -> Facts:
    found: Facts = gather_facts("certs update", HealthyNodes(names=(A, C)))
    return found


def refused(args: update.Args | renew.Args, seen: Facts) -> list[str]:
    found = update.check(args, seen) if isinstance(args, update.Args) else renew.check(args, seen)
    return [one.code for one in found if one.blocks]


CASES = {
    "cert.node-unreachable": refused(ALL, off(C)),
    "cert.read-failed": refused(RENEW, without_answer("files")),
    "cert.hostname-mismatch": refused(RENEW, identity(host="pve07")),
    "cert.no-cluster": refused(RENEW, identity(conf=None)),
    "cert.cluster-mismatch": refused(ALL, other_cluster()),
    "cert.node-not-configured": refused(ALL, listing_only_two()),
    "cert.corosync-stopped": refused(RENEW, facts(quorum=on(B, replace(NOW.quorum.by_node[B], view=None), NOW.quorum))),
    "cert.no-quorum": refused(RENEW, off(A, C)),
    "cert.pmxcfs-read-only": refused(RENEW, facts(writable=on(B, Writable(writable=False), NOW.writable))),
    "cert.ca-incomplete": refused(RENEW, facts(authority=on(B, AuthorityFiles((CERTIFICATE,)), NOW.authority))),
    "cert.signing-ca-invalid": refused(RENEW, broken()),
    "cert.ca-key-unusable": refused(RENEW, empty_key(CA)),
    "cert.update-needs-renewal": refused(ONE, empty_key(NODE, own=0)),
    "cert.node-offline": [one.code for one in renew_ca.check(NoArgs(), without_corosync()) if one.blocks],
    "cert.signing-ca-expiring": refused(RENEW, facts(certificates=certificates(ca=13))),
    "cert.signing-ca-expired": refused(RENEW, facts(certificates=certificates(ca=-1))),
}


@pytest.mark.parametrize("code", CASES)
def test_each_refusal_is_triggered_by_its_scenario(code: str) -> None:
    assert code in CASES[code]


def test_every_refusal_has_a_test_case() -> None:
    assert CASES.keys() == refusal_codes("certs", "update", "renew", "renew-ca")


def test_expiring_ca_blocks_update_only_if_it_must_sign() -> None:
    assert refused(ALL, facts(certificates=certificates(ca=13))) == []
    assert refused(ALL, facts(certificates=certificates(ca=13, own=0))) == [ca_checks.CA_EXPIRING.code]


def test_update_goes_to_every_node_and_reloads_pveproxy_only_where_a_certificate_is_made() -> None:
    plain = [(step.on, step.argv) for step in update.plan(ALL, NOW)]
    assert plain == [(node, ("pvecm", "updatecerts")) for node in (A, C, B)]
    bare = [(step.on, step.argv[0]) for step in update.plan(ALL, facts(certificates=certificates(own=0)))]
    assert bare == [(A, "pvecm"), (C, "pvecm"), (B, "pvecm"), (B, "systemctl")]
    assert [step.on for step in update.plan(ONE, NOW)] == [B]


def test_an_update_without_force_says_that_it_keeps_what_has_expired() -> None:
    codes = [found.code for found in update.check(ALL, NOW)]
    assert {update.RUNS_PER_NODE.code, update.KEEPS_CERTIFICATES.code} <= {*codes}


def written(*nodes: NodeName, seen: Facts = NOW, **other: Any) -> Facts:
    files = {node: NodeFiles(2**60 if node in nodes else file.written_us) for node, file in NOW.files.by_node.items()}
    return replace(seen, files=PerNode(files, {}), **other)


def test_an_update_is_done_when_every_node_has_written_its_files() -> None:
    assert update.report(ALL, NOW, written(A, B, C)).level is Severity.GOOD
    assert update.report(ALL, NOW, written(A, B)).headline.en == update.NOT_DONE.en
    assert update.report(ALL, NOW, replace(NOW, files=PerNode({}, {A: verbatim("no")}))).level is Severity.UNKNOWN


def test_unreachable_node_is_not_reported_as_failed() -> None:
    answers = written(A, B)
    silent = replace(
        answers, files=PerNode({A: answers.files.by_node[A], B: NOW.files.by_node[B]}, {C: verbatim("no")})
    )
    left = update.failure_report(ALL, NOW, silent, 2)
    assert (left.level, left.data["left"]) == (Severity.BAD, [C, B])
    assert C not in left.headline.render("en")
    silent = replace(answers, files=PerNode({A: answers.files.by_node[A]}, {B: verbatim("no"), C: verbatim("no")}))
    assert update.failure_report(ALL, NOW, silent, 2).level is Severity.UNKNOWN


def test_the_other_nodes_are_named_one_by_one_only_where_that_can_be_typed() -> None:
    quiet = replace(NOW, identity=PerNode({A: NOW.identity.by_node[A]}, {B: verbatim("no"), C: verbatim("no")}))
    assert messages.ONE_BY_ONE.en in [found.fix.en for found in update.check(ALL, quiet) if found.fix]
    assert messages.ONE_BY_ONE.en not in [found.fix.en for found in renew_ca.check(NoArgs(), quiet) if found.fix]


def test_new_certificate_must_be_served() -> None:
    bare = facts(certificates=certificates(own=0))
    assert update.report(ALL, bare, written(A, B, C)).level is Severity.GOOD
    other = on(B, ServedCertificate("DD:DD"), NOW.served)
    hidden = written(A, B, C, served=other)
    assert update.report(ALL, bare, hidden).headline.en == update.NOT_SERVED.en
    left = update.failure_report(ALL, bare, hidden, 2)
    assert [found.fix.en for found in left.findings if found.fix] == [messages.RESTART.en]
    assert left.data["left"] == [B]


def from_replaced_ca(**other: Any) -> Facts:
    return facts(certificates=on(B, replace(NOW.certificates.by_node[B], signed=False, **other), NOW.certificates))


def test_update_announces_and_serves_a_reissued_certificate() -> None:
    before = from_replaced_ca()
    assert "cert.update-reissues" in [found.code for found in update.check(ONE, before)]
    assert [step.argv[0] for step in update.plan(ONE, before)] == ["pvecm", "systemctl"]
    assert update.report(ONE, before, written(B, seen=renewed())).level is Severity.GOOD
    assert update.report(ONE, before, written(B, seen=renewed(shown="0F:0F"))).level is Severity.BAD
    kept = update.report(ONE, before, written(B, seen=before))
    assert [found.code for found in kept.findings] == ["cert.update-not-reissued"]


@pytest.mark.parametrize("other", [{"is_external": True}, {"unusable": {CUSTOM: "empty"}}])
def test_update_reloads_neither_for_an_external_certificate_nor_beside_an_unusable_one(other: dict[str, Any]) -> None:
    assert [step.argv[0] for step in update.plan(ONE, from_replaced_ca(**other))] == ["pvecm"]


def test_a_renewed_ca_is_announced_and_reported() -> None:
    found = NOW.certificates.by_node[B]
    files = {**found.by_file, CA: replace(found.by_file[CA], fingerprint="CA:CA")}
    after = written(B, certificates=on(B, replace(found, by_file=files), NOW.certificates))
    for module, args in ((update, ONE), (renew, RENEW)):
        assert messages.MAY_RENEW_CA.code in [finding.code for finding in module.check(args, NOW)]
        assert "cert.ca-renewed" in [finding.code for finding in module.report(args, NOW, after).findings]
        assert "cert.ca-renewed" not in [finding.code for finding in module.report(args, NOW, written(B)).findings]


def renewed(fingerprint: str = "EE:EE", shown: str = "EE:EE") -> Facts:
    found = NOW.certificates.by_node[B]
    new = replace(found.by_file[NODE], fingerprint=fingerprint)
    answers = on(B, replace(found, by_file={**found.by_file, NODE: new}), NOW.certificates)
    return facts(certificates=answers, served=on(B, ServedCertificate(shown), NOW.served))


def test_succeeds_when_new_certificate_is_served() -> None:
    assert renew.report(RENEW, NOW, renewed()).headline.en == renew.RENEWED.en
    assert renew.report(RENEW, NOW, NOW).headline.en == renew.NOT_RENEWED.en
    assert renew.report(RENEW, NOW, renewed(shown="0F:0F")).headline.en == renew.OLD_SERVED.en
    assert renew.report(RENEW, NOW, renewed(shown="")).headline.en == renew.NOT_SERVED.en
    assert renew.report(RENEW, NOW, off(B)).level is Severity.UNKNOWN


def test_a_renewal_beside_a_custom_certificate_warns_that_nothing_changes_on_port_8006() -> None:
    found = renew.check(RENEW, facts(certificates=certificates(custom=60)))
    assert renew.CUSTOM_UNCHANGED.code in [one.code for one in found if one.level is Severity.WARNING]
    assert renew.FINGERPRINT_CHANGES.code not in [one.code for one in found]
    orders = [
        extract_command(one.fix, load_actions()) for one in found if one.fix and one.code == renew.CUSTOM_UNCHANGED.code
    ]
    assert orders == [""], "no button: an order is refused on a node without ACME domains"
    assert renew.FINGERPRINT_CHANGES.code in [one.code for one in renew.check(RENEW, NOW)]


def test_completed_renewal_is_reported_despite_failed_step() -> None:
    assert renew.failure_report(RENEW, NOW, renewed(), 1).headline.en == renew.DONE_DESPITE_ERROR.en


def test_before_pve_cluster_8_0_6_the_exit_code_proves_an_update() -> None:
    old = replace(NOW, files=PerNode(dict.fromkeys((A, B, C), NodeFiles(None)), {}))
    assert update.report(ALL, old, old).level is Severity.GOOD
    assert update.failure_report(ALL, old, old, 1).data["left"] == [step.on for step in update.plan(ALL, old)[1:]]
