"""With the manual's lines for a CDN, the shipped nginx passes each visitor's own address on."""

import re

import httpx
import pytest

from tests.e2e.test_nginx_downloads import CONFIGURATION, server_of
from tests.support.servers.daemons import daemons, program
from tests.support.source import ROOT

pytestmark = pytest.mark.proof

VISITOR = "203.0.113.7"
SITE = "server {{ listen 127.0.0.1:{port}; return 200 $http_x_forwarded_for; }}"


@pytest.mark.parametrize("file", ["nginx.conf", "nginx-path.conf"])
@pytest.mark.parametrize(("cdn", "seen"), [("127.0.0.1", VISITOR), ("192.0.2.1", "127.0.0.1")])
def test_only_the_cdn_may_name_the_visitor(file: str, cdn: str, seen: str) -> None:
    manual = (ROOT / "docs/install.md").read_text("utf-8")
    [lines] = re.findall(r"```nginx\n(set_real_ip_from[^`]+)", manual)
    with daemons() as prepare:
        nginx, site_port = prepare("nginx"), prepare("site").port
        proxy = server_of(file, nginx.port, site_port)
        proxy = proxy.replace("server {", "server {\n" + lines.replace("198.51.100.0/24", cdn))
        conf = nginx.write("conf", CONFIGURATION.format(server=proxy + SITE.format(port=site_port)))
        nginx.start(program("nginx"), "-p", nginx.folder, "-e", "stderr", "-c", conf)

        # A CDN appends the visitor's address to whatever the visitor has sent, and perhaps its own.
        for appended in (VISITOR, f"{VISITOR}, {cdn}"):
            headers = {"X-Forwarded-For": f"192.0.2.99, {appended}"}
            url = f"http://127.0.0.1:{nginx.port}/"
            assert httpx.get(url, headers=headers, trust_env=False).text == seen
