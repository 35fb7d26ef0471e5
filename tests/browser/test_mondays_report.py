"""Two clicks lead from the weekly e-mail to a mail for the client."""

from datetime import UTC, datetime
from urllib.parse import parse_qs, urlsplit

import pytest
from playwright.sync_api import expect

from ppcfetch.formatting import name_days
from ppcfetch.notifications.writing import NoticeUrls, write_html
from ppcfetch.reports.period import ReportPeriod
from tests.browser.accessibility import violations
from tests.browser.test_site_in_a_browser import sign_in
from tests.contract.web.test_due_reports import notice_of, subscribe
from tests.contract.web.test_offers import store_agency

pytestmark = pytest.mark.proof


def test_two_clicks_lead_from_the_weekly_mail_to_the_mail_for_the_client(window, site, address):
    store_agency(site)
    site.run("UPDATE lists SET refresh_every = interval '1 day'")
    week = ReportPeriod.week_before(datetime.now(UTC).date())
    days, page, client = name_days(week.first, week.last), window(), window()
    sign_in(page, address)
    page.goto("about:blank")
    page.set_content(write_html(notice_of(site, subscribe(site)), NoticeUrls(address, address)))

    page.get_by_role("link", name=days).click()
    page.get_by_role("button", name="Create secret link").click()

    button = page.get_by_role("link", name="Write the e-mail")
    expect(button).to_be_in_viewport()
    assert violations(page) == []
    mailto = urlsplit(button.get_attribute("href"))
    assert (mailto.scheme, mailto.path) == ("mailto", "")
    [subject], [body] = parse_qs(mailto.query).values()
    client.goto(body.split()[-1])
    assert subject.split() == client.title().split()
    assert subject.split()[-3:] == days.split()[-3:]
    assert body.startswith(client.locator(".lead").inner_text())
    page.goto(address)
    expect(page.get_by_text("has a secret link")).to_be_visible()
    assert violations(page) == []
