"""Speak the Model Context Protocol inside a Flask view, with the official SDK.

The server is stateless, so any process of the site can answer any message. The SDK is an
asynchronous ASGI application, which each request runs in an event loop of its own. That loop runs
in the request's thread, so a tool can use Flask's `request` and may block.

The SDK takes about 60 MiB and is slow to import. It is therefore imported by the first request
that needs it, and a site that no assistant uses never loads it.
"""

import asyncio
from functools import cache
from importlib.metadata import version
from typing import TYPE_CHECKING, Any

from flask import Response, request

from ppcfetch.formatting import shorten
from web.assistants.answers import MAX_ANSWER_LENGTH
from web.assistants.tools import INSTRUCTIONS, TOOLS
from web.http.errors import describe_for_assistant
from web.http.visitor import MCP_PATH

if TYPE_CHECKING:
    from mcp.server.lowlevel import Server
    from starlette.types import Message


def answer_request() -> Response:
    """Pass the current request to the SDK, and return its response."""
    headers = []
    for name, value in request.headers:
        if name != "Authorization":  # The SDK needs no key, and so it cannot log one.
            headers.append((name.lower().encode("latin-1"), value.encode("latin-1")))
    return asyncio.run(_run_sdk(headers, request.get_data()))


async def _run_sdk(headers: list[tuple[bytes, bytes]], body: bytes) -> Response:
    from mcp.server.streamable_http_manager import StreamableHTTPSessionManager  # noqa: PLC0415

    incoming = asyncio.Queue[Any]()
    incoming.put_nowait({"type": "http.request", "body": body})
    response = Response()

    async def send(message: Message) -> None:
        if message["type"] == "http.response.start":
            response.status_code = message["status"]
            response.headers.clear()
            for name, value in message["headers"]:
                response.headers.add(name.decode("latin-1"), value.decode("latin-1"))
        else:
            response.data += message.get("body", b"")

    scope = {"type": "http", "method": "POST", "path": MCP_PATH, "headers": headers}
    manager = StreamableHTTPSessionManager(_server(), json_response=True, stateless=True)
    async with manager.run():
        await manager.handle_request(scope, incoming.get, send)
    return response


@cache
def _server() -> Server[Any]:
    """Return the SDK's server, which lists and calls `TOOLS`."""
    from mcp import MCPError, types  # noqa: PLC0415
    from mcp.server.lowlevel import Server  # noqa: PLC0415

    definitions = [types.Tool.model_validate(tool.definition()) for tool in TOOLS.values()]

    async def list_tools(_context: object, _page: object) -> types.ListToolsResult:
        return types.ListToolsResult(tools=definitions)

    async def call_tool(
        _context: object, call: types.CallToolRequestParams
    ) -> types.CallToolResult:
        if call.name not in TOOLS:
            raise MCPError(types.INVALID_PARAMS, f"The tools are: {', '.join(TOOLS)}.")
        try:
            answer = TOOLS[call.name].call(call.arguments or {})
        except Exception as error:  # noqa: BLE001 - a bug is logged, as in any other request
            # The model reads a tool's result, but it may never see an error of the protocol.
            problem = shorten(describe_for_assistant(error), MAX_ANSWER_LENGTH)
            return types.CallToolResult(content=[types.TextContent(text=problem)], is_error=True)
        return types.CallToolResult(content=[types.TextContent(text=answer)])

    return Server(
        "ppcfetch",
        version=version("ppcfetch"),
        instructions=INSTRUCTIONS,
        on_list_tools=list_tools,
        on_call_tool=call_tool,
    )
