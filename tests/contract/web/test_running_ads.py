"""Pages, lists, reports and programs lead with running ads, and draw their year."""

import re
from datetime import timedelta
from functools import partial
from zoneinfo import ZoneInfo

import pytest
from bs4 import BeautifulSoup

from ppcfetch.archive.ad import AdFormat
from ppcfetch.days import archive_day, archive_today, today_in
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.events.activity import count_queued
from ppcfetch.formatting import day, day_in_words
from tests.contract.pages_rig import ad, fetched, lease_of, page, walk
from tests.contract.web.test_competitor_report import FORM, link_of, row_key
from tests.contract.web.test_offers import ago, rows_in, texts
from tests.support.links import store_as_earlier
from tests.support.routes import store_list
from tests.support.site import ADA
from tests.support.wordings import judge_now

pytestmark = pytest.mark.proof

CLIENT, LAUNCHER, STOPPED, STALE = "fir.example", "oak.example", "elm.example", "yew.example"
HIDES_ADS = "The public archive hides some ads, such as age-restricted ones."
FILMS = ("Sofas <b>", "Beds", "Rugs", "Lamps")


def batch(domain, numbers, first, last=0, **more):
    payer = {"advertiser_id": f"AR{ord(domain[0]):020}", "advertiser_name": f"{domain[:3]} Ltd"}
    days = {"first_shown": ago(first), "last_shown": ago(last), "days_shown": first - last + 1}
    return [ad(number, **payer, **days, **more) for number in numbers]


def store_rivals(site):
    """Store list 5: a steady client, a launch, a stop, and a rival that was checked long ago."""
    films = batch(LAUNCHER, range(100, 125), 14, format=AdFormat.VIDEO)
    fetched(site.engine, *batch(CLIENT, range(3), 400), domain=CLIENT)
    fetched(site.engine, *batch(LAUNCHER, range(28), 400), *films, domain=LAUNCHER)
    fetched(site.engine, *batch(STOPPED, range(28), 400, 18), domain=STOPPED)
    fetched(site.engine, *batch(STALE, range(9), 500, 60), domain=STALE, at=ago(60))
    for number, film in enumerate(films):
        site.say(film, domain=LAUNCHER, headline=FILMS[number // 7])
    count_queued(site.engine, timedelta(minutes=1))
    store_list(site, CLIENT, LAUNCHER, STOPPED, STALE)
    site.run("UPDATE list_domains SET is_rival = domain <> :client", client=CLIENT)


@pytest.fixture
def ada(site):
    store_rivals(site)
    return site.signed_in()


def select(browser, address, selector):
    return BeautifulSoup(browser.get(address).text, "lxml").select(selector)


@pytest.mark.quick
def test_a_page_opens_with_its_year_and_a_mark_leads_to_its_ads(ada):
    address = f"/domains/{LAUNCHER}"

    assert texts(ada, address, "h2")[0] == "53 running ads, up from about 28 (a month or two ago)"
    cells = texts(ada, address, ".as-table td")
    assert (cells[:3], cells[-3:]) == (["53", "28", "25"], ["28", "28", "0"])
    for domain, ads in ((LAUNCHER, "25 ads"), (STOPPED, "28 ads")):
        [mark] = select(ada, f"/domains/{domain}", ".act a")
        assert texts(ada, mark["href"], "h1") == [ads]
    before = f"{address}?on={archive_day(ago(20))}"
    assert texts(ada, before, "#running b, #running a, .act") == ["28"]
    assert texts(ada, f"{address}?on=2020-01-01", "#running, .levels") == ["No figures"]


def test_a_replaced_set_of_ads_is_remarked_on_only_in_its_period(site):
    old, new = batch(LAUNCHER, range(22), 300, 64), batch(LAUNCHER, range(30, 52), 64)
    fetched(site.engine, *old, *new, domain=LAUNCHER)
    judge_now(site.engine)
    store_list(site, CLIENT, LAUNCHER)
    site.run("UPDATE list_domains SET is_rival = domain <> :client", client=CLIENT)
    ada, earlier = site.signed_in(), f"{FORM}?from={archive_day(ago(90))}&to={archive_day(ago(64))}"

    [replaced], [steady] = (texts(ada, report, ".standing") for report in (earlier, FORM))

    assert "22 replaced" in replaced
    assert steady.endswith("had 22 running ads (about 22 before).")


def test_a_page_and_a_report_say_that_ads_can_be_hidden(ada):
    for address, part in ((f"/domains/{STOPPED}", "#about"), (link_of(ada), "#basis")):
        assert HIDES_ADS in texts(ada, address, part)[0]


@pytest.mark.soak
def test_every_rival_has_the_same_facts_in_the_list_and_the_report(site, ada):
    check = day(archive_day(ago(60)))
    stop = day_in_words(archive_day(ago(18)), archive_today())
    today = day_in_words(archive_today(), archive_today())
    link = link_of(ada)

    assert texts(site.visitor(), link, ".timelines p") == texts(ada, "/lists/5", ".timelines p")
    assert texts(ada, "/lists/5", ".timelines p") == [
        *("3 running ads (about 3 before)", f"Google had listed no new ad by {today}."),
        *("53 running ads, up from about 28", "25 video ads began in the period."),
        f"9 running ads on {check}, when we last looked",
        f"0 running ads, down from about 28; none since {stop}",
    ]
    assert (texts(ada, "/lists/5", ".up"), len(texts(ada, "/lists/5", ".down"))) == (
        ["up from about 28"],
        1,
    )
    bars = [one["width"] for one in select(ada, "/lists/5", ".share rect")]
    assert bars == ["6%", "100%", "17%", "0%"]
    assert texts(ada, "/lists/5", ".newest a") == texts(ada, link, ".headline")[:2] == [*FILMS[:2]]
    axes = {str(one.select(".month")) for one in select(ada, link, ".levels")}
    assert len(axes) == 1


@pytest.mark.soak
def test_programs_get_running_ads_beside_the_30_days(site, ada):
    site.services.watches.add(ADA.id, DomainName(STOPPED))
    files = (rows_in(ada.get(path)) for path in ("/lists/5/domains.csv", "/watch.csv"))
    key = site.services.keys.create(ADA.id, "test", may_request=False)
    api = partial(ada.get, headers={"Authorization": f"Bearer {key}"})
    lists = (api("/api/v1/lists/5").json["rows"], [api(f"/api/v1/domains/{STOPPED}").json])

    for rows in (*files, *lists):
        [row] = [one for one in rows if one["domain"] == STOPPED]
        assert (int(row["running_ads"]), int(row["active"])) == (0, 28)
    for address in ("/", f"/domains/{STOPPED}", "/lists/5", FORM, f"/compare?domains={STOPPED}"):
        assert not re.search(r"(?i)\bactive\b", texts(ada, address, "main")[0]), address
    ranked = texts(ada, "/lists/5?sort=running&show=running", ".sorted tbody th a")
    assert ranked == [LAUNCHER, STALE, CLIENT]


def test_an_unticked_launch_leaves_the_chart_and_takes_its_ads_along(ada):
    form = ada.get(FORM)

    link = link_of(ada, form, without={row_key(form, "25 video")})

    assert texts(ada, link, ".act, .headline") == ["Stop"]


def test_nothing_is_drawn_from_an_incomplete_first_check(site):
    walk(site.engine, lease_of(site.engine, CLIENT), [page(*batch(CLIENT, range(9), 50))])

    assert texts(site.visitor(), f"/domains/{CLIENT}", ".year") == [
        f"at least 9 running ads on {day(archive_today())} The chart needs a complete check."
    ]
    record = site.visitor().get(f"/api/v1/domains/{CLIENT}").json
    assert (record["running_ads"], record["is_running_ads_minimum"]) == (9, True)


@pytest.mark.soak
def test_the_eleventh_domain_is_on_the_next_page_and_old_periods_have_no_figures(site, ada):
    site.services.lists.add(5, ADA.id, [DomainName(f"a{n}.example") for n in range(7)])
    old = f"from={archive_today() - timedelta(600)}&to={archive_today() - timedelta(570)}"

    [further] = select(ada, "/lists/5", "#trends [rel=next]")

    assert texts(ada, further["href"], ".timelines h3") == [f"elm {STOPPED}"]
    assert set(texts(ada, f"/lists/5?{old}", ".tally")) == {"No figures"}


@pytest.mark.soak
def test_a_past_period_orders_and_scales_by_its_averages(ada):
    last = archive_day(ago(30))
    address = f"/lists/5?from={last - timedelta(29)}&to={last}"

    assert texts(ada, address, ".tally b") == ["3", "28", "28", "9"]
    assert [one["width"] for one in select(ada, address, ".share rect")][1:3] == ["100%"] * 2
    assert texts(ada, address, ".tally")[1] == "28 running ads on average (previous 30 days: 28)"
    assert texts(ada, address, ".tally a") == ["9 running ads"], "only the outdated count"
    assert texts(ada, address, ".basis") == ["All countries."]
    assert [len(chart.select(".average")) for chart in select(ada, address, ".levels")][:3] == [
        2
    ] * 3


@pytest.mark.parametrize(
    ("zone", "is_over"), [("Pacific/Pago_Pago", False), ("Pacific/Kiritimati", True)]
)
def test_a_period_is_over_once_the_readers_own_date_has_passed_it(ada, site, *, zone, is_over):
    site.run("UPDATE users SET time_zone = :zone", zone=zone)
    last = today_in(ZoneInfo("Pacific/Pago_Pago"))  # Kiritimati is 25 hours ahead

    tally = texts(ada, f"/lists/5?from={last - timedelta(40)}&to={last}", ".tally")[0]

    assert tally.startswith("3 running ads")
    assert ("on average" in tally) is is_over


@pytest.mark.soak
def test_a_page_says_once_what_the_second_number_is(site, ada):
    site.run("UPDATE users SET time_zone = 'America/Los_Angeles'")  # As on the domain's page.
    first, last = (day(archive_today() - timedelta(days)) for days in (59, 30))

    [count] = texts(ada, f"/domains/{LAUNCHER}", "#comparison, .basis")
    assert count.endswith(f"the daily average from {first.rpartition(' ')[0]} to {last}.")
    for address in ("/lists/5", FORM):
        scope = " All countries." if address == "/lists/5" else ""
        assert texts(ada, address, ".basis") == [
            f"Each count is compared with the daily average from {first} to {last}.{scope}"
        ]


def test_the_file_of_a_list_has_both_averages_of_the_chosen_period(ada):
    first, last = archive_day(ago(21)), archive_day(ago(8))
    [link] = select(ada, f"/lists/5?from={first}&to={last}", "a[href*='domains.csv']")

    def averages(address):
        return {
            row["domain"]: (row["average_running_ads"], row["average_running_ads_before"])
            for row in rows_in(ada.get(address))
        }

    assert averages(link["href"]) == {
        CLIENT: ("3", "3"),
        LAUNCHER: ("41", "28"),
        STOPPED: ("14", "28"),
        STALE: ("", ""),
    }
    assert averages("/lists/5/domains.csv")[LAUNCHER] == ("41", "28")
    assert ada.get("/lists/5/domains.csv?from=soon").status_code == 400


def test_a_link_of_an_earlier_release_gains_no_mark_ad_or_chapter(site, ada):
    link = link_of(ada)
    store_as_earlier(site, "with_acts = false")

    assert len(texts(ada, link, ".timelines b")) == 4
    assert texts(ada, link, ".act, .face, .newest, .moves") == []
    assert not re.search("in the period|Together", ada.get(link).text)
