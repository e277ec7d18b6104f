"""The test of a link on simulated nodes: cut by the bot's script, watched, and joined again; nft, its timer, its record."""

from __future__ import annotations

import json
from dataclasses import replace

from bot.cluster.link_cut import GRACE_S, HELD, RECORD, TABLE, UNIT
from bot.cluster.nft_tables import NftTables
from bot.cluster.revert_timer import RevertTimer
from bot.demo.cluster import files
from bot.demo.cluster.acting import PACE, Act, Asked, Effect, GivenUp, Scripts, Stage
from bot.demo.cluster.corosync import ring_id
from bot.demo.cluster.host import Argv, Files, Host, Topic
from bot.demo.cluster.link_trial import DOWN_MS, Trial
from bot.demo.cluster.said import Said
from bot.demo.cluster.situation import Situation

BACK_MS = 1200


def _answer(host: Host, argv: Argv) -> Said | None:
    trial = trial_of(host.now, host.node)
    if argv == NftTables.ARGV:
        own = [{"table": {"family": "inet", "name": TABLE, "handle": 1}}] if trial and trial.cuts else []
        return Said(json.dumps({"nftables": [METAINFO, *own]}) + "\n")
    if argv == RevertTimer.ARGV:
        return Said(json.dumps([_timer(trial)] if trial and trial.cuts else []) + "\n")
    return None


def _timer(trial: Trial) -> dict[str, object]:
    at = trial.cut_us + GRACE_S * 1_000_000
    return {"next": at, "left": at, "last": 0, "passed": 0, "unit": f"{UNIT}.timer", "activates": f"{UNIT}.service"}


def _files(host: Host) -> Files:
    trial = trial_of(host.now, host.node)
    return {RECORD: lambda: trial.record} if trial else {}


def trial_of(now: Situation, node: str) -> Trial | None:
    return next((trial for trial in now.trials if trial.node == node), None)


def _with(now: Situation, trial: Trial) -> Situation:
    return replace(now, trials=(*(one for one in now.trials if one.node != trial.node), trial))


def _tested(asked: Asked) -> Act:
    _rules, link, seconds, *_ = asked.words
    return Act((Stage(_cut(int(link), int(seconds))), Stage(_joined, int(seconds) * PACE)))


def _cut(link: int, seconds: int) -> Effect:
    def effect(now: Situation, node: str, clock: float) -> tuple[Said, Situation]:
        conf, others = now.member_conf(node), [peer for peer in now.members(node) if peer != node]
        if not all(now.connected(node, peer, link) for peer in others):
            raise GivenUp(Said("", NOT_CONNECTED.format(link=link), 1))
        end, cut_us = now.layout.end_of(conf.member(node).address(link) or ""), int(clock * 1_000_000)
        carried = "yes" if link == min(conf.member(node).links) else "no"
        shared = "no" if "link_mode: passive" in files.corosync_conf(conf) else "yes"
        record = f"link={link}\nring={ring_id(now, node)}\ncarried={carried}\nshared={shared}\ncut_us={cut_us}\n"
        trial = Trial(node, link, end[1] if end else link, True, record, cut_us, seconds=seconds)
        return Said(ARMED.format(seconds=seconds + GRACE_S)), _with(now, trial)

    return effect


def _joined(now: Situation, node: str, clock: float) -> tuple[Said, Situation]:
    trial = trial_of(now, node)
    if trial is None or not trial.cuts:
        raise GivenUp(Said("", GONE, 1))
    joined = replace(trial, cuts=False, up_us=int(clock * 1_000_000) + BACK_MS * 1000)
    after = _with(now, joined)
    if now.members(node) != after.members(node) or not now.is_quorate(node):
        lost = replace(joined, record=joined.record + "lost=ring\n")
        raise GivenUp(Said("", LOST, 1), _with(now, lost))
    times = {"down_ms": DOWN_MS, "switched_ms": DOWN_MS, "back_ms": BACK_MS}
    record = joined.record + "".join(f"{key}={value}\n" for key, value in times.items()) + "held=yes\n"
    said = f"pve-cluster-bot: link {trial.link}: {TIMES}\npve-cluster-bot: {HELD}\n"
    return Said(said), _with(now, replace(joined, record=record))


TOPIC = Topic(_answer, _files)
SCRIPTS: Scripts = {"link-test": _tested}
METAINFO = {"metainfo": {"version": "1.1.3", "release_name": "Commodore Bullmoose #4", "json_schema_version": 1}}
ARMED = "pve-cluster-bot: armed: what is cut ends in {seconds} s, whatever happens\n"
TIMES = f"down after {DOWN_MS} ms, another one carried after {DOWN_MS} ms, back {BACK_MS} ms after the end of the cut"
NOT_CONNECTED = "pve-cluster-bot: link {link} is not connected to every node\n"
GONE = "pve-cluster-bot: STOPPED with exit code 1 while watching\n"
LOST = "pve-cluster-bot: the ring is another, or the quorum is lost\n"
