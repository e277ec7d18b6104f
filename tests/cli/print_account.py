"""A program that becomes the user with the given ID, and prints the account that it acts as."""

import os
import sys

from bot.app.factories.people import shell_account

if __name__ == "__main__":
    os.setresuid(*[int(sys.argv[1])] * 3)
    sys.stdout.write(f"{shell_account()}\n")
