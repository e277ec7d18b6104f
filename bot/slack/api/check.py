"""The checks behind `check --slack`: tokens, scopes, channels and user groups."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from slack_sdk import WebClient
from slack_sdk.errors import SlackApiError, SlackClientError

from bot.core.action import Finding, Severity
from bot.core.i18n import Text
from bot.slack.api.errors import parse_failure
from bot.slack.api.manifest import BOT_SCOPES
from bot.slack.api.settings import SlackSettings


def check(client: WebClient, settings: SlackSettings) -> list[Finding]:
    """Run all checks. A failed call becomes a finding and does not stop the checks that are independent of it."""
    return [*_check_bot(client, settings), *_check_socket_mode(client, settings)]


def check_tokens(client: WebClient, settings: SlackSettings) -> list[Finding]:
    """Check only the tokens, and return only the failures."""
    found = [next(_check_bot(client, settings)), *_check_socket_mode(client, settings)]
    return [finding for finding in found if finding.level is Severity.BAD]


def _check_bot(client: WebClient, settings: SlackSettings) -> Iterator[Finding]:
    try:
        answer = client.auth_test()
    except FAILURES as error:
        yield _failure_finding(error, NO_TOKEN, NO_TOKEN_FIX, client)
        return
    yield Finding(Severity.GOOD, TOKEN.format(bot=answer["user"], team=answer["team"]))
    yield _check_scopes(next((value for name, value in answer.headers.items() if name.lower() == "x-oauth-scopes"), ""))
    for channel in sorted(settings.channels):
        yield _check_channel(client, channel, bot=str(answer["user"]))
    for usergroup in sorted({id_ for group in settings.groups.values() for id_ in group.usergroups}):
        yield _check_usergroup(client, usergroup)


def _check_scopes(granted: str) -> Finding:
    missing = sorted(set(BOT_SCOPES) - {scope.strip() for scope in granted.split(",")})
    if missing:
        return _bad(NO_SCOPES.format(scopes=", ".join(missing)), NO_SCOPES_FIX)
    return Finding(Severity.GOOD, SCOPES_FINE)


def _check_socket_mode(client: WebClient, settings: SlackSettings) -> Iterator[Finding]:
    if settings.app_token is None:
        return
    try:
        client.apps_connections_open(app_token=settings.app_token.reveal())
        yield Finding(Severity.GOOD, SOCKET_FINE)
    except FAILURES as error:
        yield _failure_finding(error, NO_SOCKET, NO_SOCKET_FIX, client)


def _check_channel(client: WebClient, id_: str, *, bot: str) -> Finding:
    try:
        channel: dict[str, Any] = client.conversations_info(channel=id_)["channel"]
    except FAILURES as error:
        return _failure_finding(error, NO_CHANNEL.format(channel=id_), NO_CHANNEL_FIX, client)
    name = f"#{channel.get('name', id_)}"
    if channel.get("is_archived"):
        return _bad(ARCHIVED.format(channel=name), ARCHIVED_FIX)
    if channel.get("is_ext_shared") or channel.get("is_pending_ext_shared"):
        return _bad(SHARED.format(channel=name), SHARED_FIX)
    if not channel.get("is_member"):
        return _bad(NOT_MEMBER.format(channel=name), NOT_MEMBER_FIX.format(bot=bot))
    return Finding(Severity.GOOD, CHANNEL_FINE.format(channel=name))


def _check_usergroup(client: WebClient, id_: str) -> Finding:
    try:
        users = client.usergroups_users_list(usergroup=id_)["users"]
    except FAILURES as error:
        return _failure_finding(error, NO_GROUP.format(group=id_), NO_GROUP_FIX, client)
    return Finding(Severity.GOOD, GROUP_FINE.format(group=id_, count=len(users)))


def _bad(text: Text, fix: Text) -> Finding:
    return Finding(Severity.BAD, text, fix)


def _failure_finding(error: Exception, text: Text, fix: Text, client: WebClient) -> Finding:
    """Describe a failed call. Slack rejects with HTTP 200, so another status does not point to a wrong token or ID."""
    failure = parse_failure(error)
    if failure.status != 200:
        return _bad(NO_ANSWER.format(url=client.base_url, reason=failure.reason), NO_ANSWER_FIX)
    return _bad(text.format(reason=failure.reason), NO_SCOPES_FIX if failure.reason == "missing_scope" else fix)


FAILURES = (SlackApiError, SlackClientError, OSError)
NO_ANSWER = Text(
    code="slack.unreachable", en="Slack does not answer at {url}: {reason}", fr="Slack ne répond pas à {url} : {reason}"
)
NO_ANSWER_FIX = Text(
    en="Let this machine reach it over HTTPS (firewall, HTTPS_PROXY), then check again",
    fr="Laissez cette machine l'atteindre en HTTPS (pare-feu, HTTPS_PROXY), puis vérifiez à nouveau",
)
TOKEN = Text(
    code="slack.token-valid",
    en="Slack knows the bot as {bot} in {team}",
    fr="Slack connaît le bot sous le nom {bot} dans {team}",
)
NO_TOKEN = Text(
    code="slack.token-rejected",
    en="Slack does not take the bot token: {reason}",
    fr="Slack n'accepte pas le jeton du bot : {reason}",
)
NO_TOKEN_FIX = Text(
    en="Copy the Bot User OAuth Token (xoxb-…) of the installed app to where slack.bot_token points",
    fr="Copiez le Bot User OAuth Token (xoxb-…) de l'app installée là où pointe slack.bot_token",
)
SCOPES_FINE = Text(
    code="slack.scopes-granted",
    en="All scopes of the manifest are granted",
    fr="Toutes les permissions du manifeste sont accordées",
)
NO_SCOPES = Text(code="slack.scopes-missing", en="Scopes missing: {scopes}", fr="Permissions manquantes : {scopes}")
NO_SCOPES_FIX = Text(
    en="Put the manifest of this version into the app's settings and reinstall it: pve-cluster-bot manifest",
    fr="Mettez le manifeste de cette version dans les réglages de l'app et réinstallez-la : pve-cluster-bot manifest",
)
SOCKET_FINE = Text(code="slack.socket-mode-ready", en="Socket Mode can be opened", fr="Le Socket Mode peut être ouvert")
NO_SOCKET = Text(
    code="slack.socket-mode-failed",
    en="Socket Mode cannot be opened: {reason}",
    fr="Le Socket Mode ne peut pas être ouvert : {reason}",
)
NO_SOCKET_FIX = Text(
    en="Make an app-level token (xapp-…) with connections:write, and enable Socket Mode in the app's settings",
    fr="Créez un jeton d'app (xapp-…) avec connections:write, et activez le Socket Mode dans les réglages de l'app",
)
CHANNEL_FINE = Text(code="slack.channel-joined", en="{channel}: the bot is in it", fr="{channel} : le bot y est")
NO_CHANNEL = Text(code="slack.channel-unavailable", en="Channel {channel}: {reason}", fr="Canal {channel} : {reason}")
NO_CHANNEL_FIX = Text(
    en="Use the id from the channel's details (C…), and invite the bot if the channel is private",
    fr="Utilisez l'identifiant du canal (C…) et invitez le bot si le canal est privé",
)
ARCHIVED = Text(code="slack.channel-archived", en="{channel} is archived", fr="{channel} est archivé")
ARCHIVED_FIX = Text(
    en="Unarchive it, or name another channel in the configuration",
    fr="Désarchivez-le, ou nommez un autre canal dans la configuration",
)
NOT_MEMBER = Text(
    code="slack.channel-not-joined", en="The bot is not in {channel}", fr="Le bot n'est pas dans {channel}"
)
NOT_MEMBER_FIX = Text(en="Type /invite @{bot} there", fr="Tapez-y /invite @{bot}")
SHARED = Text(
    code="slack.channel-external",
    en="{channel} is shared with another organisation",
    fr="{channel} est partagé avec une autre organisation",
)
SHARED_FIX = Text(
    en="Choose a channel of your own: what is said of a cluster is not for others",
    fr="Choisissez un canal à vous : ce qui est dit d'un cluster ne regarde pas les autres",
)
GROUP_FINE = Text(
    code="slack.group-found",
    en="User group {group}: {count} {count:person|people}",
    fr="Groupe {group} : {count} {count:personne|personnes}",
)
NO_GROUP = Text(code="slack.group-unavailable", en="User group {group}: {reason}", fr="Groupe {group} : {reason}")
NO_GROUP_FIX = Text(
    en="Use the group's id (S…); without a paid Slack plan list the people in the configuration instead",
    fr="Utilisez l'identifiant du groupe (S…) ; sans abonnement Slack payant, nommez les personnes dans la configuration",
)
