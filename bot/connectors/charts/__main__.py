"""`python -m bot.connectors.charts`: draws one picture. What it shows comes in as JSON, the PNG goes out."""

from __future__ import annotations

import json
import os
import sys

from bot.connectors.charts import activity, cluster, style, votes

PICTURES = {"activity": activity.draw, "cluster": cluster.draw, "votes": votes.draw}


def main() -> None:
    os.nice(10)  # whoever waits for an answer goes first
    given = json.load(sys.stdin)
    sys.stdout.buffer.write(style.encode_png(PICTURES[given["picture"]](given)))


main()
