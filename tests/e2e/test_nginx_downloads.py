"""Through the project's nginx, a download is whole or ends with an error."""

import re
from contextlib import closing

import httpx
import pytest

from tests.support.servers.daemons import daemons, program
from tests.support.servers.link import Link, dial_tcp, tcp_listener
from tests.support.source import ROOT

pytestmark = pytest.mark.proof

DOMAIN = "ads-1000.example"
CONFIGURATION = """
daemon off; master_process off; pid pid; events {{}}
http {{
    access_log off;
    client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .; uwsgi_temp_path .;
    scgi_temp_path .;
    {server}
}}
"""


def server_of(file, port, site_port):
    """Return a shipped configuration without TLS, on a port of loopback."""
    text = (ROOT / "deploy" / file).read_text("utf-8").replace(":8000", f":{site_port}")
    if "server {" in text:
        text = re.sub(r"(?m)^ *(listen|ssl_).*", "", text.rpartition("server {")[0])
    else:
        text = f"server {{\n{text.replace('/ads/', '/')}}}"
    return text.replace("server {", f"server {{ listen 127.0.0.1:{port};")


def test_a_download_that_breaks_off_is_an_error(deployment):
    deployment.start_worker()
    deployment.ask(DOMAIN)
    client = deployment.visitor().client
    deployment.wait_for_end(DOMAIN)
    listener = tcp_listener()
    with daemons() as prepare, closing(Link(listener, dial_tcp(client.base_url.port))) as link:
        for file in ("nginx.conf", "nginx-path.conf"):
            nginx = prepare(file)
            server = server_of(file, nginx.port, listener.getsockname()[1])
            conf = nginx.write("conf", CONFIGURATION.format(server=server))
            nginx.start(program("nginx"), "-p", nginx.folder, "-e", "stderr", "-c", conf)
            download = f"http://127.0.0.1:{nginx.port}/domains/{DOMAIN}/ads.csv"
            plain = {"Accept-Encoding": "identity"}
            whole = client.get(download, headers=plain).content
            assert len(whole.splitlines()) == 1001

            link.spoil("cut", len(whole) // 2)

            with pytest.raises(httpx.RemoteProtocolError):
                client.get(download, headers=plain)
            link.heal(drop=True)
