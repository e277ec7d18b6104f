"""Runs a read's own script on a given journal, with a journalctl that knows only the options that such scripts use."""

import re
import subprocess

from bot.core.action import CommandResult
from tests.field.node import NOW

_JOURNALCTL = r"""#!/bin/sh
exec awk -F '\t' '
BEGIN { boot = 0; high = 7; until = 2e9
  for (i = 2; i < ARGC; i++) { name = value = ARGV[i]; sub(/=.*/, "", name); sub(/^[^=]*=@?/, "", value)
    if (name == "-1") boot = -1
    else if (name == "-k") sources = "|kernel"
    else if (name == "--identifier") sources = sources "|" value
    else if (name == "-t") sources = sources "|" ARGV[++i]
    else if (name == "--reverse") reverse = 1
    else if (name == "--lines") lines = value
    else if (name == "--since") since = value ~ /h$/ ? NOW + 3600 * value : value + 0
    else if (name == "--until") until = value + 0
    else if (name == "--priority") { high = value == "err" ? 3 : value ~ /^notice/ ? 5 : 4; low = value ~ /[.][.]/ ? high : 0 }
    else if (name == "MESSAGE") texts[value] = has_texts = 1 }
  ARGC = 2 }
$1 == boot { has_boot = 1 }
$1 == boot && $2 >= since && $2 <= until && $3 >= low && $3 <= high && (!has_texts || $5 in texts) &&
  (!sources || $4 ~ "^(" substr(sources, 2) ")([[]|$)") { found[n++] = $2 ".000000 pve " $4 ": " $5 }
END { if (boot && !has_boot) { print "No journal boot entry found for the specified boot (-1)." > "/dev/stderr"; exit 1 }
  if (reverse) for (i = n - 1; i >= 0 && i >= n - lines; i--) print found[i]
  else if (since) for (i = 0; i < n && i < lines + 0; i++) print found[i]  # the oldest, as in systemd 252
  else for (i = n > lines ? n - lines : 0; i < n; i++) print found[i] }' "$ROOT/journal" "$@"
""".replace("NOW", str(NOW))


def logging(fact, root, entries=(), *, previous=(), uptime_s=900_000):
    """Return the changes for `play`. An entry is (age in seconds, priority, "identifier: message").

    `root` stands for / where the script reads files.
    """
    rows = [
        f"{boot}\t{NOW - age_s}\t{priority}\t" + line.replace(": ", "\t", 1) + "\n"
        for boot, own in ((-1, previous), (0, entries))
        for age_s, priority, line in sorted(own, key=lambda entry: -entry[0])
    ]
    (root / "journal").write_text("".join(rows))
    (root / "proc").mkdir(exist_ok=True)
    (root / "proc/uptime").write_text(f"{uptime_s}.00 1.00\n")
    for name, script in {"journalctl": _JOURNALCTL, "date": f"#!/bin/sh\necho {NOW}\n"}.items():
        (root / name).write_text(script)
        (root / name).chmod(0o755)
    output = run_script(fact.ARGV, root)
    return {"commands": {" ".join(fact.ARGV): [output.exit, output.stdout, output.stderr]}}


def write(root, files):
    for path, text in files.items():
        (root / path).parent.mkdir(parents=True, exist_ok=True)
        (root / path).write_text(text)
        (root / path).chmod(0o755)


def task(kind, vmid, age_s, status="OK"):
    upid = f"UPID:pve01:00000001:00000002:{NOW - age_s:08X}:{kind}:{vmid}:root@pam:"
    return f"{upid} {NOW - age_s + 1:08X} {status}\n" if status else f"{upid} 0\n"


def run_script(argv, root):
    program, option, script, *arguments = argv
    script = re.sub(r"""(?<=[ "<=])/(?=(proc|sys|var|etc|run)\b)""", f"{root}/", script).replace("$^T", str(NOW))
    env = {"PATH": f"{root}:/usr/bin:/bin", "ROOT": str(root)}
    done = subprocess.run([program, option, script, *arguments], capture_output=True, text=True, env=env, check=False)
    return CommandResult("pve01", done.returncode, done.stdout.replace(str(root), ""), done.stderr)
