"""A hidden name is in no response and no table, whether it was stored before or comes later."""

import json
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from datetime import timedelta
from io import BytesIO
from zipfile import ZipFile

import psycopg
import pytest
from sqlalchemy import create_engine, text

from ppcfetch.ad_content.store import PreviewResult, store_preview_results
from ppcfetch.ad_content.transcribe import transcribe_next
from ppcfetch.ad_content.window import DueAd, unread_among
from ppcfetch.archive.ad import Advertiser
from ppcfetch.archive.content import AdContent, Picture, Words
from ppcfetch.archive.details import AdDetails
from ppcfetch.brand_alerts.ads import match_queued
from ppcfetch.catalogue.views import ContentState
from ppcfetch.checks.paging.postgres.profile_write import store_profile
from ppcfetch.infrastructure.audit import AuditAction, OperatorAction
from ppcfetch.infrastructure.database import migrate
from ppcfetch.operations.hidden_names import hide_name
from ppcfetch.operations.retention import Pruner
from tests.contract.database_rig import KEEPING
from tests.support.logins import as_login
from tests.support.routes import ADDRESSES, FEED, KEY, KEY_USED, ROUTES, store_examples
from tests.support.servers.embedded import libpq
from tests.support.site import ADA, ADDRESS, ADVERTISER, DOMAIN, OPERATOR, a_fetch, an_ad, send
from tests.support.waiting import wait_until

NAME, LEGAL_NAME, SECRET = "Annemarie Quist", "Annemarie Öberg-Quist", "annemarie"
OTHER_FORMS = (
    f"{ADDRESS}/ads.jsonl",
    f"{ADDRESS}?all=payers",
    f"{ADDRESS}?all=wordings",
    f"/advertisers/{ADVERTISER}/ads.csv",
    f"/watch/{FEED}.atom",
    "/search?q=quist",
    "/suggest?q=quist",
    "/api/v1/search?q=quist",
    "/api/v1/search?q=tents",
)
"""Of routes whose example in `ENDPOINT_LIMITS` does not show all that they can."""
_NAMED_ELSEWHERE = (
    """
    INSERT INTO suggestions (text, read_at, advertisers) VALUES ('blue', now(), :suggested)
    ON CONFLICT (text) DO UPDATE SET advertisers = excluded.advertisers
    """,
    "INSERT INTO suggestion_requests (user_id, text, charged) VALUES (:ada, 'blue', false)",
    "UPDATE brand_findings SET name = :name, named = 'Bluebird' WHERE target = :advertiser",
    """
    INSERT INTO ad_details (advertiser_id, creative_id, details)
    VALUES (:advertiser, :creative, :details)
    ON CONFLICT (advertiser_id, creative_id) DO UPDATE SET details = excluded.details
    """,
)


@pytest.fixture(scope="module")
def workers(shared_site):
    engine = create_engine(
        as_login(shared_site.engine.url.render_as_string(hide_password=False), "workers")
    )
    yield engine
    engine.dispose()


def store_words(connection, number, words=None, *, picture=None):
    ad = an_ad(number)
    due = DueAd(ad.advertiser_id, ad.creative_id, ad.format, ad.preview, ad.preview.url)
    shown = picture and Picture(b"x", 1, 1, picture.to_bytes(32), picture)
    store_preview_results(
        connection, str(DOMAIN), [PreviewResult(due, ContentState.READ, AdContent(words, shown))]
    )


def the_archive_names_her(workers, first_picture):
    """Store the name wherever the archive can put it."""
    said = Words(
        headline=f"Bluebird tents by {NAME.upper()}",
        description=f"Ask {LEGAL_NAME}’s team.",
        business="Annemarie’s Tents",
        call_to_action=f"Call {NAME}",
        sitelinks=("Prices", f"About {NAME}"),
    )
    with workers.begin() as connection:
        store_profile(connection, Advertiser(ADVERTISER, NAME, "SE", LEGAL_NAME, is_verified=True))
        store_words(connection, 1, replace(said, headline=f"{NAME} has moved"))
        store_words(connection, 1, said)
    for number, read in ((2, replace(said, call_to_action=None)), (3, f"Sale at {NAME}")):
        with workers.begin() as connection:
            store_words(connection, number, picture=first_picture + number)
        assert transcribe_next(workers, lambda _body, read=read: read)
    with workers.begin() as connection:
        match_queued(connection)
    values = {
        "suggested": json.dumps([{"advertiser_id": ADVERTISER, "name": NAME}]),
        "details": json.dumps(AdDetails(payer=LEGAL_NAME).to_json()),
        "advertiser": ADVERTISER,
        "creative": an_ad(1).creative_id,
        "name": NAME,
        "ada": ADA.id,
    }
    with workers.begin() as connection:
        for statement in _NAMED_ELSEWHERE:
            connection.execute(text(statement), values)


def text_of(response):
    if response.mimetype != "application/zip":
        return response.data.decode(errors="replace")
    with ZipFile(BytesIO(response.data)) as files:
        return " ".join(files.read(name).decode(errors="replace") for name in files.namelist())


def routes_that_name_her(site):
    """Ask every route that only reads, as a visitor and as Ada, and the console as an operator."""
    reading = [one for one in ROUTES.values() if (one.changes or KEY_USED) == KEY_USED]
    questions = {one.address: one.question for one in reading if one.question}
    addresses = {*ADDRESSES, *OTHER_FORMS, *(one.address for one in reading)}
    console = {
        rule.rule
        for rule in site.app.url_map.iter_rules()
        if rule.rule.startswith("/ops") and "GET" in rule.methods and not rule.arguments
    }
    for limiter in site.app.extensions["limiter"]:
        limiter.reset()
    naming = set()
    for browser, headers, wanted in (
        (site.visitor(), {}, addresses),
        (site.signed_in(), {"Authorization": f"Bearer {KEY}"}, addresses),
        (site.signed_in(OPERATOR), {}, console),
    ):
        for address in sorted(wanted):
            question = questions.get(address)
            method = "POST" if question else "GET"
            response = browser.open(address, method=method, json=question, headers=headers)
            assert response.status_code < 429, address
            if SECRET in text_of(response).lower():
                naming.add(address)
    return naming


def tables_that_name_her(site):
    tables = site.run("SELECT tablename AS name FROM pg_tables WHERE schemaname = 'public'")
    look = "SELECT '{0}' FROM {0} t WHERE t::text ILIKE '%' || :secret || '%'"
    found = site.run(" UNION ".join(look.format(one.name) for one in tables), secret=SECRET)
    return {name for (name,) in found}


def hide(site, **undo):
    operator = site.signed_in(OPERATOR)
    fields = {"advertiser": ADVERTISER, "reason": "asked", **undo}
    assert send(operator, "/ops/names", **fields).status_code == 303


@pytest.mark.proof
def test_no_route_and_no_table_has_a_hidden_name(site, workers):
    store_examples(site)
    the_archive_names_her(workers, first_picture=100)
    named_before = routes_that_name_her(site)
    for endpoint in (
        *("domains.show", "domains.download", "pages.ad", "pages.advertiser", "brands.show"),
        *("pages.domain_feed", "pages.name_search", "evidence.of_ad", "lists.show"),
        *("api.get_ad", "api.list_findings", "api.look_up", "reports.show"),
    ):
        assert ROUTES[endpoint].address in named_before, endpoint

    hide(site)
    assert tables_that_name_her(site) == {"hidden_names"}
    assert routes_that_name_her(site) == set()

    the_archive_names_her(workers, first_picture=200)
    assert tables_that_name_her(site) == {"hidden_names"}
    found = {
        words: site.visitor().get(f"/api/v1/search?q={words}").json["ads"]
        for words in ("quist", "oberg", "bluebird+tents")
    }
    assert found["quist"] == found["oberg"] == []
    assert [ad["headline"] for ad in found["bluebird+tents"]] == ["Bluebird tents by […]"] * 2


@pytest.mark.proof
@pytest.mark.parametrize(
    ("name", "said", "left"),
    [
        ("Ann Lee", "ann-lee, AnnLee and Joann Leeds", "[…], […] and Joann Leeds"),
        ("Émile (Jr.) $* Roy\\", "ÉMILE JR ROY's cafés", "[…]'s cafés"),
        ("山田 花子", "今すぐ山田花子の花屋さんへ", "今すぐ[…]の花屋さんへ"),
        ("Анна Ли", "Ателье «анна ли», не Жанна Ликов", "Ателье «[…]», не Жанна Ликов"),
        ("...", "Tents... on offer", "Tents... on offer"),
    ],
)
def test_only_the_whole_name_is_taken_out_of_words(site, workers, *, name, said, left):
    site.store(a_fetch(), ads=[an_ad(1, advertiser_name=name)])
    hide(site)

    for _ in range(2):
        with workers.begin() as connection:
            store_words(connection, 1, Words(said))

    assert site.run("SELECT headline, earlier FROM ad_content") == [(left, [])]
    [found] = site.visitor().get("/api/v1/search", query_string={"q": left[-5:]}).json["ads"]
    assert found["headline"] == left


def test_a_picture_with_the_name_goes_and_is_read_again_when_the_name_is_shown(site, workers):
    def due():
        keys = [(ADVERTISER, an_ad(number).creative_id) for number in (1, 2)]
        return len(site.services.catalogue.read(unread_among, str(DOMAIN), keys))

    site.store(a_fetch(), ads=[an_ad(number, advertiser_name=NAME) for number in (1, 2)])
    for number, read in ((1, f"Sale at {NAME}"), (2, "Sale")):
        with workers.begin() as connection:
            store_words(connection, number, picture=number)
        transcribe_next(workers, lambda _body, read=read: read)

    def served():
        return [site.visitor().get(f"/pictures/{one:064x}.webp").status_code for one in (1, 2)]

    assert served() == [200, 200]
    hide(site)
    assert served() == [404, 200]
    site.run("UPDATE pictures SET stored_at = stored_at - interval '2 hours'")
    Pruner(workers, KEEPING).prune(timedelta(0))
    assert site.run("SELECT hash FROM pictures") == [((2).to_bytes(32),)]
    assert site.run("SELECT picture_text FROM ad_content WHERE picture IS NOT NULL") == [("Sale",)]
    assert "<bdi>Sale at […]</bdi>" in site.visitor().get(f"{ADDRESS}/ads").text
    for path in ("?shown=all&all=wordings", "/ads.csv", "/ads.jsonl"):
        shown = site.visitor().get(ADDRESS + path, buffered=True).text
        assert ("Sale at […]" in shown, NAME in shown) == (True, False), path
    assert due() == 0

    site.run("UPDATE advertisers SET profile_at = now()")
    hide(site, undo="")
    assert site.run("SELECT profile_at FROM advertisers") == [(None,)]
    assert due() == 2
    assert tables_that_name_her(site) == set()


@pytest.mark.proof
def test_words_that_are_being_stored_while_the_name_is_hidden_are_not_missed(site, workers):
    site.store(a_fetch(), ads=[an_ad(1, advertiser_name=NAME)])
    action = OperatorAction("root", AuditAction.HIDE_NAME)
    waiting = (
        "SELECT FROM pg_stat_activity"
        " WHERE datname = current_database() AND wait_event = 'advisory'"
    )

    with ThreadPoolExecutor() as pool, workers.begin() as connection:
        store_words(connection, 1, Words("Tents", business=NAME))
        hiding = pool.submit(hide_name, site.engine, ADVERTISER, action, hidden=True)
        wait_until(lambda: hiding.done() or site.run(waiting), describe="hiding waits")
    hiding.result()

    assert tables_that_name_her(site) == {"hidden_names"}


@pytest.mark.proof
def test_a_name_that_an_earlier_release_has_hidden_leaves_the_ads_too(empty_database_url):
    words = "SELECT headline, business, search @@ 'tents & !quist' FROM ad_content"
    migrate.upgrade(empty_database_url, to="0022")
    with psycopg.connect(libpq(empty_database_url), autocommit=True) as connection:
        connection.execute("""
            INSERT INTO advertisers (advertiser_id, hidden) VALUES ('AR1', true);
            INSERT INTO domain_advertisers (domain, advertiser_id) VALUES ('a.example', 'AR1');
            INSERT INTO ad_content (domain, advertiser_id, creative_id, source, headline, business)
            VALUES ('a.example', 'AR1', 'CR1', 'script', 'Tents by Ann Quist', 'Ann Quist')
        """)
        migrate.upgrade(empty_database_url)
        assert connection.execute(words).fetchall() == [("Tents by Ann Quist", None, False)]

        connection.execute("UPDATE advertisers SET name = 'Ann Quist'")  # as the next check does

        assert connection.execute(words).fetchall() == [("Tents by […]", None, True)]
