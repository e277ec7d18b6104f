"""The released import path of `bot.cluster.health.evidence`."""

from bot.cluster.health.evidence import is_about, rank_findings, with_evidence, without_evidence

__all__ = ["is_about", "rank_findings", "with_evidence", "without_evidence"]
