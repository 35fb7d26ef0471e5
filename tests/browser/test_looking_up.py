"""The first walk-through, and a newcomer's way from an unknown domain to its ads."""

import psycopg
import pytest
from playwright.sync_api import expect

from ppcfetch.checks.lifecycle.check import CheckReason
from ppcfetch.cli.up import DEMO_LOGIN
from ppcfetch.infrastructure.local_servers import running
from tests.browser import walk_throughs as steps
from tests.contract.web.test_account_mail import link_in
from tests.support.screenshots import running_site
from tests.support.servers.embedded import libpq
from tests.support.servers.mail import mailbox
from tests.support.site import PASSWORD
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof


def saved_pages(data):
    with psycopg.connect(libpq(running.find(data).database)) as connection:
        statement = "SELECT pages FROM fetches WHERE domain = %s"
        return connection.execute(statement, [steps.LARGE_DOMAIN]).fetchone()[0]


@pytest.mark.soak
def test_the_first_walk_through_needs_only_the_demo(window):
    reader = steps.Reader(window(), settle=lambda: None)
    with running_site(PPCFETCH_TRANSCRIBE="false", PPCFETCH_PREVIEWS="0") as (site, data):
        steps.browse(reader, site)
        steps.sign_in_to_check(reader, (data / DEMO_LOGIN).read_text("utf-8").split()[1])
        steps.kill_the_bulk_worker(reader)
        pages = saved_pages(data)
        wait_until(lambda: saved_pages(data) > pages, describe="the job goes on")
        steps.stop_the_recovered_job(reader)

    assert reader.has_missed("Look up a domain") == set()


def test_a_newcomer_registers_by_mail_and_gets_the_ads_of_unknown_and_imported_domains(
    deployment, window
):
    reader = steps.Reader(window(), settle=lambda: None)
    deployment.start_worker()
    with mailbox() as box:
        deployment.start_site(
            PPCFETCH_MAIL_URL=f"smtp://127.0.0.1:{box.port}",
            PPCFETCH_MAIL_FROM="ads@site.example",
            PPCFETCH_SITE_URL="http://127.0.0.1",
        )
        reader.page.goto(deployment.site)
        reader.open_domain("ads-30.example")
        reader.press("Sign in to check")
        reader.press("Register")
        reader.see("Register")
        reader.fill("E-mail", "ann@mail.example")
        reader.press("Register")
        wait_until(lambda: box.mails, describe="the link has arrived")

    phone = steps.Reader(window(390), settle=lambda: None)
    phone.page.goto(deployment.site + link_in(box.mails[0]))
    phone.page.get_by_label("New password").fill(PASSWORD)
    phone.press("Set password")
    phone.see("Who pays")
    expect(phone.page).to_have_url(f"{deployment.site}/domains/ads-30.example")

    deployment.ask("ads-40.example", reason=CheckReason.IMPORT)  # No bulk worker runs.
    with phone.page.expect_request("**/refresh") as request:
        phone.look_up("ads-40.example")
    assert "visit=yes" in request.value.post_data
