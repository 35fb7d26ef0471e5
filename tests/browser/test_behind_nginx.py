"""The whole product behind Debian's nginx, over https and under a path."""

import subprocess

import pytest
from playwright.sync_api import expect

from tests.browser.test_filling_page import CARDS
from tests.support.servers.daemons import daemons, program
from tests.support.site import PASSWORD
from tests.support.source import ROOT

pytestmark = pytest.mark.proof

DOMAIN = "ads-130.example"
CONFIGURATION = """
daemon off; master_process off; pid pid; events {{}}
http {{
    access_log access.log;
    client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .; uwsgi_temp_path .;
    scgi_temp_path .;
    server {{
        listen 127.0.0.1:{port} ssl;
        ssl_certificate both.pem;
        ssl_certificate_key both.pem;
        location / {{ return 410; }}
        {ours}
    }}
}}
"""
CERTIFICATE = "req -x509 -newkey ec -pkeyopt group:prime256v1 -nodes -subj /CN=localhost -keyout -"


@pytest.fixture
def nginx(deployment):
    with daemons() as prepare:
        proxy = prepare("nginx")
        deployment.start_site(
            PPCFETCH_SITE_URL=f"https://localhost:{proxy.port}/ads",
            PPCFETCH_HTTPS="true",
            PPCFETCH_PROXY_HOPS="1",
        )
        pem = subprocess.check_output([program("openssl"), *CERTIFICATE.split()], text=True)
        proxy.write("both.pem", pem)
        ours = (ROOT / "deploy/nginx-path.conf").read_text("utf-8")
        ours = ours.replace("http://127.0.0.1:8000", deployment.site)
        file = proxy.write("conf", CONFIGURATION.format(port=proxy.port, ours=ours))
        yield proxy.start(program("nginx"), "-p", proxy.folder, "-e", "stderr", "-c", file)


def test_a_person_signs_in_sees_a_domain_fill_and_shares_a_report(window, deployment, nginx):
    site, failed = f"https://localhost:{nginx.port}/ads", []
    page, client = window(ignore_https_errors=True), window(ignore_https_errors=True)
    for one in (page, client):
        one.on("response", lambda answer: answer.status < 400 or failed.append(answer.url))
    page.goto(f"{site}/register")
    for button in ("Register", "Sign in"):
        page.get_by_label("E-mail address").fill("ann@mail.example")
        page.get_by_label("Password").fill(PASSWORD)
        page.get_by_role("main").get_by_role("button", name=button).click()
        if button == "Register":
            page.get_by_role("button", name="Sign out").click()
            page.get_by_role("link", name="Sign in").first.click()
    expect(page.get_by_role("link", name="Account")).to_be_visible()

    page.locator("input[name=q]").first.fill(DOMAIN)
    page.keyboard.press("Enter")
    expect(page.locator("[hx-get]").first).to_be_attached()
    page.evaluate("window.isSamePage = true")
    deployment.start_worker(PPCFETCH_PREVIEWS="20")
    expect(page.locator(f"{CARDS} img").first).not_to_have_js_property("naturalWidth", 0)
    expect(page.locator("[hx-get]")).to_have_count(0)
    assert (page.url, page.evaluate("window.isSamePage")) == (f"{site}/domains/{DOMAIN}", True)
    page.get_by_text("About and colours").click()
    page.get_by_role("button", name="Dark").click()
    page.locator(f"{CARDS} a").first.click()
    expect(page.locator("html")).to_have_attribute("data-theme", "dark")
    assert page.url.startswith(f"{site}/ads/AR")

    page.goto(f"{site}/lists/new")
    page.locator("[name=name]").fill("Client")
    page.locator("[name=domains]").fill(DOMAIN)
    page.get_by_role("button", name="Continue").click()
    page.locator("main button.main").click()
    for name in ("Client report", "Create secret link"):
        page.get_by_text(name, exact=True).click()
    client.goto(link := page.locator(".hist p a").get_attribute("href"))

    expect(client.get_by_role("heading", level=1)).to_contain_text(DOMAIN)
    assert link.startswith(f"{site}/reports/")
    assert failed == [f"{site}/domains/{DOMAIN}"], "404 until its first check"
    assert {cookie["path"] for cookie in page.context.cookies()} == {"/ads"}
    assert "/ads/" not in (nginx.folder / "access.log").read_text()
