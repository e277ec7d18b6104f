"""The labels of a guest's buttons, which are the same in its details and in a result."""

from bot.core.i18n import Text

START = Text("Start", context="button")
RESUME = Text("Resume", context="button")
THAW = Text("Thaw", context="button")
FORCE_OFF = Text("Force off", context="button")
BACK_UP = Text("Back up", context="button")
RESTORE = Text("Restore", context="button")
SNAPSHOT = Text("Take snapshot")
