"""A check that only improves a reply neither loses nor holds it."""

from threading import Event

from bot.services.execution.stopping import refine_or_keep


def test_result_replaces_the_original():
    assert refine_or_keep(lambda: "checked", "original") == "checked"


def test_error_keeps_the_original():
    assert refine_or_keep(lambda: 1 / 0, "original") == "original"


def test_timeout_keeps_the_original():
    release = Event()
    assert refine_or_keep(release.wait, "original", timeout_s=0.01) == "original"
    release.set()
