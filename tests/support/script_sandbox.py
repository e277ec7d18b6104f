"""Run a node script in a temporary directory that replaces /, against stand-in programs."""

import re
import shlex
import shutil
import subprocess

from bot.core.action import CommandResult
from bot.core.step_ticket import NODE_STATE_DIR

# PATH holds only these and the stand-ins, so a script finds neither this machine's systemctl nor its pkill.
_FILE_TOOLS = (
    "awk cat cmp cp cut date dirname du grep gzip head ln mkdir mktemp mv readlink rm sed sh sha256sum sort stat tail "
    "tar timeout touch tr xargs echo"
)
_ABSOLUTE_PATH = re.compile(r'(?<![\w/])(?=/(?:s?bin|boot|etc|home|mnt|proc|root|run|sys|usr|var)\b)|(?<=")(?=/\$)')


class Sandbox:
    def __init__(self, root, files, programs):
        assert shlex.quote(str(root)) == str(root), "scripts do not quote their fixed paths"
        self.root = root
        for directory in ("/bin", "/tmp", NODE_STATE_DIR):
            self.path(directory).mkdir(parents=True)
        for tool in _FILE_TOOLS.split():
            self.path(f"/bin/{tool}").symlink_to(shutil.which(tool))
        for name, text in {"/calls": "", **files}.items():
            self.write(name, text)
        for name, body in {"sync": "", **programs}.items():
            self.stand_in(name, body)

    def path(self, name):
        return self.root / name.lstrip("/")

    def read(self, name):
        return self.path(name).read_text()

    def write(self, name, text=""):
        self.path(name).parent.mkdir(parents=True, exist_ok=True)
        self.path(name).write_text(text)

    def files(self, directory):
        base = self.path(directory)
        return {str(path.relative_to(base)) for path in base.rglob("*") if path.is_file()}

    def stand_in(self, name, body):
        """Install a program. Its shell `body` runs in the sandbox's root; $OLDPWD is the caller's directory."""
        program = self.path(f"/bin/{name}")
        program.unlink(missing_ok=True)  # never write through the link to a real tool
        program.write_text(f'#!/bin/sh\ncd {self.root} || exit\nprintf "%s\\n" "{name} $*" >>calls\n{body}\n')
        program.chmod(0o755)

    @property
    def calls(self):
        """The command lines of the stand-ins, in order."""
        return self._as_on_node(self.read("/calls")).splitlines()

    def run(self, argv):
        """Run `sh -c SCRIPT ARGUMENT...`. Paths are redirected in the script, but not in its arguments."""
        shell, option, script, *arguments = argv
        command = [shell, option, _ABSOLUTE_PATH.sub(str(self.root), script), *arguments]
        env = {"PATH": str(self.path("/bin")), "TMPDIR": str(self.path("/tmp")), "LC_ALL": "C"}
        process = subprocess.run(
            command, cwd=self.root, env=env, input="", capture_output=True, text=True, timeout=120, check=False
        )
        assert ": not found" not in process.stderr, f"a stand-in is missing: {process.stderr}"
        return CommandResult("pve01", process.returncode, *map(self._as_on_node, (process.stdout, process.stderr)))

    def _as_on_node(self, text):
        return text.replace(str(self.root), "")
