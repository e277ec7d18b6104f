"""The checks behind `check --slack`: tokens, scopes, channels and user groups."""

from collections.abc import Iterator
from typing import Any
from urllib.error import URLError

from slack_sdk import WebClient
from slack_sdk.errors import SlackApiError, SlackClientError

from bot.core.action import Finding, Severity
from bot.core.i18n import Text
from bot.slack.api.advice import NO_TOKEN_FIX, advise_manifest_update
from bot.slack.api.errors import ERROR_CODE, UnreadableResponseError, is_socket_mode_off, parse_failure
from bot.slack.api.manifest import MESSAGE_EVENTS, REQUIRED_SCOPES
from bot.slack.api.settings import SlackSettings


def check(client: WebClient, settings: SlackSettings) -> list[Finding]:
    """Run all checks. A failed call becomes a finding and does not stop the checks that are independent of it."""
    return [*_check_bot(client, settings), *_check_socket_mode(client, settings), *_check_options_url(settings)]


def check_tokens(client: WebClient, settings: SlackSettings) -> list[Finding]:
    """Check only the tokens, and return only the failures."""
    findings = [next(_check_bot(client, settings)), *_check_socket_mode(client, settings)]
    return [finding for finding in findings if finding.level is Severity.BAD]


def channel_name(client: WebClient, id_: str) -> str:
    """Return a channel's #name, or its ID if the lookup fails."""
    try:
        channel: dict[str, Any] = client.conversations_info(channel=id_)["channel"]
    except FAILURES:
        return id_
    return f"#{channel.get('name', id_)}"


def _check_bot(client: WebClient, settings: SlackSettings) -> Iterator[Finding]:
    try:
        answer = client.auth_test()
    except FAILURES as error:
        yield _failure_finding(error, NO_TOKEN, NO_TOKEN_FIX, client)
        return
    yield Finding(Severity.GOOD, TOKEN.format(bot=answer["user"], team=answer["team"]))
    header = next((value for name, value in answer.headers.items() if name.lower() == "x-oauth-scopes"), "")
    granted = {scope.strip() for scope in header.split(",")}
    yield _check_scopes(granted)
    yield from _check_message_scopes(granted)
    for channel in sorted(settings.channels):
        yield _check_channel(client, channel, bot=str(answer["user"]))
    for usergroup in sorted({id_ for group in settings.groups.values() for id_ in group.usergroups}):
        yield _check_usergroup(client, usergroup)


def _check_scopes(granted: set[str]) -> Finding:
    missing = sorted(REQUIRED_SCOPES - granted)
    if missing:
        return _bad(NO_SCOPES.format(scopes=", ".join(missing)), advise_manifest_update())
    return Finding(Severity.GOOD, SCOPES_FINE)


def _check_message_scopes(granted: set[str]) -> Iterator[Finding]:
    """Infer the events from their scopes, because a bot token cannot read the app's subscriptions."""
    missing = {event: scope for event, scope in MESSAGE_EVENTS.items() if scope not in granted}
    if missing:
        text = _NO_MESSAGES.format(events=", ".join(missing), scopes=", ".join(missing.values()))
        yield Finding(Severity.WARNING, text, advise_manifest_update())


def _check_socket_mode(client: WebClient, settings: SlackSettings) -> Iterator[Finding]:
    if settings.app_token is None:
        return
    try:
        answer = client.apps_connections_open(app_token=settings.app_token.reveal())
    except FAILURES as error:
        yield _failure_finding(error, NO_SOCKET, NO_SOCKET_FIX, client)
        return
    if is_socket_mode_off(answer.get("response_metadata")):
        yield _bad(_SOCKET_OFF, _SOCKET_OFF_FIX)
    else:
        yield Finding(Severity.GOOD, SOCKET_FINE)


def _check_options_url(settings: SlackSettings) -> Iterator[Finding]:
    """Only a configuration token can read an app's manifest. Socket Mode needs no such URL."""
    if settings.app_token is None:
        yield Finding(Severity.NOTE, _OPTIONS_URL, _OPTIONS_URL_FIX)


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
    has_no_error_code = failure.status == 200 and not ERROR_CODE.fullmatch(failure.reason)
    if has_no_error_code or isinstance(error, UnreadableResponseError):
        return _bad(NO_ANSWER.format(url=client.base_url, reason=NOT_SLACK), NO_ANSWER_FIX)
    if client.proxy and isinstance(error, URLError):
        address = client.proxy.rpartition("@")[2].removeprefix("http://")
        reason = _PROXY_FAILED.format(proxy=address, why=str(error.reason))
        return _bad(NO_ANSWER.format(url=client.base_url, reason=reason), _PROXY_FIX)
    if failure.status != 200:
        return _bad(NO_ANSWER.format(url=client.base_url, reason=failure.reason), NO_ANSWER_FIX)
    return _bad(
        text.format(reason=failure.reason), advise_manifest_update() if failure.reason == "missing_scope" else fix
    )


FAILURES = (SlackApiError, SlackClientError, OSError)
NO_ANSWER = Text("Cannot reach Slack at {url}: {reason}", code="slack.unreachable")
NOT_SLACK = Text("the answer is not from Slack. It may be a proxy's login or error page")
NO_ANSWER_FIX = Text("Allow outbound HTTPS to Slack (firewall, slack.proxy) and try again")
_PROXY_FAILED = Text("{why} (through the proxy {proxy})")
_PROXY_FIX = Text("Check the proxy's address and password, and that it allows Slack. See docs/slack.md.")
TOKEN = Text("Authenticated as {bot} in {team}", code="slack.token-valid")
NO_TOKEN = Text("Slack rejected the bot token: {reason}", code="slack.token-rejected")
SCOPES_FINE = Text("All required scopes are granted", code="slack.scopes-granted")
NO_SCOPES = Text("Scopes missing: {scopes}", code="slack.scopes-missing")
_NO_MESSAGES = Text(
    "Mentions or direct messages get no answer. Bot events to add: {events}. Scopes to add: {scopes}",
    code="slack.messages-unavailable",
)
SOCKET_FINE = Text("Socket Mode is available", code="slack.socket-mode-ready")
NO_SOCKET = Text("Cannot connect in Socket Mode: {reason}", code="slack.socket-mode-failed")
NO_SOCKET_FIX = Text(
    "Generate an app-level token (xapp-…) with connections:write, and enable Socket Mode in the app's settings"
)
_SOCKET_OFF = Text(
    "Socket Mode is switched off in the Slack app's settings, so no command would arrive", code="slack.socket-mode-off"
)
_SOCKET_OFF_FIX = Text("Open the app's settings, and turn on Socket Mode > Enable Socket Mode")
CHANNEL_FINE = Text("The bot is a member of {channel}", code="slack.channel-joined")
NO_CHANNEL = Text("Channel {channel}: {reason}", code="slack.channel-unavailable")
NO_CHANNEL_FIX = Text("Use the ID from the channel's details (C…), and invite the bot if the channel is private")
ARCHIVED = Text("{channel} is archived", code="slack.channel-archived")
ARCHIVED_FIX = Text("Unarchive the channel or configure another one")
NOT_MEMBER = Text("The bot is not in {channel}", code="slack.channel-not-joined")
NOT_MEMBER_FIX = Text("Type /invite @{bot} there")
SHARED = Text("{channel} is shared with another organization", code="slack.channel-external")
SHARED_FIX = Text("Use an internal channel to keep cluster details private")
GROUP_FINE = Text("User group {group}: {count} {count:person|people}", code="slack.group-found")
NO_GROUP = Text("User group {group}: {reason}", code="slack.group-unavailable")
NO_GROUP_FIX = Text(
    "Use the group's ID (S…). User groups need a paid Slack plan; without one, list the members in the config."
)
_OPTIONS_URL = Text(
    "The menu “Find a guest” needs an Options Load URL, which the bot cannot check. Manifests before 0.10.0 have none",
    code="slack.options-url-unchecked",
)
_OPTIONS_URL_FIX = Text(
    "If the menu stays empty, open the app's settings, Interactivity & Shortcuts > Select Menus, and enter the Request URL"
)
