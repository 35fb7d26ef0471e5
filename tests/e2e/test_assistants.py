"""The official MCP client uses the site under gunicorn, directly and behind our nginx files."""

import asyncio
import re

import httpx2
import pytest
from mcp import Client
from mcp.client.streamable_http import streamable_http_client

from tests.e2e.test_nginx_downloads import CONFIGURATION, server_of
from tests.support.servers.daemons import daemons, program
from tests.support.site import ADA, open_test_site
from tests.support.source import ROOT
from tests.support.waiting import PATIENCE, wait_until

pytestmark = pytest.mark.proof

DOMAIN = "ads-30.example"
ERAS = {"legacy": "2025-11-25", "auto": "2026-07-28"}


def ask(url, mode, tool, **headers):
    """Return the protocol's version, the number of tools, and one tool's answer about `DOMAIN`."""

    async def talk():
        http = httpx2.AsyncClient(headers=headers, trust_env=False, timeout=PATIENCE)
        async with http, Client(streamable_http_client(url, http_client=http), mode=mode) as client:
            tools = await client.list_tools()
            result = await client.call_tool(tool, {"domain": DOMAIN})
            return client.protocol_version, len(tools.tools), result.content[0].text

    return asyncio.run(talk())


def test_an_assistant_checks_a_domain_and_reads_it_in_both_eras(deployment):
    deployment.start_worker()
    site = deployment.start_site()
    visitor = deployment.visitor()
    header = {"Authorization": f"Bearer {visitor.create_key()}"}
    url = f"{deployment.site}/mcp"

    assert "never checked" in ask(url, "auto", "get_domain", **header)[2]
    assert "is requested" in ask(url, "legacy", "request_check", **header)[2]
    deployment.wait_for_end(DOMAIN)

    for mode, version in ERAS.items():
        used_version, tool_count, answer = ask(url, mode, "get_domain", **header)
        assert (used_version, tool_count) == (version, 7)
        assert re.search(rf"\d+ Google ads? to {DOMAIN}", answer)
    assert [event for event in site.events() if event["level"] != "info"] == []


@pytest.mark.parametrize(("file", "path"), [("nginx.conf", ""), ("nginx-path.conf", "/ads")])
def test_a_key_in_the_address_works_behind_nginx_and_is_in_no_log(deployment, file, path):
    with open_test_site(deployment.database, deployment.redis) as stored:
        stored.clear()
        key = stored.services.keys.create(ADA.id, "assistant", may_request=False)
    with daemons() as prepare:
        nginx = prepare(file)
        address = f"http://127.0.0.1:{nginx.port}{path}"
        site = deployment.start_site(PPCFETCH_SITE_URL=address, PPCFETCH_PROXY_HOPS="1")
        server = server_of(file, nginx.port, deployment.site.rpartition(":")[2])
        server = server.replace("location / {\n    client", "location /ads/ {\n    client")
        conf = nginx.write("conf", CONFIGURATION.format(server=server))
        nginx.start(program("nginx"), "-p", nginx.folder, "-e", "stderr", "-c", conf)

        for mode, version in ERAS.items():
            used_version, _tool_count, answer = ask(f"{address}/mcp/{key}", mode, "get_domain")

            assert used_version == version
            assert answer.endswith(f"://127.0.0.1:{nginx.port}{path}/domains/{DOMAIN}")
    assert '"route": "/mcp/<key>"' in site.log.read_text("utf-8")
    assert key not in site.log.read_text("utf-8")


def test_a_search_for_oauth_puts_no_key_into_the_log_of_the_surrounding_website():
    ours = (ROOT / "deploy/nginx-path.conf").read_text("utf-8")
    documents = ("oauth-protected-resource", "oauth-authorization-server", "openid-configuration")
    with daemons() as prepare:
        nginx = prepare("nginx")
        log = nginx.folder / "website.log"
        server = f"""server {{
            listen 127.0.0.1:{nginx.port}; access_log {log}; error_log {log};
            error_page 404 /missing; location = /missing {{ return 404 "Missing"; }}
            {ours}
        }}"""
        conf = nginx.write("conf", CONFIGURATION.format(server=server))
        nginx.start(program("nginx"), "-p", nginx.folder, "-e", "stderr", "-c", conf)

        paths = [f"/.well-known/{document}/ads/mcp/SECRET" for document in documents]
        for path in (*paths, "/last-page"):
            url = f"http://127.0.0.1:{nginx.port}{path}"
            assert httpx2.get(url, trust_env=False, timeout=PATIENCE).status_code == 404

        wait_until(lambda: "GET /last-page" in log.read_text("utf-8"), describe="a page is logged")
        assert "SECRET" not in log.read_text("utf-8")
