"""Add, update or remove the copies of the bot's root key, through the bot's own login."""

import sys
from collections.abc import Iterable, Mapping, Sequence
from contextlib import closing, suppress
from dataclasses import dataclass, field, replace
from pathlib import Path

from bot.app.factories import configuration, database
from bot.app.factories.allowed_reads import allowed_reads
from bot.cli.check.key_copy import check_key_copy
from bot.cli.init import config_file
from bot.cli.init.copy_first import CopyFirstOffer
from bot.cli.init.prompts import Prompts, tell, warn
from bot.cli.init.shells import AccessLog, HostGroup
from bot.connectors.ssh import enrollment, key_restrictions
from bot.connectors.ssh.key_copy import KeyLine, RootKeys, edit_argv, is_for_bot
from bot.connectors.ssh.login import Login
from bot.connectors.ssh.nodes import SshNodes
from bot.core.action import CommandResult, ParseError, RemoteCommand, Severity
from bot.core.i18n import Text, UserError
from bot.core.names import NodeName
from bot.services.clock import system_time_us


@dataclass(frozen=True)
class Edit:
    removed: Sequence[KeyLine] = ()
    added: Sequence[str] = ()


def plan_edit(keys: RootKeys, *, is_wanted: bool | None) -> Edit:
    """Return the changes to one node. Only an explicit option replaces a line that init did not write.

    Raises:
        UserError: The bot may depend on a line that would be removed.
    """
    if keys.first_file("absent") and not keys.shared:
        raise UserError(_NO_ORIGINAL)
    former = [line for line in keys.revoked if line.key.blob != keys.blob]
    unwanted = keys.copies if is_wanted is False else keys.differing
    is_explicit = is_wanted is not None and bool(keys.originals)
    removed = [line for line in unwanted if line.is_from_init or (is_explicit and is_for_bot(line.text))]
    if removed and not key_restrictions.allows([line.text for line in keys.originals], keys.client):
        raise UserError(_LOCKOUT.format(address=keys.client))
    can_add = is_wanted is not False and keys.first_file("local") and removed == unwanted
    return Edit([*former, *removed], keys.missing if can_add else ())


@dataclass
class KeyCopyStage:
    """Runs last, when the config shows whether the setup is a trial.

    Attributes:
        is_wanted: The value of `--key-copy`, or None without that option.
        command: How the administrator runs init.
        is_copy_first: Whether `--copy-first` was given.
    """

    path: Path
    prompts: Prompts
    is_wanted: bool | None
    command: str
    is_copy_first: bool = False
    _unfinished: list[NodeName] = field(default_factory=list, init=False)

    def trial_clusters(self) -> set[str]:
        """Return the clusters that have the read-only login now."""
        config = config_file.load_existing(self.path)
        if config is None:
            return set()
        logins = {name: HostGroup(name).logins(config).values() for name in config.clusters}
        return {name for name in logins if any(login.reader for login in logins[name])}

    @property
    def can_ask(self) -> bool:
        """Piped answers are meant for the questions of earlier releases."""
        return not self.prompts.is_unattended and sys.stdin.isatty()

    def run(self, clusters: Iterable[str]) -> None:
        """Raise `UserError` if an explicit option could not be applied everywhere. A mere offer only warns."""
        config = configuration.load_config(self.path)
        if config.read_only and self.is_wanted:
            raise UserError(_READ_ONLY)
        if config.read_only and self.is_wanted is None:
            return
        copy_first = CopyFirstOffer(self.prompts if self.can_ask else None, self.is_copy_first, self.command)
        for group in map(HostGroup, clusters):
            logins = {
                name: replace(login, sudo=False)  # sudo drops SSH_CONNECTION
                for name, login in group.logins(config).items()
                if login.user == "root" and not login.reader
            }
            if logins:
                database.require_head(config)  # a change that cannot be recorded is not made
                self._update(group, logins, copy_first)
            elif self.is_wanted is not None:
                tell(_NOT_ROOT.format(cluster=group.cluster))
        if self._unfinished:
            option = "--no-key-copy" if self.is_wanted is False else "--key-copy"
            if self.is_copy_first:
                option = "--copy-first"
            text = _UNFINISHED.format(nodes=", ".join(self._unfinished), command=f"{self.command} {option}")
            if self.is_wanted is not None:
                raise UserError(text)
            tell(text)
        copy_first.finish()

    def _update(self, group: HostGroup, logins: Mapping[NodeName, Login], copy_first: CopyFirstOffer) -> None:
        with closing(SshNodes(logins, now_us=system_time_us)) as nodes, group.recording(self.path) as log:
            keys = self._read(nodes, logins)
            edits = self._plan(keys)
            # Updating a copy needs no new consent.
            new = [name for name, edit in edits.items() if edit.added and not (edit.removed or keys[name].copies)]
            declined = new if new and not self._offer(new) else []
            done = []
            for name, edit in edits.items():
                if name not in declined and self._apply(nodes, name, keys[name], edit, log):
                    done.append(name)
            updated = self._read(nodes, {name: logins[name] for name in done})
            for name, node_keys in updated.items():
                self._report(name, node_keys)
            if self.is_wanted is not False:
                copy_first.run(nodes, updated, log)

    def _read(self, nodes: SshNodes, logins: Mapping[NodeName, Login]) -> dict[NodeName, RootKeys]:
        keys = {}
        calls = [RemoteCommand(name, RootKeys.ARGV) for name in logins]
        allowed_reads().require(calls)  # `nodes` checks nothing, because it also sends the edits
        answers = nodes.ask(calls)
        for name, answer in zip(logins, answers, strict=True):
            if not isinstance(answer, CommandResult):
                self._fail(name, answer.text)
                continue
            try:
                keys[name] = RootKeys.from_output(answer, logins[name])
            except ParseError as error:
                self._fail(name, _UNREADABLE.format(why=str(error)))
        return keys

    def _plan(self, keys: Mapping[NodeName, RootKeys]) -> dict[NodeName, Edit]:
        edits = {}
        for name, node_keys in keys.items():
            try:
                edits[name] = plan_edit(node_keys, is_wanted=self.is_wanted)
            except UserError as error:
                self._fail(name, error.text)
        return edits

    def _offer(self, names: Sequence[NodeName]) -> bool:
        tell(_OFFER.format(nodes=", ".join(names)))
        if self.is_wanted or self.prompts.is_unattended:
            return True
        with suppress(UserError):  # the end of input declines
            if self.can_ask and self.prompts.confirm(_KEEP, "--key-copy"):
                return True
        tell(_DECLINED.format(command=self.command))
        return False

    def _apply(self, nodes: SshNodes, name: NodeName, keys: RootKeys, edit: Edit, log: AccessLog) -> bool:
        for path in keys.kinds:
            removed = [line.text for line in edit.removed if line.path == path]
            added = edit.added if path == keys.first_file("local") else ()
            if not removed and not added:
                continue
            (answer,) = nodes.ask([RemoteCommand(name, edit_argv(path, removed, added))])
            if not isinstance(answer, CommandResult):
                log.note(name, "key copy interrupted")
                self._fail(name, answer.text)
                return False
            if answer.exit:
                self._fail(name, enrollment.NOT_WRITTEN.format(path=path, host=name, why=answer.stderr.strip()))
                return False
            if removed:
                log.note(name, "key copy removed", removed_key="\n".join(removed))
                tell(_REMOVED.format(node=name, path=path))
            if added:
                log.note(name, "key copy installed", authorized_key="\n".join(added))
        return True

    def _report(self, name: NodeName, keys: RootKeys) -> None:
        findings = [*check_key_copy(name, keys, self.command, wants_copy=self.is_wanted is not False)]
        for finding in findings:
            (tell if finding.level is Severity.GOOD else warn)(finding.text)
            if finding.fix:
                tell(finding.fix)
        if any(finding.level is not Severity.GOOD for finding in findings):
            self._unfinished.append(name)
        elif self.is_wanted and not findings:
            tell(_NOT_NEEDED.format(node=name))

    def _fail(self, name: NodeName, why: Text) -> None:
        warn(_PROBLEM.format(node=name, why=why))
        self._unfinished.append(name)


_OFFER = Text(
    "\nThe bot's key is in /etc/pve, so the bot cannot log in to repair a node whose pve-cluster has stopped. A copy "
    "on the disk of {nodes}, with the same restrictions, prevents that. To revoke the key, you must then delete the "
    "copies too (docs/ssh.md, Remove or replace the key)."
)
_KEEP = Text("Keep a copy of the bot's key on each node?")
_DECLINED = Text("The key was not copied. To copy it, run:\n  {command} --key-copy")
_REMOVED = Text("{node}: removed the previous key copy from {path}")
_PROBLEM = Text("{node}: {why}")
_UNREADABLE = Text("Cannot list root's key files: {why}")
_NO_ORIGINAL = Text("Root's keys in /etc/pve are not available. Check that pve-cluster is running.")
_LOCKOUT = Text(
    "Only the copy admits the bot from {address}, so it was kept. Run init with the node's address to authorize the "
    "key in /etc/pve."
)
_UNFINISHED = Text("The key copy may be out of date on {nodes}. Once the problem is fixed, run:\n  {command}")
_READ_ONLY = Text("The setup is read-only, so the bot gets no copy of a root key.")
_NOT_ROOT = Text("The bot does not log in to {cluster} as root, so it needs no key copy. Root's keys were not checked.")
_NOT_NEEDED = Text("{node}: nothing to copy, because the bot logs in with a certificate or a key outside /etc/pve")
