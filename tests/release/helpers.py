"""Helpers that the tests of this folder share."""

import json


def expected(folder):
    return json.loads((folder / "expected.json").read_text())


def without_new_fields(current, released):
    if isinstance(released, dict):
        return {key: without_new_fields(current[key], released[key]) for key in released}
    if isinstance(released, list):
        return [without_new_fields(*pair) for pair in zip(current, released, strict=True)]
    return current
