"""ShellCheck finds no fault in the scripts that the bot sends to nodes."""

import json
import re
import shutil
import subprocess
from dataclasses import replace

import pytest

from bot.actions import load_actions
from tests.project.node_scripts import Script, all_scripts, in_plan, plans_and_reads, string_constants
from tests.project.script_files import PINS

SHELLCHECK = shutil.which("shellcheck")
pytestmark = [
    pytest.mark.integration,
    pytest.mark.shellcheck,
    pytest.mark.skipif(SHELLCHECK is None, reason="ShellCheck is not installed (apt-get install shellcheck)"),
]
INTERPRETERS = {"sh": "/bin/dash", "bash": "/bin/bash"}  # on Proxmox VE
PLACEHOLDER = re.compile(r"@[A-Z_]+@|\{[a-z_]+\}|\{\{|\}\}|%[%s]")  # for replace, format and %
ANYWHERE = ""
# Accepted findings: the code, a pattern for the text that starts at the finding, and the reason.
# Prefer this list to editing a harmless script: an edit supersedes open requests, or breaks a read's sudoers line.
ACCEPTED = (
    (1003, r"\\'$", "the test for shells that alter backslashes"),
    (1007, r" (esp|failed|code)=", "an empty variable, followed by another assignment"),
    (1010, r"do -s ", "the argument of ping -M"),
    (2002, ANYWHERE, "style: guards read files through cat, which the demo simulates"),
    (2012, r"ls -t /var/", "two fixed file names"),
    (2013, ANYWHERE, "the files hold kernel versions or UUIDs, which are single words"),
    (2015, r"&&($| .*\|\| (:$|fail |not_yet |break|continue|\{ rm -f ))", "the last part must run if either fails"),
    (2016, r"'(my |trap : |: <>|grep -sqxF |\$\(FILENAME\))|' \"\$2\" >>", "text for Perl, apt or an inner shell"),
    (2020, r"'\\n\\n' ", "both characters become newlines"),
    (2034, r"members=\$\(printf", "shared with the waits that also count the links"),
    (2043, ANYWHERE, "the list is rendered from the plan, and may have one item"),
    (2046, r"\$\(date \+%s\)", "a number"),
    (2046, r"\$\((lines \||for change;)", "lists of OSDs and packages, split on purpose"),
    (2046, r"\$\(ls \"\$\{map", "a list of disks, split on purpose"),
    (2086, r"\$(options|approved|monitors|mgr|vms|cts|tasks|found|ha$|2 2>&1)", "lists, split on purpose"),
    (2086, r"\$(kind|host\)|node[) ]|1 ok-to-stop)", "Ceph daemon types and validated node names"),
    (2086, r"\$(SERVICE_RESULT|EXIT_CODE|EXIT_STATUS)", "single words from systemd; unset ones must vanish"),
    (2086, r"\$(item[ ;]|pid/)", "words of a list that the loop has already split"),
    (
        2086,
        r"\$(id\.conf|name/(flags|operstate)|file && read|\{file%uuid)",
        "VMIDs and names in /sys, which are single words",
    ),
    (2086, r"\$file \| awk", "a fixed file and a glob, expanded on purpose"),
    (2086, r"\$output$", "joins the lines of an error message"),
    (2154, r"\$archives", "assigned by the eval of apt-config's output"),
    (2174, r"-m 700 /run/[\w-]+$", "only the last directory can be missing"),
    (2218, r"is '(host name|boot ID)'", "joined guards each define the function before they call it"),
    (2251, r"! ct_runs ", "the last command of a function, whose status it is"),
    (2317, ANYWHERE, "functions that are called through traps or by name look unreachable"),
    (2329, ANYWHERE, "the same, from ShellCheck 0.11 on"),
)


def findings(scripts, folder):
    """Return a line for each finding that is not accepted."""
    files = [f"#!{INTERPRETERS[script.shell]}\n{script.text}" for script in scripts]
    for number, text in enumerate(files):
        (folder / str(number)).write_text(text)
    argv = [SHELLCHECK, "--norc", "--format=json1", *map(str, range(len(files)))]
    ran = subprocess.run(argv, cwd=folder, env={"LC_ALL": "C.UTF-8"}, capture_output=True, text=True, check=False)
    assert ran.returncode in {0, 1}, ran.stderr
    found = []
    for comment in json.loads(ran.stdout)["comments"]:
        number = int(comment["file"])
        rest = files[number].split("\n")[comment["line"] - 1][comment["column"] - 1 :]
        if not any(code == comment["code"] and re.match(pattern, rest) for code, pattern, _ in ACCEPTED):
            where = f"{scripts[number].origin}, line {comment['line'] - 1}"
            found.append(f"SC{comment['code']} in {where}: {comment['message']} At: {rest[:80]}")
    return found


@pytest.fixture(scope="module")
def inputs():
    return plans_and_reads()


@pytest.fixture(scope="module")
def scripts(inputs):
    return all_scripts(*inputs)


def test_the_scripts_have_no_findings(scripts, tmp_path):
    found = findings(scripts, tmp_path)
    assert not found, "\n".join(found)


def test_every_change_has_a_plan_among_the_inputs(inputs):
    changes = {
        (name, subcommand.name)
        for name, action in load_actions().items()
        for subcommand in action.subcommands
        if subcommand.change
    }
    planned = {(plan.action, plan.subcommand) for plan in inputs[0] if plan.steps}
    assert changes - planned == set(), "add an example to tests/actions/test_registry.py"


def test_every_shell_constant_is_part_of_a_checked_script(scripts):
    checked = "\n".join(script.text for script in scripts)
    missing = [
        name
        for name, value in string_constants()
        if re.search(r'"\$[\w({@]', value) and max(PLACEHOLDER.split(value), key=len) not in checked
    ]
    assert not missing, f"render these in tests/project/node_scripts.py: {missing}"


def test_every_shell_file_is_checked_in_full(scripts):
    checked = "\n".join(script.text for script in scripts)
    missing = [pin.file for pin in PINS if pin.file.endswith(".sh") and pin.text not in checked]
    assert not missing, f"render these in tests/project/node_scripts.py: {missing}"


def test_faults_in_a_step_and_its_guard_are_found(inputs, tmp_path):
    plan = inputs[0][0]
    step = replace(plan.steps[0], argv=("sh", "-c", "rm -r /tmp/$1", "clean"), guard='[[ -e "$1" ]]')
    found = findings(list(in_plan(replace(plan, line="x", steps=(step,)))), tmp_path)
    assert {line.partition(":")[0] for line in found} == {"SC2086 in x, step 1, line 1", "SC3010 in x, guard 1, line 1"}


def test_a_script_is_checked_for_the_shell_that_runs_it(tmp_path):
    assert findings([Script('[[ -e "$1" ]]', "bash")], tmp_path) == []
