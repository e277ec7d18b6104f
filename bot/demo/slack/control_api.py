"""The /sim/* endpoints through which the page and scripts act as users. They need the token and a loopback host."""

import asyncio
import json
from collections.abc import AsyncIterator, Awaitable, Callable
from dataclasses import dataclass
from hmac import compare_digest
from typing import Any, Protocol

from starlette.requests import Request
from starlette.responses import JSONResponse, Response, StreamingResponse
from starlette.routing import BaseRoute, Route

from bot.demo.slack.block_actions import NoSuchElementError
from bot.demo.slack.faults import Faults
from bot.demo.slack.methods.files import file_json
from bot.demo.slack.people import Object
from bot.demo.slack.traffic_log import TrafficLog
from bot.demo.slack.user_actions import ImpossibleActionError, UserActions, message_json, view_json
from bot.demo.slack.workspace import Workspace

LOOPBACK = {"127.0.0.1", "localhost", "[::1]"}
IMAGE_SIGNATURES = {b"\x89PNG\r\n": "image/png", b"\xff\xd8\xff": "image/jpeg", b"GIF8": "image/gif"}
type Endpoint = Callable[[Request], Awaitable[Response]]


class GuestAdder(Protocol):
    def __call__(self, cluster: str, *, has_backup_only: bool) -> None: ...


@dataclass(frozen=True)
class NodeControls:
    """Callbacks into the simulated nodes. `state` is served as `cluster`; the others raise `ValueError` on bad input."""

    state: Callable[[], Object] = dict
    power: Callable[[str, str], None] | None = None
    link: Callable[[str, int, bool], None] | None = None
    add_guests: GuestAdder | None = None
    service: Callable[[str, str, bool], None] | None = None
    allow_routine: Callable[[], None] | None = None
    guest_fault: Callable[[int, str, bool], None] | None = None
    storage: Callable[[str, str, bool], None] | None = None


@dataclass
class ControlApi:
    acts: UserActions
    faults: Faults
    nodes: NodeControls
    token: str
    wire: TrafficLog
    commands: tuple[Object, ...] = ()

    @property
    def workspace(self) -> Workspace:
        return self.acts.workspace

    def routes(self) -> list[BaseRoute]:
        posts: dict[str, Callable[[Object], Awaitable[Object]]] = {
            "slash": self._slash,
            "message": self._message,
            "click": self._click,
            "suggest": lambda body: self.acts.suggest(body["user"], body, body["action_id"], body.get("value", "")),
            "submit": lambda body: self.acts.submit(body["user"], body["view_id"], body.get("values") or {}),
            "close": lambda body: self.acts.close(body["user"], body["view_id"]),
            "open_home": lambda body: self.acts.open_home(body["user"], **_wait(body)),
            "fault": self._fault,
            "node": self._node,
            "link": self._link,
            "service": self._service,
            "storage": self._storage,
            "guests": self._guests,
            "guest_fault": self._guest_fault,
            "routine": self._routine,
        }
        routes: list[BaseRoute] = [
            Route(f"/sim/{name}", self._guarded(_json_endpoint(act)), methods=["POST"]) for name, act in posts.items()
        ]
        return [
            *routes,
            Route("/sim/state", self._guarded(self._state), methods=["GET"]),
            Route("/sim/wire", self._guarded(self._wire), methods=["GET"]),
            Route("/sim/commands", self._guarded(self._commands), methods=["GET"]),
            Route("/sim/events", self._guarded(self._events), methods=["GET"]),
            Route("/sim/file/{id}", self._guarded(self._file), methods=["GET"]),
        ]

    def state(self) -> Object:
        workspace = self.workspace
        return {
            "users": [person.to_json(locale=True) | {"about": person.about} for person in workspace.people.values()],
            "channels": [
                channel.to_json() | {"name": channel.name, "members": sorted(channel.members)}
                for channel in workspace.channels.values()
            ],
            "usergroups": [
                {"id": group.id, "handle": group.handle, "users": list(group.users)}
                for group in workspace.groups.values()
            ],
            "messages": [message_json(message) for message in workspace.messages],
            "views": [view_json(view) for view in workspace.views.values()],
            "files": [
                file_json(file) | {"channel": file.channel}
                for file in workspace.files.values()
                if file.content is not None
            ],
            "faults": self.faults.to_json(),
            "cluster": self.nodes.state(),
        }

    def _guarded(self, endpoint: Endpoint) -> Endpoint:
        async def guarded(request: Request) -> Response:
            refusal = self._refusal(request)
            return JSONResponse({"error": refusal}, 403) if refusal else await endpoint(request)

        return guarded

    def _refusal(self, request: Request) -> str:
        """Return why a request is rejected, or "". The Host and Origin checks keep other websites out."""
        host = request.headers.get("host", "")
        if host.rpartition(":")[0] not in LOOPBACK:
            return "wrong Host"
        if request.headers.get("origin", f"http://{host}") != f"http://{host}":
            return "wrong Origin"
        return "" if compare_digest(_token(request).encode(), self.token.encode()) else "wrong token"

    async def _state(self, _request: Request) -> Response:
        return JSONResponse(self.state())

    async def _wire(self, request: Request) -> Response:
        """Serve the traffic log entries after number `since`."""
        since = request.query_params.get("since", "")
        return JSONResponse({"wire": self.wire.since(int(since) if since.isdecimal() else 0)})

    async def _commands(self, _request: Request) -> Response:
        return JSONResponse({"commands": self.commands})

    async def _file(self, request: Request) -> Response:
        """Serve an uploaded file as an image or as plain text."""
        file = self.workspace.files.get(request.path_params["id"])
        if file is None or file.content is None:
            return JSONResponse({"error": "no such file"}, 404)
        kind = {"X-Content-Type-Options": "nosniff", "Cache-Control": "no-store"}
        return Response(file.content, media_type=_media_type(file.content), headers=kind)

    async def _events(self, _request: Request) -> Response:
        return StreamingResponse(self._changes(), media_type="text/event-stream", headers={"Cache-Control": "no-store"})

    async def _changes(self) -> AsyncIterator[str]:
        changes = self.workspace.changes
        count = changes.count
        yield "retry: 1000\n\n"
        while not changes.closed:
            count = await changes.since(count)
            yield f"data: {count}\n\n"

    async def _slash(self, body: Object) -> Object:
        return await self.acts.slash(body["user"], body["channel"], body.get("text", ""), **_wait(body))

    async def _message(self, body: Object) -> Object:
        return await self.acts.write(body["user"], body, body["text"], **_wait(body))

    async def _click(self, body: Object) -> Object:
        return await self.acts.click(body["user"], body, body["action_id"], body.get("value"), **_wait(body))

    async def _fault(self, body: Object) -> Object:
        self.faults.switch(body["name"], on=bool(body["on"]), times=int(body.get("times", -1)))
        self.workspace.changes.notify()
        return {"faults": self.faults.to_json()}

    async def _node(self, body: Object) -> Object:
        if self.nodes.power is None:
            raise ImpossibleActionError("there are no simulated nodes here")
        await asyncio.to_thread(self.nodes.power, body["node"], body["power"])
        return self._cluster()

    async def _link(self, body: Object) -> Object:
        if self.nodes.link is None:
            raise ImpossibleActionError("there are no simulated nodes here")
        await asyncio.to_thread(self.nodes.link, body["node"], int(body["link"]), bool(body["up"]))
        return self._cluster()

    async def _service(self, body: Object) -> Object:
        if self.nodes.service is None:
            raise ImpossibleActionError("there are no simulated nodes here")
        await asyncio.to_thread(self.nodes.service, body["node"], body["name"], bool(body["runs"]))
        return self._cluster()

    async def _storage(self, body: Object) -> Object:
        if self.nodes.storage is None:
            raise ImpossibleActionError("there are no simulated nodes here")
        await asyncio.to_thread(self.nodes.storage, body["node"], body["name"], bool(body["full"]))
        return self._cluster()

    async def _guests(self, body: Object) -> Object:
        if self.nodes.add_guests is None:
            raise ImpossibleActionError("there are no simulated nodes here")
        await asyncio.to_thread(self.nodes.add_guests, body["cluster"], has_backup_only=bool(body.get("backup_only")))
        return self._cluster()

    async def _guest_fault(self, body: Object) -> Object:
        if self.nodes.guest_fault is None:
            raise ImpossibleActionError("there are no simulated nodes here")
        await asyncio.to_thread(self.nodes.guest_fault, int(body["vmid"]), body["name"], bool(body["on"]))
        return self._cluster()

    async def _routine(self, _body: Object) -> Object:
        if self.nodes.allow_routine is None:
            raise ImpossibleActionError("there is no bot to configure here")
        await asyncio.to_thread(self.nodes.allow_routine)
        return self._cluster()

    def _cluster(self) -> Object:
        self.workspace.changes.notify()
        return {"cluster": self.nodes.state()}


def _media_type(content: bytes) -> str:
    """Detect images by signature, since names can lie. Anything else is plain text, so it cannot run as a page."""
    return next(
        (kind for start, kind in IMAGE_SIGNATURES.items() if content.startswith(start)), "text/plain; charset=utf-8"
    )


def _wait(body: Object) -> dict[str, Any]:
    return {"wait_s": float(body["wait_s"])} if "wait_s" in body else {}


def _json_endpoint(act: Callable[[Object], Awaitable[Object]]) -> Endpoint:
    async def posted(request: Request) -> Response:
        try:
            body = json.loads(await request.body())
            return JSONResponse(await act(body))
        except (ImpossibleActionError, NoSuchElementError) as error:
            return JSONResponse({"error": str(error)}, 404)
        except (KeyError, TypeError, ValueError) as error:
            return JSONResponse({"error": f"malformed request: {error}"}, 400)

    return posted


def _token(request: Request) -> str:
    """Read the token from X-Sim-Token, a bearer header or the query string."""
    bearer = request.headers.get("authorization", "").removeprefix("Bearer ")
    return request.headers.get("x-sim-token") or bearer or request.query_params.get("token") or ""
