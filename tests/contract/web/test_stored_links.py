"""A new link keeps what its author saw. It loses things, but gains and changes none."""

import re
from dataclasses import replace
from datetime import timedelta
from hashlib import sha256
from io import BytesIO

import pytest
from bs4 import BeautifulSoup
from sqlalchemy import create_engine, text

from ppcfetch.accounts.users import EmailAddress
from ppcfetch.archive.ad import AdFormat
from ppcfetch.catalogue.read_ads import format_codes
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.events.activity import count_queued
from ppcfetch.infrastructure.audit import AuditAction, OperatorAction
from ppcfetch.infrastructure.database.backup import back_up, restore
from ppcfetch.operations.hidden_names import hide_name
from ppcfetch.operations.retention import Pruner, RetentionPolicy
from tests.contract.pages_rig import ad, fetched
from tests.contract.web.test_competitor_report import (
    FORM,
    OAK,
    SALE,
    STRANGER,
    link_of,
    press,
    row_key,
    save,
    store_month,
)
from tests.contract.web.test_offers import GONE, RIVAL, ago, texts
from tests.contract.web.test_running_ads import LAUNCHER, STOPPED, batch, store_rivals
from tests.support.links import corrections_in, gained, statements_in, store_as_earlier
from tests.support.logins import as_login
from tests.support.site import ADA, open_test_site
from tests.support.stored_once import store_once

pytestmark = pytest.mark.proof

JOB = "Warehouse Staff Wanted"
LAUNCHERS_PAYER = f"AR{ord('o'):020}"
DAY = timedelta(days=1)


@pytest.fixture
def ada(site):
    store_once(site, store_month)
    return site.signed_in()


@pytest.fixture
def with_charts(site):
    store_rivals(site)
    return site.signed_in()


def read(site, link):
    return statements_in(site.visitor().get(link).text)


def start(site, number, *, first=1, format=AdFormat.TEXT, **content):  # noqa: A002
    """Let the launcher begin an ad, without a check that could miss its other ads."""
    payer, domain = LAUNCHERS_PAYER, LAUNCHER
    one = ad(number, first_shown=ago(first), last_shown=ago(0), advertiser_id=payer, format=format)
    site.run(
        "INSERT INTO ads SELECT (jsonb_populate_record(ads, jsonb_build_object("
        " 'creative_id', CAST(:id AS text), 'first_shown', CAST(:first AS timestamptz),"
        " 'last_shown', now(), 'format', CAST(:format AS smallint)))).* FROM ads"
        " WHERE domain = :domain AND advertiser_id = :payer LIMIT 1",
        id=one.creative_id,
        first=one.first_shown,
        format=format_codes(format)[0],
        domain=domain,
        payer=payer,
    )
    site.say(one, domain=domain, **content)
    return f"{domain}/{one.creative_id}"


def hide(site, advertiser):
    hide_name(site.engine, advertiser, OperatorAction("root", AuditAction.HIDE_NAME), hidden=True)


def stored(site):
    tables = ("reports", "report_pages", "report_drafts", "report_choices", "report_presets")
    tables += ("saved_ads",)
    return str([site.run(f"SELECT * FROM {one}") for one in tables])  # noqa: S608


def url_of(site):
    return site.engine.url.render_as_string(hide_password=False)


def prune_pictures(site):
    site.run("UPDATE pictures SET stored_at = now() - interval '400 days'")
    engine = create_engine(as_login(url_of(site), "workers"))
    Pruner(engine, RetentionPolicy(DAY, DAY, DAY, picture_bytes=0)).prune(DAY)
    engine.dispose()


@pytest.mark.quick
def test_a_link_is_the_preview_whatever_the_archive_lists_later(site, with_charts):
    preview = press(with_charts, with_charts.get(FORM), "Show report", comment="{0} & <b>\n\n{")
    link = link_of(with_charts, preview)
    assert read(site, link) == statements_in(preview.text)

    for _ in range(2):
        fetched(site.engine, *batch(LAUNCHER, range(200, 260), 9), domain=LAUNCHER)
        fetched(site.engine, domain=STOPPED)
    count_queued(site.engine, timedelta(minutes=1))

    assert gained(statements_in(preview.text), statements_in(with_charts.get(FORM).text))
    assert read(site, link) == statements_in(preview.text)


def test_a_link_has_the_stylesheet_of_its_day_which_is_stored_once(site, ada):
    link, _second = link_of(ada), link_of(ada)
    private = site.visitor()

    [address] = re.findall(r'rel="stylesheet" href="([^"]+)"', private.get(link).text)

    [(css,)] = site.run("SELECT css FROM report_styles")
    assert (private.get(address).text, private.get(address).mimetype) == (css, "text/css")
    assert all(rule in css for rule in (".sheet", ".as-video", ".timelines"))
    assert "url(" not in css, "a stored stylesheet must not need another file"
    assert private.get("/reports/styles/x.css").status_code == 404


@pytest.mark.parametrize("typed", [{}, {"comment": "Typed without a new preview"}])
def test_a_report_that_has_changed_since_its_preview_is_shown_first(site, with_charts, typed):
    def create(page):
        return press(with_charts, page, "Create secret link", **typed)

    page = with_charts.get(FORM)
    start(site, 300, headline=JOB)

    refused = create(page)
    assert (refused.status_code, site.run("SELECT id FROM reports")) == (400, [])
    assert "The report has changed meanwhile" in refused.text
    assert JOB in refused.text
    assert typed.get("comment", "") in refused.text
    assert "The link is ready" in create(refused).text


def test_a_rival_that_leaves_takes_its_sentences_and_totals_along_for_good(site, with_charts):
    site.run("UPDATE events SET is_withdrawn = true")
    link = link_of(with_charts)
    before = read(site, link)
    assert " running ad" in texts(site.visitor(), link, ".lead")[0]

    site.services.lists.remove(5, ADA.id, [DomainName(LAUNCHER)])
    site.run("INSERT INTO list_domains (list_id, domain) VALUES (5, :name)", name=LAUNCHER)

    assert not re.search("oak|Together|Sofas", site.visitor().get(link).text)
    assert texts(site.visitor(), link, ".timelines h3 bdi") == ["fir", "yew", "elm"]
    assert gained(before, read(site, link)) is None


def test_without_its_rivals_a_link_has_no_empty_section(site, ada):
    save(ada, SALE, "Watch this")
    link = link_of(ada)

    site.services.lists.remove(5, ADA.id, [DomainName(RIVAL), DomainName(GONE)])

    assert not re.search("What your rivals did|worth a look|elm", site.visitor().get(link).text)
    assert texts(site.visitor(), link, ".current tbody th") == ["fir"]


def test_a_withdrawn_launch_goes_with_its_sentence_and_its_mark(site, with_charts):
    link = link_of(with_charts)
    before, marks = read(site, link), len(texts(site.visitor(), link, ".act"))
    assert "launched" in " ".join(texts(site.visitor(), link, ".lead, .highlights"))

    site.run("UPDATE events SET is_withdrawn = domain = :name", name=LAUNCHER)

    assert "launched" not in site.visitor().get(link).text
    assert len(texts(site.visitor(), link, ".act")) == marks - 1
    assert "53" in texts(site.visitor(), link, ".tally b")
    assert gained(before, read(site, link)) is None


@pytest.mark.ci_cases('price_cut-move = move || \'{"kind": "perhaps_changed"}\'')
@pytest.mark.parametrize(
    ("was", "correction"),
    [
        ("price_cut", "is_withdrawn = true"),
        ("price_cut", "is_doubted = true"),
        ("price_cut", """move = move || '{"kind": "perhaps_changed"}'"""),
        ("price_cut", """move = move || '{"kind": "offer_changed"}'"""),
        ("also_advertised", """move = move || '{"kind": "price_cut"}'"""),
    ],
)
def test_a_move_goes_once_we_claim_less(site, ada, was, correction):
    words, stays = ("£21", False) if was == "price_cut" else ("£89", True)
    link = link_of(ada)
    before = read(site, link)

    site.run(f"UPDATE events SET {correction} WHERE move ->> 'kind' = :was", was=was)  # noqa: S608

    for part in ("#changes", "#offers"):
        assert (words in " ".join(texts(site.visitor(), link, part))) == stays
    assert len(corrections_in(site.visitor().get(link).text)) == (not stays)
    assert "Wide Feet Welcome" in " ".join(texts(site.visitor(), link, ".changes"))
    assert gained(before, read(site, link)) is None


@pytest.mark.soak
def test_a_withdrawn_use_of_the_brand_goes_with_its_total(site, ada):
    link = link_of(ada)

    site.run("DELETE FROM brand_ads")

    assert texts(site.visitor(), link, ".uses b") == ["Voucher Fox"]
    assert "brand was used" not in site.visitor().get(link).text


@pytest.mark.parametrize("is_earlier", [False, True])
def test_a_hidden_name_is_erased_from_all_that_links_and_drafts_store(site, ada, is_earlier):
    name, page = "Voucher Fox", ada.get(FORM)
    save(ada, SALE, f"Like {name}")
    typed = {
        "title": f"Beware of {name}",
        "comment": "Ask VOUCHER\N{NO-BREAK SPACE}FOX.",
        f"words:{row_key(page, 'Wool Socks')}": f"{name} copied it",
        f"name:{GONE}": name,
    }
    press(ada, page, "Show report", comment=f"Another tab replaces {name}")
    link = link_of(ada, page, **typed)
    if is_earlier:
        store_as_earlier(site)
    assert name in stored(site)

    hide(site, STRANGER)
    assert "voucher" not in (stored(site) + ada.get("/account/data.json").text).lower()
    link_of(ada, **typed)

    for said in (stored(site), site.visitor().get(link).text, texts(ada, FORM, ".sheet")[0]):
        assert "voucher" not in said.lower()
    assert texts(site.visitor(), link, "h1, .view p") == ["Beware of […]", "Ask […]."]


def test_a_name_is_erased_around_a_marked_word_and_when_a_worker_learns_it(site, ada):
    site.run("UPDATE brand_ads SET quote = 'Better Than FIR <b> Fir'")
    link = link_of(ada)
    hide(site, OAK)
    assert texts(site.visitor(), link, "mark") == ["FIR"]
    assert f"[…] {RIVAL}" in texts(site.visitor(), link, ".moves h3"), "it was called oak"
    assert "oak cut" not in stored(site)

    worker = create_engine(as_login(url_of(site), "workers"))
    with worker.begin() as connection:
        renamed = "UPDATE advertisers SET legal_name = 'Than Fir' WHERE advertiser_id = :id"
        connection.execute(text(renamed), {"id": OAK})
    worker.dispose()

    assert texts(site.visitor(), link, ".uses tbody th")[0] == "[…] Better […] <b> Fir"
    assert "Than FIR" not in stored(site)


@pytest.mark.parametrize("name", ["Goa Kiln", "oak Outlet"])
def test_a_hidden_name_takes_no_other_words_along(site, with_charts, name):
    stranger = batch(LAUNCHER, [400], 300, 200)[0]
    stranger = replace(stranger, advertiser_id=STRANGER, advertiser_name=name)
    for domain in (LAUNCHER, "goakiln.example"):
        fetched(site.engine, stranger, domain=domain)
    link = link_of(with_charts, comment="Goa", title="oak")
    before = read(site, link)

    hide(site, STRANGER)

    assert read(site, link) == before


def test_a_hidden_name_is_erased_wherever_a_text_was_cut(site, with_charts):
    name = "Margarethe O'Vanderslice & Co"
    site.run("UPDATE advertisers SET legal_name = :name", name=name)
    start(site, 300, headline=f"{'Sofas ' * 11}by {name}")
    cuts = [f"{name[:end]}…" for end in range(3, len(name))]
    others = "Margarine… Margarethe sells. Wait… Co-ops too."
    comment = " + ".join((*cuts, "Margar...", "…Vanderslice & Co", others))
    link = link_of(with_charts, comment=comment)
    assert "by Margarethe O'Vanders…" in " ".join(read(site, link))

    hide(site, LAUNCHERS_PAYER)

    assert "Vander" not in stored(site)
    [shown] = texts(site.visitor(), link, ".view p")
    assert shown.split(" + ") == [*["[…]"] * (len(cuts) + 1), "…[…]", others]


def test_a_hidden_name_is_erased_across_the_lines_of_a_comment(site, ada):
    link = link_of(ada, comment="Ask Voucher\nFox.")

    hide(site, STRANGER)

    assert texts(site.visitor(), link, ".view p") == ["Ask […]."]
    assert "Voucher" not in stored(site)


def test_a_link_loses_a_picture_in_which_a_hidden_name_is_read_later(site, with_charts):
    start(site, 300, format=AdFormat.IMAGE, picture=b"a banner")
    link = link_of(with_charts)
    hide(site, LAUNCHERS_PAYER)
    assert texts(site.visitor(), link, "img")

    worker = create_engine(as_login(url_of(site), "workers"))
    with worker.begin() as connection:
        read_words = "UPDATE ad_content SET picture_text = 'By oak Ltd', source = 'picture'"
        connection.execute(text(f"{read_words} WHERE picture IS NOT NULL"))
    worker.dispose()
    prune_pictures(site)

    assert not texts(site.visitor(), link, "img")
    assert site.run("SELECT count(*) FROM pictures") == [(0,)]


def test_a_link_keeps_its_pictures_until_it_ends(site, with_charts):
    start(site, 300, format=AdFormat.IMAGE, picture=b"a banner")
    link = link_of(with_charts)
    site.run("UPDATE ad_content SET picture = NULL")
    hide(site, f"AR{ord('e'):020}")  # From then on, pictures that belong to no ad are deleted.

    prune_pictures(site)

    [address] = set(re.findall(r'src="([^"]+)"', site.visitor().get(link).text))
    assert site.visitor().get(address).data == b"a banner"
    site.services.delete_user(EmailAddress.parse(ADA.email))
    prune_pictures(site)
    for table in ("pictures", "report_pages", "report_pictures"):
        assert site.run(f"SELECT count(*) FROM {table}") == [(0,)]  # noqa: S608


@pytest.mark.parametrize("shows_name", [False, True])
def test_a_link_says_that_a_picture_is_gone(site, with_charts, shows_name):
    words = {"headline": "Made by oak Ltd", "source": "picture"}
    start(site, 300, picture=b"a text ad", **words)
    link = link_of(with_charts)
    assert sha256(b"a text ad").hexdigest() in site.visitor().get(link).text

    if shows_name:
        hide(site, LAUNCHERS_PAYER)
        prune_pictures(site)
    else:
        site.run("DELETE FROM pictures")

    assert "This picture is no longer kept." in read(site, link)
    assert not texts(site.visitor(), link, "img")
    assert site.run("SELECT count(*) FROM pictures") == [(0,)]


@pytest.mark.soak
def test_a_link_says_that_a_drill_is_a_copy_and_does_not_store_that(site, ada):
    drill = site.variant(is_drill=True, source_problem="This site is a copy.")

    link = link_of(drill.signed_in())

    assert drill.visitor().get(link).text.count('id="drill">This site is a copy.</p>') == 1
    assert "is a copy" in drill.visitor().get("/reports/unknown").text
    assert "is a copy" not in site.visitor().get(link).text


def test_a_link_survives_a_backup_with_its_page_and_its_corrections(
    site, ada, empty_database_url, redis_url
):
    link, file = link_of(ada), BytesIO()
    site.run("UPDATE events SET is_withdrawn = true WHERE move ->> 'kind' = 'price_cut'")
    site.run("UPDATE revised_claims SET revised_at = '2020-01-09 20:00Z'")

    prune_pictures(site)
    back_up(url_of(site), file)
    restore(empty_database_url, BytesIO(file.getvalue()))

    with open_test_site(empty_database_url, redis_url) as restored:
        assert restored.visitor().get(link).text == site.visitor().get(link).text
    assert "Correction of 9 January 2020:" in site.visitor().get(link).text


@pytest.mark.parametrize(
    ("content", "repeat"),
    [
        ({"headline": JOB}, {"headline": JOB.upper() + "!"}),
        ({"picture": b"jobs", "look": 0b1111}, {"picture": b"saved again", "look": 0b0111}),
    ],
    ids=["words", "picture"],
)
def test_an_unticked_ad_stays_out_when_it_is_repeated(site, with_charts, content, repeat):
    form = AdFormat.IMAGE if "look" in content else AdFormat.TEXT
    key, usual = start(site, 300, format=form, **content), "#changes .ad"
    every = len(texts(with_charts, FORM, usual))
    earlier = link_of(with_charts, without={key})
    store_as_earlier(site)

    start(site, 301, first=0, format=form, **repeat)

    for address in (earlier, FORM, link_of(with_charts)):
        assert len(texts(with_charts, address, usual)) == every - 1
        assert not texts(with_charts, address, f"{usual} img")
        assert "warehouse" not in " ".join(texts(with_charts, address, usual)).lower()
    page = with_charts.get(FORM)
    assert BeautifulSoup(page.text, "lxml").select(f".ad [value='{key}']:not([checked])")
    press(with_charts, page, "Show report", ticked=key)
    assert len(texts(with_charts, FORM, usual)) == 1, "only the repeat's box was sent as ticked"


def test_the_ads_of_an_unticked_launch_stay_out_when_they_are_repeated(site, with_charts):
    link_of(with_charts, without={row_key(with_charts.get(FORM), "launched")})

    for number, headline in enumerate(("Beds", "Chairs"), 300):
        start(site, number, headline=headline)

    assert texts(with_charts, FORM, "#changes .headline") == ["Chairs"]


def test_an_earlier_link_gains_no_row_or_mark_that_was_found_later(site, with_charts):
    link = link_of(with_charts)
    store_as_earlier(site)
    marks = len(texts(site.visitor(), link, ".act"))

    site.run("UPDATE events SET known_at = clock_timestamp() WHERE domain = :one", one=LAUNCHER)

    assert "launched" not in site.visitor().get(link).text
    assert len(texts(site.visitor(), link, ".act")) == marks - 1
    assert "53" in texts(site.visitor(), link, ".tally b")
