"""A site that is not restarted keeps working after a migration, although it has kept plans."""

import pytest

from tests.support.routes import PAGES, store_examples
from tests.support.site import open_test_site

pytestmark = pytest.mark.proof

TABLES = "SELECT tablename FROM pg_tables WHERE schemaname = current_schema()"


def test_every_page_opens_after_each_table_has_got_a_column(database_url, redis_url):
    with open_test_site(database_url, redis_url) as site:
        site.clear()
        store_examples(site)
        browser = site.signed_in()
        before = {page.address: browser.get(page.address).status_code for page in PAGES}

        for (table,) in site.run(TABLES):
            site.run(f"ALTER TABLE {table} ADD COLUMN added_later text")

        assert {address: browser.get(address).status_code for address in before} == before
