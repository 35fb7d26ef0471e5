"""What every GET route reads on a site after a year of use, against a tenth of that site.

Buffers are PostgreSQL's own counts for our tables and their indexes, including what the planner
reads. Each request finds the caches of the application empty.

The larger site has busier domains and longer lists. So for the start page, that site unlists the
domains that would displace those of the smaller site. For the index and the sitemap, the smaller
site's buffers are scaled to the same number of listed domains. `/metrics` counts the stopped
watches of all users, so its buffers in `domains` are scaled to the same number of watches.
"""

import re
from collections import defaultdict
from contextlib import contextmanager
from time import perf_counter
from urllib.parse import quote_plus, urlsplit

import pytest
import structlog
from sqlalchemy import Engine, Pool, event
from werkzeug.exceptions import NotFound

from tests.bench.request_cost import empty_caches
from tests.bench.used_site import MARKETS
from tests.bench.used_site.addresses import (
    SHOWS_MORE,
    WITHOUT_A_MATCH,
    addresses_on,
    credentials_for,
)
from tests.bench.used_site.market import DOMAINS, MARKET
from tests.support.routes import METRICS
from tests.support.site import open_test_site

LIMIT, ROUNDS = 1.5, 15
FEW = 100
"""As many more buffers pass at any ratio: a table of 30 rows has one page and a flat index."""
LISTS_OF_DOMAINS = {"pages.domain_index", "pages.sitemap", "pages.sitemap_file"}
ON_START_PAGE = 6

_BUFFERS = """
SELECT relname, heap_blks_hit + heap_blks_read + coalesce(idx_blks_hit + idx_blks_read, 0)
    + coalesce(toast_blks_hit + toast_blks_read + tidx_blks_hit + tidx_blks_read, 0)
FROM pg_statio_user_tables
"""
_LOGO = "INSERT INTO logos VALUES (1, '00000000-0000-0000-0000-000000000001', 'RIFF')"
_STYLE = "INSERT INTO report_styles VALUES (decode(repeat('ab', 32), 'hex'), 'body {}')"
_UNLIST_BUSIER = """
INSERT INTO unlisted_domains
SELECT domain FROM domain_activity
WHERE domain <> ALL(:first_market) AND running_ads >= (
    SELECT running_ads FROM domain_activity WHERE domain = ANY(:first_market)
    ORDER BY running_ads DESC OFFSET :shown - 1 LIMIT 1
)
"""


@pytest.fixture(scope="module")
def sites(used_site, tenth_of_site, valkey_server):
    """Return a tenth of the site, and all of it."""
    structlog.configure(logger_factory=structlog.ReturnLoggerFactory())
    with (
        open_test_site(tenth_of_site, valkey_server.url) as few,
        open_test_site(used_site, valkey_server.url) as many,
    ):
        for site in (few, many):
            store_styles(site)
        yield few, many


def store_styles(site):
    """Store the logo and the style sheet that the addresses name."""
    site.run(_LOGO)
    site.run(_STYLE)


@contextmanager
def listening(target, name, listener):
    event.listen(target, name, listener)
    try:
        yield
    finally:
        event.remove(target, name, listener)


def request(site, address, *, is_signed_in=False):
    """Send a request as a new browser to a process that remembers nothing; return the response."""
    empty_caches(site)
    for limiter in site.app.extensions["limiter"]:
        limiter.reset()
    headers = credentials_for(address) if is_signed_in else {}
    return site.app.test_client(use_cookies=False).get(address, headers=headers)


def report_statistics(connection, _record):
    """Have a connection report its counts now. Otherwise it takes up to ten seconds."""
    if connection is not None:
        connection.execute("SELECT pg_stat_force_next_flush()", prepare=False)
        connection.rollback()


def buffers_of(site, address, *, is_signed_in):
    """Return the response to a request, and its buffers by table."""
    before = dict(site.run(_BUFFERS))
    with listening(Pool, "checkin", report_statistics):
        response = request(site, address, is_signed_in=is_signed_in)
    return response, {table: count - before[table] for table, count in site.run(_BUFFERS)}


def rule_of(site, address):
    try:
        return site.app.url_map.bind("localhost").match(urlsplit(address).path, return_rule=True)[0]
    except NotFound:
        return None


def domains_in(response):
    """Return the domains that a page or a sitemap links, in their order."""
    return list(dict.fromkeys(re.findall(r"/domains/([\w.-]+)", response.text)))


def comparable_addresses(sites):
    """Yield all addresses. The start page's come last, once both sites show the same on it."""
    addresses = addresses_on(sites[0])
    start_pages = [address for address in addresses if urlsplit(address).path == "/"]
    yield from (address for address in addresses if address not in start_pages)
    with listening(Pool, "checkin", report_statistics):
        sites[1].run(_UNLIST_BUSIER, first_market=DOMAINS[:MARKET], shown=ON_START_PAGE)
        sites[1].run("ANALYZE unlisted_domains")
        for site in sites:
            stored = [domain for domain in domains_in(request(site, "/")) if domain in DOMAINS]
            assert stored[:ON_START_PAGE] == DOMAINS[:ON_START_PAGE]
    yield from start_pages


def test_every_route_has_an_address(sites):
    site = sites[0]
    tried = {str(rule_of(site, address)) for address in addresses_on(site)}
    rules = [rule for rule in site.app.url_map.iter_rules() if "GET" in rule.methods]

    assert {str(rule) for rule in rules if not rule.build_only} <= tried


def test_buffers_at_ten_times_the_data(sites):
    rows, statuses = [], defaultdict(set)
    for address in comparable_addresses(sites):
        rule = rule_of(sites[0], address)
        for is_signed_in in (False, True):
            (smaller, few), (larger, many) = (
                buffers_of(site, address, is_signed_in=is_signed_in) for site in sites
            )
            assert smaller.status_code == larger.status_code < 500, address
            statuses[str(rule)].add(smaller.status_code)
            if address == METRICS.address:
                few["domains"] *= MARKETS
            table = max(many, key=lambda name: many[name] - few[name])
            few, many = sum(few.values()), sum(many.values())
            if rule and rule.endpoint in LISTS_OF_DOMAINS and domains_in(smaller):
                few = round(few * len(domains_in(larger)) / len(domains_in(smaller)))
            rows.append((many / max(few, 1), few, many, table, is_signed_in, address))

    rows.sort(reverse=True)
    judged = [row for row in rows if not any(row[-1] in some for some in SHOWS_MORE.values())]
    over = [row for row in judged if row[0] > LIMIT]
    failed = [row for row in over if row[2] > row[1] + FEW]
    print(f"\n{len(rows)} requests to {len(statuses) - 1} routes; ratio, buffers, what grew most")
    for ratio, few, many, table, is_signed_in, address in judged[: len(over) + 10]:
        who = "signed in" if is_signed_in else "signed out"
        print(f"{ratio:5.2f} {few:7,} {many:7,}  {table:<19}{who:<11}{address}")
    for what, some in SHOWS_MORE.items():
        print(f"{max(row[0] for row in rows if row[-1] in some):5.2f} with {what}: {some[0]}")
    print(f"{len(over) - len(failed)} are above {LIMIT} times with at most {FEW} buffers more")
    assert not failed
    assert {rule for rule, seen in statuses.items() if min(seen) >= 400} == {"None"}


def database_seconds(site, address):
    """Return how long a request has waited for its statements."""
    marks = []
    with (
        listening(Engine, "before_cursor_execute", lambda *_: marks.append(-perf_counter())),
        listening(Engine, "after_cursor_execute", lambda *_: marks.append(perf_counter())),
    ):
        assert request(site, address).status_code == 200
    return sum(marks)


@pytest.mark.parametrize("typed", WITHOUT_A_MATCH)
def test_database_time_of_a_search_without_a_match(sites, typed):
    address = f"/search?q={quote_plus(typed)}"
    rounds = [[database_seconds(site, address) for site in sites] for _ in range(ROUNDS)]
    few, many = (1000 * min(times) for times in zip(*rounds, strict=True))

    print(f"\nsearch for {typed}: {many / few:.2f} times ({many:.0f} against {few:.0f} ms)")
    assert many / few <= LIMIT
