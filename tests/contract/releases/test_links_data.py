"""A backup of 0.8.0 opens with its client links, which keep all but a hidden name.

That release restored the backup of `test_reports_data`, with its two links of 0.7.0. Ann made a
third, with a reworded row and without one of Oakhollow's ads. An operator then hid the name of
Velvet Badger Ltd, which stayed in that link's title and comment.
"""

from io import BytesIO
from pathlib import Path

import pytest
from lxml import html

from ppcfetch.infrastructure.database.backup import restore
from tests.bench.market.agency import MAIL_HOUR, open_agency
from tests.contract.releases.test_reports_data import DAY
from tests.support.logins import as_login

pytestmark = pytest.mark.proof

BACKUP = Path(__file__).with_name("0.8.0-links.backup").read_bytes()


@pytest.fixture
def agency(empty_database_url, redis_url):
    with open_agency(empty_database_url, redis_url) as made:
        made.site.run("DROP SCHEMA public CASCADE")
        made.site.run("CREATE SCHEMA public")
        made.site.run("GRANT USAGE ON SCHEMA public TO PUBLIC")
        made.emulator.calls.archive.show_market(0, DAY, None)
        made.set_clock(DAY, MAIL_HOUR + 3)
        restore(empty_database_url, BytesIO(BACKUP))
        for part in ("site", "workers"):
            as_login(empty_database_url, part)
        yield made


def words(page, path):
    return [" ".join(one.text_content().split()) for one in page.xpath(path)]


def assert_links_are_whole(site):
    secrets, visitor = site.run("SELECT secret FROM reports ORDER BY id"), site.visitor()
    old, _other, new = (html.fromstring(visitor.get(f"/reports/{one}").text) for [one] in secrets)

    assert words(old, "//*[@class='moves']//h3/bdi") == ["Oakhollow"]
    assert "A$411" in words(old, "//*[@id='changes']")[0]
    assert words(new, "//h1 | //*[@class='lead']") == ["Beware of […]", "In our own words."]
    assert "Ask […] first." in new.text_content()
    assert len(words(new, "//*[@class='moves']")) == 3
    cards = words(new, "//*[@id='changes']//*[@class='ad']")
    assert (len(cards), sum("Longest-running" in card for card in cards)) == (11, 3)
    assert "Truro" not in str(new.xpath("//*[@id='changes']//@alt"))
    for page in (old, new):
        assert "from A$725 to A$474" in page.text_content()
        assert len(page.xpath("//svg[@class='levels']")) == 4
        assert {visitor.get(one).mimetype for one in page.xpath("//img/@src")} == {"image/webp"}


def test_links_open_whole_before_and_after_the_workers_have_caught_up(agency):
    assert "Velvet Badger Ltd" not in str(agency.site.run("SELECT * FROM reports"))
    assert_links_are_whole(agency.site)

    agency.work()

    assert_links_are_whole(agency.site)
