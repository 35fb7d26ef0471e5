"""A page of another site learns nothing from the MCP server, even in a signed-in browser."""

import threading

import pytest
from flask import request, request_finished
from werkzeug.serving import make_server
from werkzeug.wrappers import Response

from tests.browser.conftest import SilentHandler
from tests.support.assistant import ACCEPT, tool_call

pytestmark = pytest.mark.proof

CALL_TOOL = """async ([url, mode, headers, call]) => {
    const options = {method: "POST", credentials: "include", mode, headers};
    try {
        const response = await fetch(url, {...options, body: JSON.stringify(call)});
        return await response.text();
    } catch {
        return "";
    }
}"""


@pytest.fixture
def other_site():
    """The address of an empty https page. To a browser, 127.0.0.1 is not the site localhost."""
    empty_page = Response("<title>Another site</title>", mimetype="text/html")
    server = make_server(
        "127.0.0.1",
        0,
        empty_page,
        threaded=True,
        request_handler=SilentHandler,
        ssl_context="adhoc",
    )
    threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
    yield f"https://127.0.0.1:{server.server_port}"
    server.shutdown()
    server.server_close()


def test_a_cookie_does_not_open_the_mcp_server_to_another_site(window, site, address, other_site):
    page = window(ignore_https_errors=True)
    token = site.signed_in().get_cookie("session").value
    # The site's own cookie has SameSite=Lax. It would not be sent, and the test would prove less.
    name = f"session-{address.rpartition(':')[2]}"
    cookie = {"name": name, "value": token, "domain": "localhost", "path": "/"}
    page.context.add_cookies([cookie | {"sameSite": "None", "secure": True}])
    assert page.goto(f"{address}/account").url == f"{address}/account"
    page.goto(other_site)
    posts = []

    def record_post(_app, response):
        if request.method == "POST":
            posts.append((request.origin, request.cookies.get(name), response.status_code))

    headers, call = ACCEPT | {"Content-Type": "application/json"}, tool_call("list_lists")
    with request_finished.connected_to(record_post, site.app):
        for mode in ("cors", "no-cors"):
            assert page.evaluate(CALL_TOOL, [f"{address}/mcp", mode, headers, call]) == ""

    # With "cors", the browser first asks for permission, gets none, and posts nothing.
    assert posts == [(other_site, token, 401)]
