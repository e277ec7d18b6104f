"""Add operators to the config, and remove people who leave."""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from bot.app.factories import base, configuration, database
from bot.app.factories.people import person_of
from bot.app.leavers import list_remaining_access
from bot.cli.init import config_file
from bot.cli.init.audit_trail import record_setup_change
from bot.cli.init.leaver_requests import end_requests
from bot.cli.init.prompts import tell, warn
from bot.cli.init.settings_toml import set_value
from bot.config.cross_checks import ACCOUNT
from bot.config.loader import Config, ConfigError
from bot.core.i18n import Text, UserError, join_texts, verbatim
from bot.core.secure_setup import OPERATORS
from bot.slack.api.client import sync_client
from bot.slack.api.name_search import NameSearch


def add_operators(path: Path, labels: Mapping[str, str]) -> bool:
    """Add the accounts that are not yet operators, each with its label. Return whether there were any."""
    config = configuration.load_config(path)
    group = config.groups.get(OPERATORS)
    listed = {person_of(config, entry) for entry in group.people} if group else set()
    added = {account: label for account, label in labels.items() if person_of(config, account) not in listed}
    if not added:
        return False
    if group is None:
        with config_file.edit(path) as document:
            set_value(document, ("groups", OPERATORS), {"people": []})
    config_file.extend_list(path, f"groups.{OPERATORS}", "people", added)
    return True


def remove_people(path: Path, names: Sequence[str]) -> None:
    """Take people out of every group, unlink their logins, end their requests, and name the access that they keep."""
    config = configuration.load_config(path)
    database.require_head(config)  # a change that cannot be recorded is not made
    leavers = {_find_person(config, name.strip()): name.strip() for name in names}
    if settings := _unlist(path, config, set(leavers)):
        record_setup_change(path, settings=settings)
        tell(_REMOVED.format(names=", ".join(names), settings=", ".join(settings), path=path))
    else:
        tell(_NOT_LISTED.format(names=", ".join(names), path=path))

    edited = configuration.load_config(path)
    try:
        for line in end_requests(edited, leavers.keys()):
            tell(line)
    except UserError as error:
        warn(_REQUESTS_LEFT.format(why=error.text))
    for person, name in leavers.items():
        _report_access(edited, person, name)
        if person in config.people and config.people[person].logins:
            warn(_LOGINS_REMAIN.format(logins=", ".join(sorted(config.people[person].logins))))
    tell(_ELSEWHERE)


def _report_access(config: Config, person: str, name: str) -> None:
    lines = list_remaining_access(config, person)
    if not lines:
        tell(_NO_ACCESS.format(name=name))
        return
    warn(_REMAINING.format(name=name))
    for line in lines:
        tell(join_texts((verbatim("  -"), line), " "))


def _unlist(path: Path, config: Config, leavers: set[str]) -> list[str]:
    """Return the settings that were changed. The entries in [people] stay, to keep their names in the audit log."""
    settings = []
    with config_file.edit(path) as edited:
        document: Any = edited
        for name, group in config.groups.items():
            entries = [entry for entry in group.people if person_of(config, entry) in leavers]
            for entry in entries:
                while entry in document["groups"][name]["people"]:
                    document["groups"][name]["people"].remove(entry)
            if entries:
                settings.append(f"groups.{name}.people")
        for name in sorted(leavers & config.people.keys()):
            if config.people[name].logins:
                del document["people"][name]["logins"]
                settings.append(f"people.{name}.logins")
    return settings


def _find_person(config: Config, name: str) -> str:
    """Take an account or a name in [people] as it is. Look any other name up in Slack, also a deactivated member's."""
    if name in config.people or ACCOUNT.fullmatch(name):
        return person_of(config, name)
    try:
        search = NameSearch(sync_client(base.slack_settings(config)), tell)
    except ConfigError as error:
        raise UserError(_NO_TOKENS.format(why=error.text)) from None
    named = {person_of(config, account) for account in search.accounts(name)}
    known = set(config.people)
    for group in config.groups.values():
        known.update(person_of(config, entry) for entry in group.people)
    candidates = sorted(named & known)
    if len(candidates) > 1:
        raise UserError(_AMBIGUOUS.format(name=name, candidates=", ".join(candidates)))
    return min(candidates or named)


_REMOVED = Text("Removed {names} from {settings} in {path}. A running bot picks that up within seconds.")
_NOT_LISTED = Text("{path} has no group or login for {names}")
_REQUESTS_LEFT = Text("Cannot end their requests now: {why}. The bot ends them when it loads the config.")
_NO_ACCESS = Text("{name} has no access to the bot in Slack.")
_REMAINING = Text("Remaining access of {name}:")
_LOGINS_REMAIN = Text(
    "Lock these logins on this host: {logins}. A login that can read the bot's files still reads every cluster and "
    "the audit log. If it could read the SSH key, run init --rotate-key."
)
_ELSEWHERE = Text("Accounts and SSH keys in Proxmox VE and on this host were not checked.")
_NO_TOKENS = Text("Cannot look up names in Slack: {why}. You can also give the person as WORKSPACE_ID/MEMBER_ID.")
_AMBIGUOUS = Text("Several people in the config are named “{name}”. Use one of: {candidates}")
