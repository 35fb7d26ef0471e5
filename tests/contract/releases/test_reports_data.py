"""An agency's backup of 0.7.0 opens with its logo, client links, partial check and owed news.

That release wrote the backup on day 21 of the invented market with seed 0. Ann had got her weekly
e-mail, and Ben's was due six hours later. Ann had a logo and two client links, the second without
Oakhollow's rise to A$411. Her check of ads-450.example had stopped after three pages.
"""

from pathlib import Path

import pytest
from lxml import html

from tests.bench.market.agency import MAIL_HOUR, open_agency
from tests.support.logins import as_login
from tests.support.restoring import restore_and_open

pytestmark = pytest.mark.proof

BACKUP = Path(__file__).with_name("0.7.0-reports.backup").read_bytes()
DAY, PARTIAL = 21, "ads-450.example"


@pytest.fixture
def agency(empty_database_url, redis_url):
    with open_agency(empty_database_url, redis_url) as made:
        made.site.run("DROP SCHEMA public CASCADE")
        made.site.run("CREATE SCHEMA public")
        made.site.run("GRANT USAGE ON SCHEMA public TO PUBLIC")
        made.emulator.calls.archive.show_market(0, DAY, None)
        made.set_clock(DAY, MAIL_HOUR + 1)
        restore_and_open(empty_database_url, BACKUP)
        for part in ("site", "workers"):
            as_login(empty_database_url, part)
        made.person.sign_in()
        yield made


def assert_links_are_whole(site):
    secrets, visitor = site.run("SELECT secret FROM reports ORDER BY id"), site.visitor()
    whole, unticked = (visitor.get(f"/reports/{secret}").text for [secret] in secrets)

    assert "A$411" in whole
    assert "A$411" not in unticked
    for page in (whole, unticked):
        [logo] = html.fromstring(page).xpath("//img[contains(@src, '/logos/')]/@src")
        assert visitor.get(logo).mimetype == "image/webp"
        assert "A calm month." in page
        assert "from A$725 to A$474" in page


def test_all_is_kept_and_only_owed_news_is_sent(agency):
    site, ann = agency.site, agency.person
    assert_links_are_whole(site)

    agency.work()
    assert_links_are_whole(site)

    site.run("UPDATE subscriptions SET next_at = now()")
    agency.set_clock(DAY, MAIL_HOUR + 6)
    agency.work()
    [mail] = agency.box.mails
    assert mail["To"] == "ben@year.example"
    assert "from A$725 to A$474" in mail["Subject"]

    check = "SELECT state, found FROM fetches WHERE domain = :domain"
    assert site.run(check, domain=PARTIAL) == [("partial", 300)]
    agency.emulator.read = lambda _: None  # it can read only the pictures of markets
    ann.post(f"/domains/{PARTIAL}/refresh", read_all=1)
    agency.work()
    assert site.run(check, domain=PARTIAL) == [("done", 450)]
