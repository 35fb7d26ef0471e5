"""A backup of 0.8.0 opens with its drafts, and with the comment of a period that had only a link.

That release wrote the backup on 30 December 2026. Ada had sent a link for November, and then begun
a report on the last 30 days. Bob, who only reads her list, had a draft for November.
"""

from io import BytesIO
from pathlib import Path

import psycopg
import pytest

from ppcfetch.infrastructure.database.backup import restore
from tests.contract.releases.test_data import assert_every_row_is_stored, tables
from tests.contract.web.test_competitor_report import FORM, press
from tests.contract.web.test_offers import texts
from tests.contract.web.test_report_edits import NAME, select
from tests.support.servers.embedded import libpq
from tests.support.site import BOB, open_test_site

pytestmark = pytest.mark.proof

BACKUP = Path(__file__).with_name("0.8.0-drafts.backup").read_bytes()
NOVEMBER, DECEMBER = f"{FORM}?period=2026-11-01/2026-11-30", f"{FORM}?period=2026-12-01/2026-12-30"
WRITTEN = {"reports", "report_choices", "report_presets"}


def typed_in(page):
    fields = select(page, f"#comment, #title, [name='{NAME}'], [name^='words:']")
    return {words for one in fields if (words := one.get("value", one.text))}


def test_drafts_and_links_open_whole(empty_database_url, redis_url):
    restore(empty_database_url, BytesIO(BACKUP))

    others = {name for name, _columns, _rows in tables(BACKUP)} - WRITTEN
    with psycopg.connect(libpq(empty_database_url)) as connection:
        assert_every_row_is_stored(connection, BACKUP, but=others, empty=others)
    with open_test_site(empty_database_url, redis_url) as site:
        ages = "SELECT edited_at = chosen_at FROM report_drafts JOIN report_choices USING (user_id)"
        assert site.run(ages) == [(True,), (True,)]
        ada, lasting = site.signed_in(), {"Fir and its rivals", "Oak & <Sons>"}
        december = {*lasting, "Hold prices.\nThen match the socks.", "Socks got cheaper."}

        assert typed_in(ada.get(DECEMBER)) == december
        assert texts(ada, DECEMBER, ".lead") == ["Socks got cheaper."]
        assert typed_in(ada.get(NOVEMBER)) == {*lasting, "November was calm."}
        assert typed_in(site.signed_in(BOB).get(NOVEMBER)) == {"A reader's view.", "The oak shop"}

        press(ada, ada.get(NOVEMBER), "Show report", comment="Rewritten")
        assert typed_in(ada.get(DECEMBER)) == december
        [[secret]] = site.run("SELECT secret FROM reports")
        assert texts(site.visitor(), f"/reports/{secret}", ".remark") == ["November was calm."]
