"""An ad is read once and known everywhere, under its domain and under its advertiser."""

import csv
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from io import StringIO

import pytest
from sqlalchemy import text

from ppcfetch.ad_content.countries import Placements, add_placements
from ppcfetch.ad_content.previews import SAVE_BATCH_SIZE
from ppcfetch.ad_content.transcribe import transcribe_next
from ppcfetch.archive.content import AdContent, Words
from ppcfetch.catalogue.export import ExportSelection, FileFormat
from ppcfetch.catalogue.figures import Shown
from ppcfetch.catalogue.reader import Catalogue
from ppcfetch.catalogue.search.query import SearchWords
from ppcfetch.catalogue.search.results import run_search
from ppcfetch.catalogue.views import DomainQuery
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotYet, PreviewGone
from ppcfetch.evidence.gaps import read_gaps
from ppcfetch.pool import Pool
from ppcfetch.queue.ports import LeaseRequest
from tests.contract.ad_content.content_rig import DOMAIN, Content, image, script, text_ad
from tests.contract.ad_content.test_previews import asked
from tests.contract.at_once import waiting_behind
from tests.contract.database_rig import ANNA
from tests.support.archives.emulated import LoneRun

pytestmark = pytest.mark.proof

ADVERTISER = text_ad(1).advertiser_id
ORDERS = pytest.mark.parametrize(("first", "second"), [(DOMAIN, ADVERTISER), (ADVERTISER, DOMAIN)])


def said(content, target):
    return {ad: {**row, "domain": None} for ad, row in content.stored(target).items()}


def catalogue_of(content):
    return Catalogue(content.postgres.engine)


def page_of(content, target):
    return catalogue_of(content).domain_page(DomainQuery(DomainName(target), Shown.ALL))


def exported(content, target):
    parts = catalogue_of(content).export(ExportSelection(DomainName(target)), FileFormat.CSV)
    rows = csv.DictReader(StringIO(b"".join(parts).decode("utf-8-sig")))
    return [(row["domain"], row["headline"]) for row in rows]


def while_requesting(content, number, then):
    """Do something once, while the request for the preview of an ad is under way."""
    read = content.archive.read

    def interrupted(preview, *, via):
        if preview == script(number):
            content.archive.read = read
            then()
        return read(preview, via=via)

    content.archive.read = interrupted


def run_of(content, target):
    """Lease the job of one target."""
    [job] = [job["id"] for job in content.queued() if job["subject"] == target]
    content.postgres.due.admit()
    lease = content.jobs.take_lease([LeaseRequest(job, "r")], holder=ANNA, pool=Pool.BULK)[job]
    run = LoneRun(lease.job)
    run.lease = lease
    return run


@pytest.mark.quick_cases("False-AR00000000000000000001-shop.example")
@ORDERS
@pytest.mark.parametrize("is_read_between", [True, False])
def test_all_agree_without_a_second_request(content, first, second, is_read_between):
    words = Words(headline="Quokka tents", display_url=f"www.{DOMAIN}/tents")
    content.archive.answers = {asked(1): AdContent(words), asked(2): PreviewGone("It is gone.")}
    ads = text_ad(1), text_ad(2)
    content.walked(*ads, domain=first)
    if is_read_between:
        content.read()
    content.walked(*ads, domain=second)
    if not is_read_between:
        content.read()

    assert said(content, first) == said(content, second)
    for target in (first, second):
        assert page_of(content, target).matches.with_words == 1
        assert exported(content, target)[0] == (DOMAIN, "Quokka tents")
        assert not content.backlog(target)
    assert [row.ads for row in page_of(content, ADVERTISER).named_domains.rows] == [1]
    assert catalogue_of(content).read(read_gaps, ADVERTISER).unread == 0
    found = catalogue_of(content).read(run_search, SearchWords.parse("quokka"), 10).ads
    assert [one.domain.name for one in found.ads] == [DOMAIN]
    content.read_all()
    assert content.archive.asked == [asked(1), asked(2)]


@ORDERS
def test_an_ad_is_known_even_where_it_would_not_have_been_read(postgres, first, second):
    content = Content(postgres, window=1)
    content.walked(text_ad(2), domain=first)
    content.read()

    content.walked(text_ad(1), text_ad(2), domain=second)

    assert content.stored(second)["2"]["headline"] == "Offer II"


def test_a_domain_gets_nothing_of_an_ad_that_it_does_not_list(content):
    content.walked(text_ad(1), text_ad(2), domain=ADVERTISER)
    content.walked(text_ad(1))
    content.read_all()

    assert content.stored().keys() == {"1"}


@pytest.mark.quick
def test_a_later_column_is_shared_whoever_writes_it(content):
    content.walked(text_ad(1))
    content.read()
    with content.postgres.engine.connect() as connection:
        connection.execute(text("ALTER TABLE ad_content ADD COLUMN mood text"))
        connection.execute(text("UPDATE ad_content SET mood = 'calm'"))
        connection.execute(
            text("""
            INSERT INTO ads (domain, advertiser_id, creative_id, format, preview_kind,
                first_fetch_id, last_fetch_id)
            SELECT advertiser_id, advertiser_id, creative_id, 1, 0, 1, 1 FROM ads
            """)
        )
        moods = text("SELECT mood FROM ad_content")
        assert connection.scalars(moods).all() == ["calm", "calm"]

        connection.execute(text("UPDATE ad_content SET mood = 'loud' WHERE domain LIKE 'AR%'"))

        assert connection.scalars(moods).all() == ["loud", "loud"]


@ORDERS
def test_the_preview_that_was_seen_last_counts_for_both(content, first, second):
    content.archive.answers[asked(1, version=2)] = AdContent(Words(headline="Other offer"))
    content.walked(text_ad(1), domain=first)
    content.read()
    content.walked(text_ad(1, script(1, version=2)), domain=second)
    content.read()

    assert not content.open(text_ad(1), domain=first)
    row = content.stored(first)["1"]
    assert row["headline"] == "Other offer"
    assert [before["headline"] for before in row["earlier"]] == ["Offer I"]


@ORDERS
def test_a_picture_is_transcribed_once_and_corrected_by_the_domain(content, first, second):
    pictures = []

    def read(body):
        pictures.append(body)
        return Words(headline="Tents", display_url="sh0p.example/tents")

    for target in (first, second):
        content.walked(text_ad(1, image(1)), domain=target)
        content.read_all()
        while transcribe_next(content.postgres.engine, read):
            pass

    assert len(pictures) == len(content.archive.asked) == 1
    assert said(content, first) == said(content, second)
    row = content.stored(ADVERTISER)["1"]
    assert (row["display_url"], row["named_domain"]) == (f"{DOMAIN}/tents", DOMAIN)


def test_two_jobs_at_once_divide_the_ads_between_them(content):
    ads = [text_ad(number) for number in range(1, 2 * SAVE_BATCH_SIZE + 1)]
    for target in (DOMAIN, ADVERTISER):
        content.walked(*ads, domain=target)
    one, other = run_of(content, DOMAIN), run_of(content, ADVERTISER)
    while_requesting(content, 3, lambda: content.read(other))

    content.read(one)
    content.read_all()

    assert sorted(content.archive.asked) == sorted(
        asked(n) for n in range(1, 2 * SAVE_BATCH_SIZE + 1)
    )
    assert page_of(content, ADVERTISER).matches.with_words == len(ads)
    assert content.postgres.run("SELECT FROM preview_claims") == []


@pytest.mark.quick
def test_a_job_rests_while_another_reads_all_that_it_has(content):
    for target in (DOMAIN, ADVERTISER):
        content.walked(text_ad(1), domain=target)
    one, other = run_of(content, DOMAIN), run_of(content, ADVERTISER)

    def rests():
        with pytest.raises(NotYet, match="another job"):
            content.read(other)

    while_requesting(content, 1, rests)
    content.read(one)

    assert content.archive.asked == [asked(1)]
    assert content.stored(ADVERTISER)["1"]["state"] == "read"


def test_a_job_that_waits_for_the_rate_limit_keeps_no_ad_from_the_other(content):
    for target in (DOMAIN, ADVERTISER):
        content.walked(text_ad(1), domain=target)
    one, other = run_of(content, DOMAIN), run_of(content, ADVERTISER)
    acquire, content.scripts.acquire = content.scripts.acquire, lambda _pool: timedelta(minutes=1)
    with pytest.raises(NotYet):
        content.read(one)
    content.scripts.acquire = acquire

    content.read(other)

    assert content.stored()["1"]["state"] == "read"


def test_the_claims_of_a_killed_worker_end_with_its_lease(content):
    for target in (DOMAIN, ADVERTISER):
        content.walked(text_ad(1), domain=target)

    def die():
        raise KeyboardInterrupt

    while_requesting(content, 1, die)
    with pytest.raises(KeyboardInterrupt):
        content.read(run_of(content, DOMAIN))
    content.postgres.run("UPDATE jobs SET fence = fence + 1 WHERE subject = :name", name=DOMAIN)

    content.read(run_of(content, ADVERTISER))

    assert content.stored()["1"]["headline"] == "Offer I"


def test_an_ad_that_is_found_while_it_is_written_misses_nothing(content):
    content.walked(text_ad(1))

    def walk():
        content.walked(text_ad(1), domain=ADVERTISER)

    with (
        ThreadPoolExecutor(1) as threads,
        waiting_behind(content.postgres, threads, walk) as (connection, start),
    ):
        add_placements(
            connection, DOMAIN, {(ADVERTISER, text_ad(1).creative_id): Placements(["DE"])}
        )
        walking = start()
        connection.commit()
        walking.result()

    assert content.stored(ADVERTISER)["1"]["countries"] == ["DE"]


def test_an_ad_is_found_while_its_picture_is_being_pruned(content):
    content.walked(text_ad(1))
    content.read()
    with content.postgres.engine.begin() as connection:
        connection.execute(text("DELETE FROM pictures"))

        content.walked(text_ad(1), domain=ADVERTISER)

    assert said(content, DOMAIN) == said(content, ADVERTISER)
    assert content.stored(ADVERTISER)["1"]["picture"] is None
