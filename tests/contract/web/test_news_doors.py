"""Inbox, feeds, file and API name every event once or count it, and a warning comes first."""

import csv
import re
from datetime import timedelta

import pytest
from sqlalchemy import text

from ppcfetch.accounts.administration import change_user
from ppcfetch.accounts.users import EmailAddress
from ppcfetch.days import archive_today
from ppcfetch.followed import user_alerts_sql
from ppcfetch.infrastructure.audit import AuditAction, OperatorAction
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news_kinds import Kind
from tests.contract.web.test_inbox import key_of, page_of, words
from tests.support.site import ADA, ADDRESS, BOB, DOMAIN, NOW, OPERATOR, a_fetch, an_ad, send
from tests.support.stored_events import store_event
from tests.support.suspects import store_suspects

pytestmark = pytest.mark.proof

STRANGER = f"AR{5:020}"
WARNING = "Somebody else: Summit Resale has 1 new ad"
DAY = timedelta(days=1)

_MANY = """
WITH named AS (
    SELECT n, concat('shop', n, '.example') AS domain FROM generate_series(1, :count) AS n
), stored AS (
    INSERT INTO domains (domain) SELECT domain FROM named
), watched AS (
    INSERT INTO watches (user_id, domain) SELECT :user, domain FROM named
)
INSERT INTO events (domain, kind, advertiser_id, fetch_id, day, ads)
SELECT domain, :kind, 'AR01', n, :today, 1000 + n FROM named
"""


@pytest.fixture
def ada(site):
    return site.signed_in()


def store_many(site, count, kind=Kind.NEW_ADS):
    site.run(_MANY, count=count, user=ADA.id, kind=kind.value, today=archive_today())


def watch(site, domain=DOMAIN):
    site.run("INSERT INTO watches (user_id, domain) VALUES (7, :name)", name=str(domain))


def store_warning(site):
    """One ad of somebody else, before thousands of the owner and before all other news."""
    store_event(site.engine, DOMAIN, Kind.NEW_ADS, days_ago=3, advertiser_id=STRANGER)
    store_event(site.engine, DOMAIN, Kind.NEW_ADS, advertiser_id="AR01", ads=5_000, fetch_id=2)
    site.run("INSERT INTO advertisers VALUES (:id, 'Summit Resale')", id=STRANGER)
    site.run(
        "INSERT INTO verdicts (domain, advertiser_id, verdict, set_by)"
        " VALUES (:name, :id, 'other', 7)",
        name=DOMAIN.name,
        id=STRANGER,
    )
    watch(site)


def store_list(site, number, *domains):
    site.run("INSERT INTO lists (id, user_id, name) VALUES (:n, 7, 'List ' || :n)", n=number)
    for domain in domains:
        site.run("INSERT INTO list_domains VALUES (:n, :name)", n=number, name=str(domain))


def rows_of(page):
    return [words(row) for row in page.select(".inbox-events li, .routine")]


def domains_on(page):
    return re.findall(r"[\w-]+\.example", " ".join(rows_of(page)))


def mark_read(browser, page):
    form = page.find("button", string="Mark as read").find_parent("form")
    return browser.post(form["action"], data={one["name"]: one["value"] for one in form("input")})


def feed_of(site):
    return f"/watch/{site.services.visits.note(ADA.id).feed}.json"


def test_a_warning_is_first_at_every_door_however_many_ads_and_domains(site, ada):
    store_warning(site)
    store_many(site, 60)

    [first, *_] = csv.DictReader(ada.get("/watch.csv").text.removeprefix("\ufeff").splitlines())
    api = ada.get("/api/v1/news", headers=key_of(site)).json

    assert rows_of(page_of(ada))[0].startswith(
        f"Somebody else, Summit Resale, has 1 new ad for {DOMAIN}"
    )
    assert ada.get(feed_of(site)).json["items"][0]["title"] == f"{DOMAIN}: {WARNING}"
    assert (first["what_is_new"], first["also_new"]) == (WARNING, "5,000 new ads")
    assert api["domains"][0]["sentences"] == [WARNING, "5,000 new ads"]
    assert (api["domains"][0]["new"], api["events"][0]["is_warning"]) == (5_001, True)
    assert site.visitor().get(f"{ADDRESS}/new.json").json["items"][1]["title"] == "1 new ad"


def test_what_a_page_leaves_out_is_counted_and_on_the_next(site, ada):
    store_many(site, 51, Kind.TAKEN_DOWN)

    first = page_of(ada)
    store_event(site.engine, "shop1.example", Kind.TAKEN_DOWN, ads=9_000)
    second = page_of(ada, first.select_one("[rel=next]")["href"])
    mark_read(ada, second)

    assert "On the next pages: 1 update, with 1 warning" in words(first)
    assert len({*domains_on(first), *domains_on(second)}) == 51 == len(domains_on(first)) + 1
    [unread] = rows_of(page_of(ada))
    assert "9,000 ads" in unread


def test_a_feed_counts_what_it_leaves_out_and_has_a_next_page(site):
    store_many(site, 51)

    first = site.visitor().get(feed_of(site)).json
    second = site.visitor().get(first["next_url"]).json
    *named, rest = first["items"]

    assert len({one["id"] for one in (*named, *second["items"])}) == 51
    assert (rest["title"], "next_url" in second) == ("1 more event", False)
    assert len(domains_on(page_of(site.signed_in(), rest["url"]))) == 50
    assert 'rel="next"' in site.visitor().get(feed_of(site).replace(".json", ".atom")).text


def test_one_entry_and_one_row_of_a_file_count_their_rest(site, ada):
    for number in range(52):
        store_event(site.engine, DOMAIN, Kind.ADVERTISER_ACTIVE, advertiser_id=f"AR{number:02}")
    site.run("UPDATE events SET known_at = now()")
    watch(site)

    [entry] = ada.get(feed_of(site)).json["items"]
    file = ada.get("/watch.csv").text

    assert entry["content_html"].count("New advertiser") == 20
    assert f'{ADDRESS}/history">32 more events' in entry["content_html"]
    assert file.count("New advertiser") == 50
    assert f"2 more events: http://localhost{ADDRESS}/history" in file


def test_the_api_has_pages_and_goes_on_after_a_position(site):
    store_many(site, 501)
    program, key = site.visitor(), key_of(site)

    first = program.get("/api/v1/news", headers=key).json
    store_event(site.engine, "shop1.example", Kind.TAKEN_DOWN, days_ago=40)
    second = program.get(first["next"], headers=key).json
    later = program.get(f"/api/v1/news?after={first['position']}", headers=key).json

    ids = [one["id"] for one in (*first["events"], *second["events"])]
    assert len(ids) == len(set(ids)) == first["event_count"] == 501
    assert second["next"] is None
    assert [one["kind"] for one in later["events"]] == ["taken_down"]
    assert program.get("/api/v1/news?list=5", headers=key).status_code == 404
    assert program.get(f"/api/v1/news?after={'9' * 30}", headers=key).status_code == 422


@pytest.mark.quick
def test_lists_come_worst_first_and_each_links_its_rest(site, ada):
    store_warning(site)
    store_many(site, 21)
    store_list(site, 1, *(f"shop{n}.example" for n in range(1, 11)))
    for number in range(2, 12):
        store_list(site, number, f"shop{number + 9}.example")
    store_list(site, 12, DOMAIN)

    first, second = page_of(ada), page_of(ada, "/?page=2")

    assert words(first.select_one("h2[id^=list]")) == "List 12"
    assert len(first.select(".inbox-events")) == 10
    [routine] = second.select("[aria-labelledby=list-1] :is(li, .routine)")
    more = second.select_one("[aria-labelledby=list-1] > p a")
    assert (len(routine("a")), words(more)) == (8, "Also 2,003 new ads: List 1")
    whole = page_of(ada, more["href"])
    assert len(domains_on(whole)) == 10
    assert "Mark as read" not in whole.text
    assert site.signed_in(BOB).get(more["href"]).status_code == 404


@pytest.mark.soak
def test_a_stranger_who_pays_and_uses_the_brand_has_one_row(site, ada):
    store_suspects(site)
    site.run("UPDATE brand_ads SET is_new = true, found_at = now()")
    site.run("DELETE FROM events")
    before = rows_of(page_of(ada))
    for (payer,) in site.run("SELECT DISTINCT advertiser_id FROM brand_ads"):
        store_event(site.engine, DOMAIN, Kind.ADVERTISER_ACTIVE, advertiser_id=payer)

    rows = rows_of(page_of(ada))

    assert len(rows) == len(before)
    assert any(f"1 ad for {DOMAIN}, and uses “" in row for row in rows)


@pytest.mark.soak
def test_a_brand_finding_ranks_between_somebody_else_and_a_takedown(site, ada):
    store_suspects(site)
    site.run("UPDATE brand_ads SET is_new = true, found_at = now()")
    site.run("DELETE FROM events")
    store_event(site.engine, DOMAIN, Kind.TAKEN_DOWN)
    store_event(site.engine, DOMAIN, Kind.NEW_ADS, advertiser_id="AR77")
    site.run(
        "INSERT INTO verdicts (domain, advertiser_id, verdict, set_by)"
        " VALUES (:name, 'AR77', 'other', 7)",
        name=DOMAIN.name,
    )

    page = page_of(ada)
    labels = dict.fromkeys(re.findall("Somebody else|“|ads removed", " ".join(rows_of(page))))
    api = ada.get("/api/v1/news", headers=key_of(site)).json

    assert list(labels) == ["Somebody else", "“", "ads removed"]
    assert "brand" in {one["kind"] for one in api["events"]}
    for link in page.select(".inbox-events a, .routine a"):
        assert ada.get(link["href"], follow_redirects=True).status_code == 200
    mark_read(ada, page)
    assert rows_of(page_of(ada)) == []


@pytest.mark.soak
def test_a_glance_loses_nothing_and_marking_only_what_was_shown(site, ada):
    store_event(site.engine, DOMAIN, Kind.NEW_ADS, days_ago=6, ads=2)
    store_event(site.engine, DOMAIN, Kind.NEW_ADS, days_ago=8, ads=100)
    watch(site)
    old_tab = page_of(ada)
    with site.engine.begin() as connection:  # three weeks pass
        connection.execute(text("UPDATE events SET known_at = known_at - interval '21 days'"))
        connection.execute(text("UPDATE visits SET before = before - interval '21 days'"))
        connection.execute(text("UPDATE visits SET last_at = before, began_at = before"))
    store_event(site.engine, DOMAIN, Kind.NEW_ADS, ads=10)
    shown = page_of(ada)
    store_event(
        site.engine, DOMAIN, Kind.NEW_ADS, days_ago=3, ads=5
    )  # by a clock that was set back

    mark_read(ada, shown)
    mark_read(ada, old_tab)
    unread = page_of(ada)
    mark_read(ada, unread)
    empty = page_of(ada)

    assert rows_of(shown) == [f"New ads {DOMAIN} +12"]
    assert rows_of(unread) == [f"New ads {DOMAIN} +5"]
    assert (rows_of(empty), "nothing to read" in empty.text) == ([], True)
    assert rows_of(page_of(ada, empty.select_one(".note a")["href"])) == rows_of(unread)


def test_a_made_up_position_marks_nothing_that_has_yet_to_happen(site, ada):
    watch(site)
    assert send(ada, "/watch/read", "/", position="soon").status_code == 400

    send(ada, "/watch/read", "/", position="9" * 18)
    store_event(site.engine, DOMAIN, Kind.NEW_ADS)

    assert len(rows_of(page_of(ada))) == 1
    for nonsense in ("page=0", "page=" + "9" * 18, "after=-1", "until=x", "since=0001-01-01"):
        assert ada.get(f"/?{nonsense}").status_code == 200, nonsense
    assert ada.get("/?since=9999-12-31").status_code == 200


@pytest.mark.soak
def test_since_a_day_counts_the_same_at_every_door_and_says_when_tracking_began(site, ada):
    site.store(a_fetch(), ads=[an_ad(2)], count=1)
    store_event(site.engine, DOMAIN, Kind.NEW_ADS, days_ago=15, ads=40, is_news=False)
    store_event(site.engine, DOMAIN, Kind.NEW_ADS, days_ago=25, ads=500, is_news=False)
    watch(site)
    since = f"since={archive_today() - 20 * DAY}"

    page = words(page_of(ada, f"/?{since}"))
    [row] = csv.DictReader(ada.get(f"/watch.csv?{since}").text.splitlines())
    [news] = ada.get(f"/api/v1/news?{since}", headers=key_of(site)).json["domains"]

    assert "41 new ads on the domain you follow" in page
    assert int(row["new"]) == news["new"] == 41
    assert f"when tracking began: {DOMAIN}" in page
    assert row["tracked_since"] == news["tracked_since"] is not None
    assert "1 new ad on the domain you follow" in words(page_of(ada))


def test_the_inbox_shows_the_old_price_beside_the_new_as_text(site, ada):
    old, new = an_ad(60), an_ad(1, first_shown=NOW - DAY)
    site.store(a_fetch(), ads=[old, new], count=2)
    site.say(old, headline="<b>Socks</b> 3 for £27")
    site.say(new, headline="<b>Socks</b> 3 for £21")
    named = {"creative_ids": [new.creative_id], "old_creative_id": old.creative_id}
    store_event(site.engine, DOMAIN, Kind.WORDING_CHANGED, advertiser_id=new.advertiser_id, **named)
    watch(site)

    row = page_of(ada).find("b", string="Changed").parent

    assert (row.find("del").text, row.ins.text) == ("£27", "£21")
    assert "<b>Socks</b>" in row.text


def test_the_rows_of_a_list_name_a_takedown_until_ads_are_back(site, ada):
    store_list(site, 1, DOMAIN, "tern.example")
    store_event(site.engine, DOMAIN, Kind.TAKEN_DOWN, days_ago=40)
    [(day,)] = site.run("SELECT CAST(day AS text) FROM events")
    key = key_of(site)

    def days():
        file = csv.DictReader(ada.get("/lists/1/domains.csv").text.splitlines())
        api = ada.get("/api/v1/lists/1", headers=key).json["rows"]
        return [[row["taken_down_on"] for row in rows] for rows in (file, api)]

    assert days() == [[day, ""], [day, None]]
    store_event(site.engine, DOMAIN, Kind.ADS_BACK, fetch_id=2)
    assert days() == [["", ""], [None, None]]


def attach_alert_to_team_list(site):
    """Ada's alert has new findings, and is attached to a team's list that nobody watches."""
    store_suspects(site)
    site.run("UPDATE brand_ads SET is_new = true, found_at = now()")
    site.run("UPDATE users SET colleague = true")
    store_list(site, 1, DOMAIN)
    site.run("UPDATE lists SET for_team = true")
    site.services.lists.set_attached(1, ADA.id, DOMAIN, is_attached=True)


def test_an_attached_alert_is_in_a_colleagues_inbox_and_feed_until_they_leave(site):
    attach_alert_to_team_list(site)
    bob, feed = site.signed_in(BOB), f"/watch/{site.services.visits.note(BOB.id).feed}.json"

    assert "Summit Resale" in site.visitor().get(feed).text
    assert any("Summit Resale" in row for row in rows_of(page_of(bob)))
    site.run("UPDATE users SET colleague = false WHERE id = :user", user=BOB.id)
    assert (site.visitor().get(feed).json["items"], rows_of(page_of(bob))) == ([], [])


def test_the_alert_of_a_disabled_colleague_gives_way_to_one_that_still_runs(site):
    attach_alert_to_team_list(site)
    site.run(
        "INSERT INTO brand_alerts (id, user_id, domain, words, searches)"
        " VALUES (2, :user, :name, '{Bluebird}', '{}')",
        user=OPERATOR.id,
        name=DOMAIN.name,
    )
    site.services.lists.set_attached(1, OPERATOR.id, DOMAIN, is_attached=True)

    change_user(
        site.engine, EmailAddress(ADA.email), OperatorAction("root", AuditAction.DISABLE_USER)
    )

    with site.engine.connect() as connection:
        assert run_sql(connection, user_alerts_sql(BOB.id)).all() == [(2,)]
    assert ADA.email not in site.signed_in(BOB).get("/lists/1/edit").text


def test_a_returning_advertiser_has_as_many_ads_at_every_door(site, ada):
    about = {"advertiser_id": STRANGER, "days_ago": 2}
    away = archive_today() - 60 * DAY
    store_event(site.engine, DOMAIN, Kind.ADVERTISER_ACTIVE, ads=11, away_since=away, **about)
    store_event(site.engine, DOMAIN, Kind.NEW_ADS, ads=1, **about)
    store_event(site.engine, DOMAIN, Kind.NEW_ADS, advertiser_id=STRANGER, ads=5, fetch_id=2)
    watch(site)

    [row] = rows_of(page_of(ada))

    assert "11 ads after a pause" in ada.get("/watch.csv").text
    assert f"runs 11 ads for {DOMAIN} again" in row
    assert all("; 5 more ads followed" in words for words in (row, ada.get("/watch.csv").text))
