"""The MCP server answers the requests of the programs that its guide names.

None of these programs runs here. Their requests are written after their documentation, their source
and their users' reports, and their addresses and headers are read from the guide.
"""

import json
import re
import shlex
from dataclasses import dataclass, field
from io import StringIO
from pathlib import Path

import pytest

import web.help
from ppcfetch.infrastructure import logs
from tests.support.assistant import ACCEPT, Assistant, message, tool_call
from tests.support.routes import store_examples
from tests.support.site import ADA, DOMAIN, PASSWORD, send

GUIDE = (Path(web.help.__file__).parent / "guides/assistants.md").read_text("utf-8")
LIST_TOOLS = message("tools/list")
NODE_FETCH = ACCEPT | {"User-Agent": "node", "Sec-Fetch-Mode": "cors"}
"""What the official TypeScript SDK sends, on which most of the programs are built."""
N8N_ARGUMENTS = {
    "toolCallId": "call_1",
    "sessionId": "5e55",
    "action": "sendMessage",
    "chatInput": "Who advertises?",
}


@dataclass(frozen=True)
class Client:
    """What one program adds to the protocol."""

    heading: str
    """Its section in the guide."""
    name: str
    version: str = "2025-11-25"
    headers: dict[str, str] = field(default_factory=NODE_FETCH.copy)
    capabilities: dict[str, object] = field(default_factory=dict)
    arguments: dict[str, object] = field(default_factory=dict)
    meta: dict[str, object] = field(default_factory=dict)


CLIENTS = [
    Client("Claude's apps", "claude-ai", headers=ACCEPT | {"Origin": "https://claude.ai"}),
    Client("Claude Desktop with a local site", "claude-ai (via mcp-remote)"),
    Client("Claude Code", "claude-code", capabilities={"roots": {}}, meta={"progressToken": 2}),
    Client(
        "ChatGPT",
        "openai-mcp",
        headers=ACCEPT | {"Origin": "https://chatgpt.com", "User-Agent": "openai-mcp/1.0.0"},
        capabilities={"experimental": {"openai/visibility": {"enabled": True}}},
        arguments={"advertiser": "", "from": "", "to": "", "start": 0},
        meta={"openai/locale": "en-GB"},
    ),
    Client("Gemini CLI", "gemini-cli-mcp-client", arguments={"wait_for_previous": True}),
    Client("Cursor", "cursor-vscode", version="2025-06-18"),
    Client(
        "VS Code",
        "Visual Studio Code",
        headers={"Accept": "text/event-stream, application/json"},
        capabilities={"roots": {"listChanged": True}, "sampling": {}},
    ),
    Client(
        "n8n",
        "@n8n/n8n-nodes-langchain.mcpClientTool",
        version="2025-03-26",
        arguments=N8N_ARGUMENTS | {"format": None, "start": None},
    ),
]
each_client = pytest.mark.parametrize("client", CLIENTS, ids=lambda client: client.heading)


def follow_guide(client, key):
    """Return the path and the headers that a client sends after it was set up as the guide says."""
    section = GUIDE.partition(f"\n### {client.heading}\n")[2].partition("\n#")[0]
    language, pasted = re.search(r"(?s)```(\w+)\n(.*?)```", section).groups()
    if language == "json":
        [servers] = json.loads(pasted).values()
        server = servers["ppcfetch"]
        for name, value in server.get("env", {}).items():
            pasted = pasted.replace(f"${{{name}}}", value)
    elif language == "sh":
        pasted = "\n".join(shlex.split(pasted))

    path = re.search(r"https?://[^/]+(/[\w/]+)", pasted)[1]
    headers = dict(client.headers)
    if re.search(r"Authorization\W+Bearer KEY|Bearer Token: +KEY", pasted):
        headers["Authorization"] = f"Bearer {key}"
    return path.replace("KEY", key), headers


def initialise(client):
    about = {"name": client.name, "version": "1.0.0"}
    return message(
        "initialize",
        protocolVersion=client.version,
        capabilities=client.capabilities,
        clientInfo=about,
    )


@pytest.fixture
def key(site):
    return site.services.keys.create(ADA.id, "reading", may_request=False)


@each_client
def test_a_client_with_a_good_key_gets_its_answer(site, key, client):
    path, headers = follow_guide(client, key)
    program = site.visitor()
    arguments = {"domain": "new.example"} | client.arguments
    call = message("tools/call", name="list_ads", arguments=arguments, _meta=client.meta)
    notification = {"jsonrpc": "2.0", "method": "notifications/initialized"}

    greeting = program.post(path, json=initialise(client), headers=headers)
    headers["MCP-Protocol-Version"] = client.version
    notified = program.post(path, json=notification, headers=headers)
    stream = program.get(path, headers=headers | {"Accept": "text/event-stream"})
    tools = program.post(path, json=LIST_TOOLS, headers=headers)
    answer = program.post(path, json=call, headers=headers)

    assert greeting.json["result"]["protocolVersion"] == client.version
    assert (notified.status_code, stream.status_code) == (202, 405)
    assert len(tools.json["result"]["tools"]) == 7
    assert "new.example was never checked" in answer.json["result"]["content"][0]["text"]


@each_client
def test_a_client_with_a_wrong_key_is_told_so_even_after_it_has_tried_oauth(site, key, client):
    path, headers = follow_guide(client, f"{key}x")
    program = site.visitor()
    registration = {"client_name": client.name, "redirect_uris": ["http://localhost/callback"]}

    refusal = program.post(path, json=initialise(client), headers=headers)
    for document in (f"oauth-protected-resource{path}", "oauth-authorization-server"):
        assert program.get(f"/.well-known/{document}", headers=headers).status_code == 404
    registered = program.post("/register", json=registration, headers=headers)

    assert refusal.status_code == 401
    assert "API key is not valid" in refusal.json["error"]["message"]
    assert registered.status_code == 400
    assert registered.json["error"] == "invalid_client_metadata"
    assert "API key" in registered.json["error_description"]
    assert len(registered.data) < 300
    assert "no-store" in registered.headers["Cache-Control"]


def test_json_registers_nobody_and_the_form_still_does(site):
    fields = {"email": "new@mail.example", "password": PASSWORD}
    count_users = "SELECT count(*) FROM users"

    assert site.visitor().post("/register", json=fields).status_code == 400
    assert site.run(count_users) == [(3,)]
    assert send(site.visitor(), "/register", **fields).status_code == 303
    assert site.run(count_users) == [(4,)]


@pytest.mark.parametrize("origin", ["https://other.example", "http://other.example", "null"])
def test_a_page_of_another_site_learns_nothing_without_a_key(site, origin):
    site.services.lists.create(ADA.id, "Secret clients", [DOMAIN])
    browser = site.signed_in()
    headers = ACCEPT | {"Origin": origin, "Sec-Fetch-Site": "cross-site"}
    preflight = headers | {"Access-Control-Request-Method": "POST"}

    for path in ("/mcp", "/mcp/"):
        response = browser.post(path, json=tool_call("list_lists"), headers=headers)
        anonymous = site.visitor().post(path, json=tool_call("list_lists"), headers=headers)
        permission = browser.options(path, headers=preflight)

        assert (response.status_code, response.data) == (401, anonymous.data)
        for name, _value in (*response.headers, *permission.headers):
            assert not name.startswith("Access-Control")


def test_only_an_https_origin_may_use_a_key(site, key):
    def status(**headers):
        return site.visitor().post(f"/mcp/{key}", json=LIST_TOOLS, headers=ACCEPT | headers)

    cross_site = {"Sec-Fetch-Site": "cross-site"}

    assert status(Origin="https://other.example", **cross_site).status_code == 200
    assert status(Origin="http://other.example", **cross_site).status_code == 403
    assert status(Origin="http://https.example").status_code == 403
    assert status(**cross_site).status_code == 403


def test_a_trailing_slash_changes_nothing(site, key):
    writing = site.services.keys.create(ADA.id, "writing", may_request=True)
    stream = StringIO()
    logs.configure(stream=stream)

    def status(path, **headers):
        return site.visitor().post(path, json=LIST_TOOLS, headers=ACCEPT | headers).status_code

    assert status("/mcp/", Authorization=f"Bearer {writing}") == 200
    assert status(f"/mcp/{key}/") == 200
    assert status("/mcp/") == 401
    assert status(f"/mcp/{key}x/") == 401
    assert status(f"/mcp/{writing}/") == 403
    assert status(f"/mcp/{writing}/", Authorization=f"Bearer {key}") == 403
    site.run("UPDATE users SET disabled_at = now()")
    assert status(f"/mcp/{key}/") == 401
    assert key not in stream.getvalue()


def test_the_schemas_have_only_what_every_maker_of_models_accepts(site):
    tools = Assistant.of(site, ADA).send(LIST_TOOLS)["result"]["tools"]

    for tool in tools:
        schema = tool["inputSchema"]
        assert schema.keys() <= {"type", "properties", "required"}
        assert set(schema.get("required", ())) <= schema["properties"].keys()
        for name, argument in schema["properties"].items():
            assert argument.keys() <= {"type", "description", "enum"}
            assert argument["type"] in {"string", "integer"}
            assert all(argument.get("enum", ()))
            assert ("YYYY-MM-DD" in str(argument)) == (name in {"from", "to", "since"})
        assert "no spend, keywords or clicks" in tool["description"]
    assert tools[1]["inputSchema"]["properties"]["format"]["enum"] == ["text", "image", "video"]


@pytest.mark.proof
def test_a_blank_optional_argument_counts_as_absent(site):
    store_examples(site)
    assistant = Assistant.of(site, ADA)
    values = {"domain": DOMAIN.name, "query": "blue", "list_id": 5}

    for tool in assistant.send(LIST_TOOLS)["result"]["tools"][:-1]:
        schema = tool["inputSchema"]
        required = {name: values[name] for name in schema.get("required", ())}
        expected = assistant.ask(tool["name"], **required)

        for blank in ("", " ", None, 0):
            arguments = dict.fromkeys(schema["properties"], blank) | required
            assert assistant.ask(tool["name"], **arguments) == expected


def test_a_misspelt_or_missing_argument_is_refused_and_the_api_stays_strict(site):
    assistant = Assistant.of(site, ADA)

    for value in ("AR1", "", None):
        assert "advertizer" in assistant.refusal("list_ads", domain="a.example", advertizer=value)
    assert "advertiser" in assistant.refusal("list_ads", domain="a.example", advertiser="Oak")
    assert "query" in assistant.refusal("search", query="")
    assert "list_id" in assistant.refusal("get_list", list_id=0)
    assert "list_id" in assistant.refusal("get_news", list_id=10**30)
    for query in ("wait_for_previous=true", "toolCallId=1", "advertiser="):
        address = f"/api/v1/domains/a.example/ads?{query}"
        assert assistant.browser.get(address, headers=assistant.headers).status_code == 422
