"""What shops offer now, side by side, and the steps by which each price came about."""

from datetime import timedelta

import pytest
from bs4 import BeautifulSoup

from ppcfetch.ad_copy.postgres.rules_upgrade import queue_outdated
from ppcfetch.days import archive_day, archive_today
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.events.activity import count_queued
from ppcfetch.infrastructure.audit import AuditAction, OperatorAction
from ppcfetch.operations.hidden_names import hide_name
from ppcfetch.reports.report import MAX_DETAILED_RIVALS
from ppcfetch.verdicts import Verdict
from tests.contract.pages_rig import ad, fetched
from tests.contract.web.test_competitor_report import FORM, link_of, press, row_key
from tests.contract.web.test_offers import (
    CLIENT,
    FORMULA,
    GONE,
    RIVAL,
    ago,
    rows_in,
    store_agency,
    texts,
)
from tests.support.links import store_as_earlier
from tests.support.site import ADA
from tests.support.stored_once import store_once
from tests.support.wordings import judge_now
from web.rendering.formatting import day_near

pytestmark = pytest.mark.proof

SHOP, PAYER = "ash.example", f"AR{7:020}"
LIST = "/lists/5"


@pytest.fixture
def ada(site):
    store_once(site, store_agency)
    return site.signed_in()


def store_shop(site, *shown, domain=SHOP, payer=PAYER, from_pictures=False):
    """Add a rival, given each ad's headline and how many days ago it was first and last shown."""
    who = {"advertiser_id": payer, "advertiser_name": f"{domain[:3]} Ltd"}
    ads = [
        ad(int(payer[2:]) * 1000 + place, first_shown=ago(first), last_shown=ago(last), **who)
        for place, (_headline, first, last) in enumerate(shown)
    ]
    fetched(site.engine, *ads, domain=domain)
    for one, (headline, _first, _last) in zip(ads, shown, strict=True):
        read = {"picture": one.creative_id.encode(), "source": "picture"} if from_pictures else {}
        site.say(one, domain=domain, headline=headline, **read)
    judge_now(site.engine)
    add_rivals(site, domain)
    return [f"/ads/{payer}/{one.creative_id}" for one in ads]


def add_rivals(site, *domains):
    site.run(
        "INSERT INTO list_domains (list_id, domain, is_rival)"
        " SELECT 5, unnest(CAST(:domains AS text[])), true ON CONFLICT DO NOTHING",
        domains=list(domains),
    )


def name_of(domain):
    return domain[:3]


def soup_of(browser, address):
    return BeautifulSoup(browser.get(address).text, "lxml")


def row_of(browser, address, domain=SHOP):
    rows = soup_of(browser, address).select(".current tbody tr")
    return next(row for row in rows if row.bdi.text.lower() in {domain, name_of(domain)})


def offered(browser, address, domain=SHOP):
    """Return the quotes and counts in each cell of a shop that has any."""
    cells = row_of(browser, address, domain).select("[data-label]")
    return {cell["data-label"]: [(one.bdi or one).text for one in cell("li")] for cell in cells}


def said(element):
    return " ".join(element.text.split())


def on(days_ago):
    return day_near(archive_day(ago(days_ago)), archive_today())


def steps_of(browser, address, quote):
    page = soup_of(browser, address)
    row = next(one for one in page.select(".offers tr, figure") if quote in said(one.bdi or one))
    return [(said(one), one.a and one.a["href"]) for one in row.select(".steps li")]


@pytest.mark.soak
def test_list_report_and_link_show_the_best_of_each_kind_and_count_the_rest(site, ada):
    running = (
        *("Tents From £99", "Stoves From £25", "Lamps From £12", "Kayaks From £400"),
        *("10% Off Maps", "Up to 50% Off Jackets", "30-Day Free Trial"),
        *("Free Shipping Over £5", "Winter Sale", "Win £1 Million"),
    )
    store_shop(site, *((one, 200, 0) for one in running), ("Pegs From £2", 200, 20))

    assert offered(ada, LIST) == {
        "Prices": ["Lamps From £12", "+3 more"],
        "Discounts": ["Up to 50% Off Jackets", "+1 more"],
        "Free trials": ["30 days"],
        "Perks": ["Free Shipping Over £5"],
    }
    for browser, page in ((ada, FORM), (site.visitor(), link_of(ada))):
        assert offered(browser, page) == {
            "Prices": ["Lamps From £12", "Stoves From £25", "Tents From £99", "and 1 other offer"],
            "Discounts": ["Up to 50% Off Jackets", "10% Off Maps"],
            "Free trials": ["30-Day Free Trial"],
            "Perks": ["Free Shipping Over £5"],
        }
        assert texts(browser, page, ".current .client th") == [name_of(CLIENT)]
        assert FORMULA in offered(browser, page, CLIENT)["Prices"]
        assert offered(browser, page, GONE) == {}


@pytest.mark.quick
def test_the_file_and_the_api_rank_within_one_currency_and_period(site, ada):
    prices = ("Mail Plans $9/mo", "Chat Plans $19/mo", "Desk Plans $90/year", "Ink Only €7")
    prices += ("Pens From £8",)
    store_shop(site, *((one, 200, 0) for one in prices), ("Free Shipping Over $5", 200, 0))
    signed = {
        "Authorization": f"Bearer {site.services.keys.create(ADA.id, 'a', may_request=False)}"
    }
    columns = ("current_kind", "current_rank", "current_value", "current_unit")

    rows = rows_in(ada.get(f"{LIST}/offers.csv"))
    answer = site.visitor().get(f"/api/v1{LIST}/offers", headers=signed).json["offers"]

    found = {one["headline"]: [one[name] for name in columns] for one in answer}
    assert [found[one] for one in (*prices, "Free Shipping Over $5", "Cyber Week: 25% Off")] == [
        ["price", 1, 9, "$/month"],
        ["price", 2, 19, "$/month"],
        ["price", 1, 90, "$/year"],
        ["price", 1, 7, "€"],
        ["price", 1, 8, "£"],
        ["perk", 1, None, None],
        [None] * 4,
    ]
    assert [one["current_rank"] for one in rows] == [
        str(one["current_rank"] or "") for one in answer
    ]
    boots = next(one for one in rows if one["headline"] == "Boots From £89")
    assert boots["current_since"] == str(archive_day(ago(5)))
    assert "Chat Plans $19/mo" not in offered(ada, FORM)["Prices"], "units take turns"


def test_a_price_that_was_just_replaced_is_gone_but_one_that_is_listed_late_is_not(site, ada):
    store_shop(
        site, ("Tents From £60", 90, 2), ("Tents From £80", 1, 0), ("Stoves From £25", 90, 2)
    )

    assert offered(ada, FORM) == {"Prices": ["Stoves From £25", "Tents From £80"]}


def test_an_earlier_period_has_the_offers_of_its_last_day(site, ada):
    store_shop(site, ("Tents From £80", 90, 21), ("Tents From £60", 20, 0), ("Maps £5", 90, 31))

    assert offered(ada, f"{LIST}?to={archive_day(ago(30))}") == {"Prices": ["Tents From £80"]}


def test_a_shop_without_running_ads_is_not_said_to_have_no_offer_in_them(site, ada):
    store_shop(site, ("Tents From £80", 90, 21))
    count_queued(site.engine, timedelta(minutes=1))

    for page in (LIST, FORM):
        assert said(row_of(ada, page).td) == "No running ads"


@pytest.mark.soak
def test_what_only_a_reseller_still_offers_is_not_the_shops(site, ada):
    store_shop(site, ("Tents From £80", 90, 7), *((f"Hello {one}", 200, 0) for one in "ABCDEF"))
    store_shop(site, ("Tents From £80", 40, 0), ("Pegs From £2", 40, 0), payer=f"AR{8:020}")

    assert said(row_of(ada, LIST).td) == "Offers of other advertisers are left out."

    site.run(
        "INSERT INTO verdicts (domain, advertiser_id, verdict, set_by)"
        " VALUES (:domain, :payer, 'partner', :user)",
        domain=SHOP,
        payer=f"AR{8:020}",
        user=ADA.id,
    )
    assert offered(ada, LIST) == {"Prices": ["Pegs From £2", "+1 more"]}


def test_a_hidden_name_leaves_stored_offers_at_once(site, ada):
    said = "Lessons With Mara Quill - From £{}"
    store_shop(site, (said.format(40), 90, 11), (said.format(30), 10, 0))
    site.run("UPDATE advertisers SET name = 'Mara Quill' WHERE advertiser_id = :id", id=PAYER)

    hide_name(site.engine, PAYER, OperatorAction("root", AuditAction.HIDE_NAME), hidden=True)

    for page in (ada.get(one).text for one in (LIST, FORM, f"{LIST}/offers.csv")):
        assert "Lessons With […]" in page
        assert "Quill" not in page


@pytest.mark.soak
@pytest.mark.parametrize("days", [10, 50])
def test_a_change_in_one_picture_is_counted_until_a_second_one_shows_it(site, ada, days):
    shown = [("Tents From £80", 90, days + 1), ("Tents From £45", days, 0)]
    store_shop(site, *shown, from_pictures=True)
    assert said(row_of(ada, LIST)) == f"{name_of(SHOP)} +1 unconfirmed –"

    store_shop(site, *shown, ("Tents From £45", 2, 0), from_pictures=True)

    assert offered(ada, LIST) == {"Prices": ["Tents From £45"]}


def test_a_day_before_the_first_check_is_marked_and_each_offer_leads_to_its_ad(site, ada):
    tents, maps = store_shop(site, ("Tents From £80", 11, 0), ("Maps From £5", 10, 0))
    site.run("UPDATE events SET day = :day WHERE kind = 'tracking_began'", day=archive_day(ago(10)))

    row, link = row_of(site.variant(archive_site=None).signed_in(), FORM), link_of(ada)

    assert [(said(one), one.a["href"], one.b.text) for one in row("li")] == [
        (f"Maps From £5 since {on(10)}", maps, "£5"),
        (f"Tents From £80 since {on(11)}*", tents, "£80"),
    ]
    assert row_of(ada, LIST).a["href"] == maps
    assert "* Inferred from before tracking." in texts(ada, LIST, ".current + p")[0]
    outside = row_of(site.visitor(), link).a["href"]
    assert outside.startswith(f"https://archive.example/advertiser/{PAYER}/creative/CR")
    demo, private = (site.variant(archive_site=None, signed_in_only=one) for one in (False, True))
    assert row_of(demo.visitor(), link_of(demo.signed_in())).a["href"] == maps
    assert row_of(private.visitor(), link_of(private.signed_in())).a is None


@pytest.mark.soak
def test_a_shop_that_was_not_checked_or_read_says_so_and_further_shops_are_counted(site, ada):
    fetched(site.engine, ad(990, first_shown=ago(9), last_shown=ago(0)), domain=SHOP)
    add_rivals(site, SHOP, *(f"z{number:02}.example" for number in range(12)))
    site.run("UPDATE domains SET checked_at = :then WHERE domain = :one", then=ago(2), one=RIVAL)

    for page, more in (
        (LIST, "1 more site is"),
        (FORM, f"{15 - MAX_DETAILED_RIVALS} more sites are"),
    ):
        assert said(row_of(ada, page).td) == "We do not know what its ads say."
        assert said(row_of(ada, page, "z00.example").td) == "We have no data for this period."
        assert said(row_of(ada, page, RIVAL).th) == f"{name_of(RIVAL)} as of {on(2)}"
        assert f"{more} not shown." in texts(ada, page, ".current + p")[0]


def test_what_the_author_unticks_is_not_in_the_table(site, ada):
    form = ada.get(FORM)
    labels = BeautifulSoup(form.text, "lxml")
    offer = next(one for one in labels.select("#offer-rows label") if "£119" in one.text)

    shown = press(
        ada, form, "Show report", without=[offer.input["value"], row_key(form, "40% Off")]
    )

    assert offered(site.visitor(), link_of(ada, shown), RIVAL) == {
        "Prices": ["Wool Socks: 3 for £21", "Boots From £89"]
    }


@pytest.mark.soak
def test_a_price_that_returns_has_three_steps_each_with_its_days_and_its_ad(site, ada):
    jackets = (("Jackets: CHF 157", 80, 45), ("Jackets: CHF 121", 44, 41))
    first, sale, last = store_shop(site, *jackets, ("Jackets: CHF 157", 40, 0))
    site.run("UPDATE events SET day = :day WHERE kind = 'tracking_began'", day=archive_day(ago(60)))
    steps = [
        (f"CHF 157 {on(80)} to {on(45)}, inferred before {on(60)}", first),
        (f"CHF 121 {on(44)} to {on(41)}", sale),
        (f"CHF 157 {on(40)} to {on(0)}", last),
    ]

    assert steps_of(ada, f"{LIST}?offers=all", "Jackets") == steps
    assert steps_of(site.visitor(), last, "Jackets") == steps
    assert steps_of(site.visitor(), sale, "Jackets") == steps
    assert steps_of(site.visitor(), first, "Jackets") == steps
    assert texts(ada, sale, ".stairs text") == ["CHF 157", "CHF 121", "CHF 157", on(91), on(0)]
    assert f"since {on(40)}" in said(row_of(ada, LIST)), "not since it first ran"
    lines = soup_of(ada, last).select(".stairs path:not(.area, .dot)")
    assert [one["d"].count("H") for one in lines] == [1, 3], "the first step is dashed in part"


def test_steps_beyond_the_limit_are_counted_and_words_stay_text(site, ada):
    quote = "<b>Tents</b> & Poles From £{}"
    shown = [(quote.format(90 - 5 * step), 70 - 7 * step, 64 - 7 * step) for step in range(9)]
    last = store_shop(site, *shown)[-1]

    steps = steps_of(ada, last, quote.format(50))

    assert [one.split()[0] for one, _ad in steps] == ["1", *(f"£{85 - 5 * n}" for n in range(8))]
    assert steps[0][0] == "1 earlier step"


def test_other_things_and_thresholds_make_no_steps(site, ada):
    store_shop(
        site,
        *(("55 Inch TV $429", 90, 11), ("43 Inch TV $319", 10, 0)),
        *(("Free Shipping Over $50", 90, 11), ("Free Shipping Over $30", 10, 0)),
    )
    page = f"{LIST}?offers=all"

    assert steps_of(ada, page, "43 Inch") == []
    assert steps_of(ada, page, "Free Shipping") == []


@pytest.mark.soak
def test_a_price_from_before_all_moves_has_the_first_day_of_all_its_ads(site, ada):
    store_shop(
        site,
        *(("Tents From £80", 900, 30), ("Tents From £80", 40, 11), ("Tents From £60", 10, 0)),
        *(("Maps From £5", 900, 20), ("Maps From £5", 30, 0)),
    )
    page = f"{LIST}?offers=all"

    assert steps_of(ada, page, "Tents")[0][0] == f"£80 {on(900)} to {on(11)}, inferred"
    assert f"Maps From £5 since {archive_day(ago(900)).year}*" in said(row_of(ada, LIST))


def test_no_price_of_an_unticked_story_is_in_the_table(site, ada):
    store_shop(site, ("Jackets £157", 90, 21), ("Jackets £121", 20, 11), ("Jackets £90", 10, 0))
    page = ada.get(FORM)
    assert "£90" in texts(ada, FORM, "#offers")[0]

    link = link_of(ada, page, without={row_key(page, "Jackets")})

    assert "Jackets" not in site.visitor().get(link).text


@pytest.mark.soak
def test_a_temporary_cut_is_one_row_and_its_ad_is_not_shown_as_running(site, ada):
    store_shop(site, ("Jackets £157", 90, 21), ("Jackets £121", 20, 17), ("Jackets £157", 16, 0))

    [moves] = [one for one in texts(ada, FORM, ".moves") if "Jackets" in one]

    assert "from £157 to £121 (−23%)" in moves
    assert "for four days" in moves
    assert not any("£121" in one for one in texts(ada, FORM, ".face"))


def test_a_rival_that_was_not_read_is_not_called_quiet(site, ada):
    fetched(site.engine, ad(7001, advertiser_id=PAYER, last_shown=ago(0)), domain=SHOP)
    add_rivals(site, SHOP)
    site.run("DELETE FROM events WHERE domain = :shop", shop=SHOP)

    assert "We do not know what its ads say." in texts(ada, FORM, "#offers")[0]


def test_three_wordings_of_one_price_hide_no_other_price(site, ada):
    words = ("Live TV only $28/mo", "Channels for $28/mo", "Films for $28/mo", "Sports for $33/mo")
    store_shop(site, *((one, 90, 0) for one in words))

    assert "$33" in texts(ada, FORM, "#offers")[0]


@pytest.mark.soak
def test_an_unconfirmed_change_is_in_neither_rows_nor_table_and_the_author_is_told(site, ada):
    store_shop(site, ("Jackets £157", 90, 11), ("Jackets £121", 10, 0), from_pictures=True)

    assert "1 unconfirmed row is left out" in ada.get(FORM).text
    assert not any("£121" in one for one in texts(ada, FORM, ".changes li, #offers"))


@pytest.mark.soak
def test_the_offer_in_most_ads_is_shown_and_the_lowest_price_keeps_its_rank(site, ada):
    sofas = [("Corner Sofas - From £599", 200, 0)] * 3
    store_shop(site, ("Rugs From £30", 200, 0), ("Beds From £599", 200, 0), *sofas)

    assert offered(ada, LIST) == {"Prices": [sofas[0][0], "+1 more"]}
    assert offered(ada, FORM) == {"Prices": [sofas[0][0], "Rugs From £30"]}
    assert "offers=all" in row_of(ada, LIST)("a")[-1]["href"]
    rows = [one for one in rows_in(ada.get(f"{LIST}/offers.csv")) if one["domain"] == SHOP]
    assert [(one["value"], one["current_rank"]) for one in rows] == [("599", "2"), ("30", "1")]


@pytest.mark.soak
def test_two_offers_in_one_headline_are_told_apart(site, ada):
    store_shop(site, ("<i>Sofas</i> From £599 - Free Delivery", 200, 0))

    assert [one.text for one in row_of(ada, LIST)("b")] == ["£599", "Free Delivery"]
    assert not soup_of(ada, LIST)("i", string="Sofas")
    rows = [one for one in rows_in(ada.get(f"{LIST}/offers.csv")) if one["domain"] == SHOP]
    assert {one["phrase"] for one in rows} == {"<i>Sofas</i> From £599", "Free Delivery"}


@pytest.mark.soak
def test_a_cut_and_its_return_are_one_row_but_another_thing_at_that_price_is_no_step(site, ada):
    jackets = ("Jackets £157", 90, 21), ("Jackets £121", 20, 17), ("Jackets £157", 16, 0)
    store_shop(site, *jackets, ("Stoves £121", 90, 11), ("Stoves £70", 10, 0))
    site.run("DELETE FROM list_domains WHERE is_rival AND domain <> :shop", shop=SHOP)

    charts = [one.select(".amount") for one in soup_of(ada, LIST).select(".changed .stairs")]

    assert [list(map(said, one)) for one in charts] == [["£121", "£70"], ["£157", "£121", "£157"]]
    assert "cut a price from £121 to £70" in texts(ada, LIST, "#summary")[0]


def test_a_domains_page_strikes_out_an_old_amount_but_no_other_product(site, ada):
    store_shop(
        site,
        *(("New 55 Inch Smart TV $429", 90, 11), ("New 43 Inch Smart TV $319", 10, 0)),
        *(("Flights to Rome - From £49", 90, 11), ("Flights to Oslo - From £79", 10, 0)),
        *(("Tents From $80 - Ash", 90, 11), ("Tents From $60 - Ash", 10, 0)),
    )

    assert texts(ada, f"/domains/{SHOP}?all=wordings", "del, ins") == ["$80", "$60"]


def test_offers_that_are_not_stored_yet_are_not_said_to_be_none(site, ada):
    site.run("TRUNCATE offer_ads, offer_runs")
    site.run("UPDATE ad_versions SET shown_until = shown_until")

    assert said(row_of(ada, LIST, RIVAL).td) == "We do not know what its ads say."
    assert "still being stored" in rows_in(ada.get(f"{LIST}/offers.csv"))[-1]["warning"]


def test_a_link_of_an_earlier_release_keeps_the_lowest_prices(site, ada):
    cheap = ["Pegs From £2", "Maps From £5", "Rugs From £30"]
    dear = ["Sofas From £599", "Beds From £799", "Desks From £899"]
    store_shop(site, *((one, 200, 0) for one in (*cheap, *dear, *dear)))
    link = link_of(ada)

    store_as_earlier(site, "with_acts = DEFAULT")

    assert offered(site.visitor(), link) == {"Prices": [*cheap, "and 3 other offers"]}
    assert "most advertised" not in site.visitor().get(link).text
    assert offered(ada, FORM) == {"Prices": [*dear, "and 3 other offers"]}


@pytest.mark.parametrize("has_new_rules", [False, True])
def test_an_unticked_price_is_in_no_other_quote_and_no_ad(site, ada, has_new_rules):
    store_shop(site, ("Sofas From £599 - Free Delivery", 200, 0))
    form = ada.get(FORM)
    price = BeautifulSoup(form.text, "lxml").select_one("#offer-rows label:-soup-contains(Sofas)")
    link = link_of(ada, form, without={price.input["value"]})
    if has_new_rules:
        site.run("UPDATE phrase_rules SET rules = 0")
        queue_outdated(site.engine)
        judge_now(site.engine)

    assert offered(site.visitor(), link) == {"Perks": ["… - Free Delivery"]}
    assert "£599" not in site.visitor().get(link).text


def test_an_unconfirmed_price_is_not_quoted_with_a_perk(site, ada):
    said = "Jackets £{} - Free Delivery"
    store_shop(site, (said.format(157), 90, 11), (said.format(121), 10, 0), from_pictures=True)

    assert offered(ada, FORM) == {"Perks": ["… - Free Delivery"]}


def test_words_that_wait_for_an_agreed_first_check_keep_no_list_waiting(site, ada):
    fetched(site.engine, unread := ad(8001, last_shown=ago(0)), domain="elm.example")
    add_rivals(site, "elm.example")
    judge_now(site.engine)
    site.run("DELETE FROM preview_backlog")
    site.say(unread, domain="elm.example", headline="Maps From £5")
    assert "still being read" in ada.get(LIST).text

    site.run("UPDATE domains SET checked_at = NULL, partly_read_at = now() WHERE domain ~ '^elm'")

    assert "still being read" not in ada.get(LIST).text


@pytest.mark.soak
def test_an_offer_whose_ads_have_stopped_says_when_it_was_last_seen(site, ada):
    store_shop(site, ("Tents From £99", 60, 4), ("20% Off Lamps", 60, 3), ("Camping", 60, 0))

    for address in (LIST, FORM):
        days = row_of(ada, address).select(".since")
        assert list(map(said, days)) == [f"last seen {on(4)}", f"since {on(60)}*"]


@pytest.mark.ci_cases("30-90")
@pytest.mark.parametrize(("gap", "since"), [(30, 90), (31, 2)])
def test_an_offer_dates_from_before_a_gap_that_is_no_new_launch(site, ada, gap, since):
    store_shop(site, ("20% Off Lamps", 90, 2 + gap), ("20% Off Lamps", 2, 0))

    assert said(row_of(ada, FORM).select_one(".since")) == f"since {on(since)}*"


def test_an_unticked_discount_is_not_in_a_shortened_quote(site, ada):
    store_shop(site, (f"Sofas - 40% Off {'Very Soft ' * 20}Chairs - Beds From £599", 200, 0))
    form = ada.get(FORM)
    labels = BeautifulSoup(form.text, "lxml").select("#offer-rows label:-soup-contains(Soft)")
    discount = next(one for one in labels if "£599" not in one.text)

    link = link_of(ada, form, without={discount.input["value"]})

    assert offered(site.visitor(), link) == {"Prices": ["… - Beds From £599"]}


@pytest.mark.ci_cases("AR00000000000000000007")
@pytest.mark.parametrize("running", [PAYER, f"AR{8:020}"])
def test_an_offer_that_one_of_two_own_accounts_still_shows_is_not_last_seen(site, ada, running):
    for payer in (PAYER, f"AR{8:020}"):
        store_shop(site, ("Tents From £99", 60, 0 if payer == running else 5), payer=payer)
        site.services.verdicts.set(DomainName(SHOP), payer, Verdict.OWN, ADA.id)

    assert said(row_of(ada, LIST).select_one(".since")) == f"since {on(60)}*"


@pytest.mark.soak
def test_no_shop_is_said_to_have_no_offer_while_ads_are_read(site, ada):
    store_shop(site, ("Camping", 60, 0))
    fetched(site.engine, unread := ad(8001, last_shown=ago(0)), domain=SHOP)
    site.say(unread, domain=SHOP, headline="Hiking")

    for page in (LIST, FORM):
        assert said(row_of(ada, page).td) == "We have found no offer so far."
    assert "offers may be missing" in texts(ada, FORM, "#offers")[0]

    site.run("DELETE FROM preview_backlog")
    judge_now(site.engine)

    for page in (LIST, FORM):
        assert said(row_of(ada, page).td) == "We found no offer in its ads."
    assert "may be missing" not in texts(ada, FORM, "#offers")[0]
