"""One volume change is one row for every reader, impact orders the rows, and the counts agree."""

import re
from datetime import timedelta

import pytest

from ppcfetch.archive.ad import AdFormat
from ppcfetch.days import archive_today
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import day as format_day
from ppcfetch.news_kinds import Kind
from ppcfetch.notifications.writing import write_text
from ppcfetch.reports.changes import read_changes
from ppcfetch.reports.period import ReportPeriod
from tests.contract.ad_volume.rival import days
from tests.contract.events.events_rig import SHOES
from tests.contract.web import test_volume_changes
from tests.contract.web.test_competitor_report import FORM, link_of, row_key
from tests.contract.web.test_every_kind import OAK, PLACES
from tests.contract.web.test_offers import texts
from tests.contract.web.test_volume_changes import next_notice, read_everywhere
from tests.support.site import ADA, BOB
from tests.support.stored_events import store_event

pytestmark = pytest.mark.proof

ada, rival = test_volume_changes.ada, test_volume_changes.rival
TOWNS = "Hull Leeds York Bath Derby Exeter Luton Oxford Preston Reading Swindon Truro"
NAMES = TOWNS.split()
ROWS = ".inbox-events li"
HISTORY = f"/domains/{SHOES}/history"


def play(rival, *ads, among=0, checks=(-7, 0), then=lambda: None):
    """Check and read some ads, each as headline, first day, last day and number of copies."""
    every = [("Good Shoes", -300, 0, among), *ads]
    planned = [
        (words, first, rival.runs(count, days(first, last), by=OAK))
        for words, first, last, count in every
    ]
    for before, day in zip((-1_000, *checks), checks, strict=False):
        rival.checked(day)
        for words, first, numbers in planned:
            if before < first <= day:
                rival.says(words, *numbers)
        rival.sweep()
        then()


def subjects(site, rival, *ads, **how):
    """Play some ads, and return the subjects of a notification after each check."""
    notices = []

    def notify():
        notices.append(next_notice(site))
        site.run("UPDATE subscriptions SET told_position = last_position()")

    play(rival, *ads, **how, then=notify)
    return [one.subject for one in notices if one]


def change(words, was, now, *, on=-5, ads=1):
    return (f"{words} £{was}", -300, on - 1, ads), (f"{words} £{now}", on, 0, ads)


def reported(rival, **choices):
    asked = [DomainName(SHOES)], ReportPeriod(rival.day(-29), rival.day(0)), ADA.id
    with rival.engine.connect() as connection:
        found = read_changes(connection, *asked, in_detail=asked[0], **choices)
    return [row for own in found for row in own.rows]


def test_a_cut_in_many_towns_is_one_row_but_single_for_programs(site, ada, rival):
    cuts = (
        change(f"Clear Aligners in {town} From", 200, 150, on=-6 + place % 3)
        for place, town in enumerate(NAMES)
    )
    play(rival, *(ad for pair in cuts for ad in pair), among=60)

    read, [row] = read_everywhere(site, ada), reported(rival)

    said = {reader: words.count("cut a price from £200") for reader, words in read.items()}
    assert {said[one] for one in ("/watch", "subject", "text")} == {1}
    assert texts(ada, "/lists/5", ROWS) == texts(ada, "/watch", ROWS)
    assert (said["csv"], said[f"/domains/{SHOES}/history"]) == (12, 12)
    assert "'more_wordings': 2" in read["webhook"]
    assert row.line.suffix == "; the same change is in 11 other ads"
    assert (row.line.note, len(row.line.folded), row.line.more_folded) == ("12 ads", 9, 2)
    assert texts(ada, "/watch", ".members summary") == ["12 wordings"]
    assert read["text"].count("Clear Aligners") == 1


@pytest.mark.quick
def test_a_cut_stays_one_row_if_only_some_towns_undo_it(rival):
    lasting = [ad for town in NAMES[:3] for ad in change(f"Repairs in {town}", 90, 60, on=-15)]
    steps = (90, -300, -16), (60, -15, -6), (90, -5, 0)
    play(rival, *lasting, *((f"Repairs in Truro £{price}", *at, 1) for price, *at in steps))

    rows = [(one.label, one.line.note.split(",")[0]) for one in reported(rival)]

    assert rows == [("Price cut", "4 ads"), ("Price restored", "1 ad")]


@pytest.mark.ci_cases("22.50-22.49-0")
@pytest.mark.parametrize(("was", "now", "among"), [("22.50", "22.49", 0), (60, 20, 219)])
def test_a_cent_or_one_ad_among_220_leads_nothing_and_sends_nothing(
    site, ada, rival, *, was, now, among
):
    play(rival, *change("Wool Rugs From", was, now), among=among)

    assert (next_notice(site), reported(rival), texts(ada, "/lists/5", ROWS)) == (None, [], [])
    assert "1 minor change" in texts(ada, "/watch", "summary")
    assert "cut a price" in texts(ada, "/watch", f"details {ROWS}")[0]


@pytest.mark.soak
def test_the_larger_share_counts_if_few_ads_replace_many(rival):
    play(rival, ("Sofas From £800", -300, -6, 10), ("Sofas From £600", -5, 0, 1), among=90)

    assert [event.impact for event in reported(rival)] == [0.25 * 0.1]


@pytest.mark.soak
def test_a_rival_gets_its_three_biggest_rows_and_every_count_agrees(site, ada, rival):
    prices = {"Tents": (80, 72), "Kettles": (19, 29), "Stoves": (50, 35), "Lamps": (40, 32)}
    prices["Mugs"] = "22.50", "22.49"
    play(rival, *(ad for name, pair in prices.items() for ad in change(f"{name} From", *pair)))

    notice = next_notice(site)

    mail = write_text(notice, PLACES)
    assert notice.subject.endswith("“Kettles From £29”, plus 3 more updates")
    assert [name for name in prices if name in mail] == ["Kettles", "Stoves", "Lamps"]
    assert notice.more == "See 1 more update"
    assert "Your inbox also has 1 minor change." in notice.notes
    assert texts(ada, notice.path, "#updates") == ["4 updates in all."]
    assert {"1 more update", "1 minor change"} <= set(texts(ada, notice.path, "summary"))
    assert texts(ada, "/lists/5", ROWS) == texts(ada, notice.path, ROWS)[:4]
    assert texts(ada, "/lists/5", ".more-updates, #further a") == ["Shoes"]


@pytest.mark.soak
@pytest.mark.parametrize(("cuts", "more"), [(20, []), (21, ["1 more update in its History"])])
def test_a_list_shows_twenty_updates_of_a_rival_and_counts_the_rest(
    site, ada, rival, *, cuts, more
):
    products = [f"{town} {kind}" for kind in ("Sofas From", "Beds Only") for town in NAMES]
    changes = (change(products[n], 2_000 + 10 * n, 1_100 + 10 * n) for n in range(cuts))
    play(rival, *(ad for pair in changes for ad in pair))
    site.run("INSERT INTO domains (domain) VALUES ('calm.example')")
    site.run("INSERT INTO list_domains VALUES (5, 'calm.example')")
    site.run("UPDATE list_domains SET is_rival = true WHERE domain = 'calm.example'")
    for n in range(4):
        store_event(site.engine, "calm.example", Kind.ADVERTISER_ACTIVE, advertiser_id=f"AR{n:020}")

    rows = texts(ada, "/lists/5", ROWS) + texts(ada, "/lists/5?changes=2", ROWS)

    assert all("calm.example" in row for row in rows[3:7]), "before the noisy rival's fourth"
    assert len({row for row in rows if "cut a price" in row}) == 20
    assert texts(ada, "/lists/5", f".more-updates a[href^='{HISTORY}?from=']") == more
    assert ada.get(HISTORY).text.count("cut a price") == cuts


@pytest.mark.parametrize("rises", [0, 6])
def test_many_little_changes_are_an_update_only_if_they_go_one_way(site, ada, rival, rises):
    changes = (
        change(f"{name} Sofa From", price, price * (12 if place < rises else 8) // 10)
        for place, name in enumerate(NAMES)
        for price in [1_010 + 70 * place]
    )
    play(rival, *(ad for pair in changes for ad in pair), among=50)

    [row] = texts(ada, "/watch", f"{ROWS} p")

    assert row.startswith("Shoes made 12 price changes")
    assert texts(ada, "/lists/5", f"{ROWS} p") == ([] if rises else [row])
    assert (next_notice(site) is None) == bool(rises)
    assert len(reported(rival, with_feeds=False)) == 12, "as in an earlier release's link"


def test_offers_stand_under_their_launch_unless_they_are_unticked(site, ada, rival):
    small = [(f"{name} Boots From £{70 + place}", -5, 0, 1) for place, name in enumerate(NAMES)]
    play(rival, ("40% Off Sandals", -5, 0, 6), *small, among=10)

    [row] = reported(rival)
    [without] = reported(rival, unticked={row.nested_rows[0].key})

    assert row.sentence.endswith("28 ads instead of 10; the new ads include “40% Off Sandals”.")
    assert row.line.folded_label == "13 new wordings"
    assert texts(ada, "/lists/5", ".members summary") == [row.line.folded_label]
    assert next_notice(site).subject.endswith("launched 18 text ads, with “40% Off Sandals”")
    assert "Sandals" not in f"{without.sentence} {without.line}{without.line.folded}"


def test_edits_follow_an_offer_under_its_launch(site, ada, rival):
    play(rival, ("40% Off Sandals", -5, 0, 12), ("Boots From £70", -5, 0, 6), among=10)
    sandals, boots = (one.key for one in reported(rival)[0].nested_rows)

    link = link_of(ada, without={sandals}, lead=boots, **{f"words:{boots}": "Cheap boots."})

    assert texts(site.visitor(), link, ".lead") == ["Cheap boots."]
    assert "launched 18 text ads" in texts(site.visitor(), link, ".changes")[0]
    assert "Sandals" not in site.visitor().get(link).text


def test_an_unconfirmed_offer_under_a_launch_can_be_ticked(site, ada, rival):
    play(rival, ("40% Off Sandals", -5, 0, 18), among=10)
    site.run("UPDATE events SET is_doubted = is_offer")
    key = row_key(ada.get(FORM), "now advertises")

    assert "Sandals" not in texts(site.visitor(), link_of(ada), ".changes")[0]
    assert "Sandals”†" in texts(site.visitor(), link_of(ada, confirmed=key), ".changes")[0]


def test_the_box_of_many_price_changes_leaves_the_table_alone(site, ada, rival):
    old = [(f"{name} Sofas From £{500 + 10 * n}", -90, -6, 1) for n, name in enumerate(NAMES)]
    new = [(f"{name} Sofas From £{401 + 8 * n}", -5, 0, 1) for n, name in enumerate(NAMES)]
    play(rival, *old, *new, among=50)
    table, [row] = texts(ada, FORM, "#offers"), reported(rival)

    link = link_of(ada, without={row.key})

    assert "12 price" in row.sentence
    assert texts(site.visitor(), link, ".changes, #offers") == table


@pytest.mark.soak
def test_a_report_puts_the_counts_of_a_launch_that_is_over_in_the_past(ada, rival):
    play(rival, ("Good Shoes", -25, -12, 25), among=10, checks=(-30, -20, 0))

    counts = "went from 10 to 35 running ads at the time"
    assert f"Shoes launched 25 text ads on {rival.date(-25)}, and {counts}." in texts(
        ada, FORM, ".lead"
    )
    assert "10 running ads (about 10 before) 25 text" in texts(ada, FORM, ".timelines")[0]


@pytest.mark.soak
def test_a_past_period_does_not_say_now_of_an_offer_that_has_changed_since(ada, rival):
    offers = ("Boots From £210", -20, -6, 3), ("Boots From £179", -5, 0, 3)
    play(rival, *offers, among=10, checks=(-25, -18, -7, 0))
    past = f"?from={rival.day(-39)}&to={rival.day(-10)}"

    for address in (FORM + past, "/lists/5" + past):
        [page] = texts(ada, address, "main")
        assert "Shoes began to advertise: “Boots From £210”" in page
        assert "now advertises" not in page.lower()


def test_a_launch_of_videos_takes_no_offer_of_a_text_ad(rival):
    videos = rival.runs(25, days(-5), AdFormat.VIDEO, by=OAK)
    play(rival, ("40% Off Sandals", -5, 0, 1), among=10)
    rival.says("Good Shoes", *videos)
    rival.sweep()

    assert [bool(one.nested_rows) for one in reported(rival)] == [False, False]


@pytest.mark.soak
def test_an_ending_waits_for_its_stop_and_stands_under_it(site, ada, rival):
    play(rival, ("Boots From £80", -300, -18, 6), checks=(-18, -9))
    assert next_notice(site) is None

    rival.checked(0)

    [row] = reported(rival)
    assert (row.label, row.line.folded) == ("No ads", ["“Boots From £80”"])
    said = f"0 running ads, down from about 6; none since {rival.date(-18)}"
    assert said in texts(ada, "/lists/5", ".tally")


@pytest.mark.parametrize("order", [(80, 60), (60, 80)])
def test_a_cut_before_a_stop_is_found_whichever_ad_is_read_first(ada, rival, order):
    ads = {80: rival.runs(3, days(-300, -55), by=OAK), 60: rival.runs(3, days(-54, -25), by=OAK)}
    rival.runs(1, days(-300, -57), by=OAK)  # Too old to be read, so nothing waits for it.
    rival.checked(0)

    for price in order:
        rival.says(f"Boots From £{price}", *ads[price])
        rival.sweep()

    [history] = texts(ada, f"{HISTORY}?from={rival.day(-60)}", "main > .events")
    assert "cut a price from £80 to £60" in history
    assert "no longer advertises" not in history


def test_history_tells_a_stop_once_with_its_endings_beneath(site, ada, rival):
    ended = [(f"{name} Boots From £{70 + n}", -300, -18, 1) for n, name in enumerate(NAMES[:11])]
    play(rival, *ended, ("40% Off Sandals", -300, -25, 1), checks=(-26, 0))

    [history] = texts(ada, HISTORY, "main > .events")

    assert re.findall("no longer advertises: “(.*?)”", history) == ["40% Off Sandals"]
    assert texts(ada, HISTORY, ".members")[0].endswith("and 1 more")
    for page in (HISTORY, f"/domains/{SHOES}", "/lists/5"):
        assert texts(ada, page, ".members summary") == ["11 wordings ended with it"], page
    key = {"Authorization": f"Bearer {site.services.keys.create(ADA.id, 'a', may_request=False)}"}
    news = site.visitor().get("/api/v1/news", headers=key)
    assert "Boots From £7" in str(news.json), "programs still get the endings"


@pytest.mark.ci_cases("unconfirmed")
@pytest.mark.parametrize("last_day", [-9, -33], ids=["unconfirmed", "before the period"])
def test_history_keeps_the_endings_of_a_stop_that_it_does_not_show(ada, rival, last_day):
    play(rival, ("Boots From £80", -300, last_day, 16), checks=(last_day - 1, 0))

    [history] = texts(ada, HISTORY, "main > .events")

    assert "no longer advertises: “Boots From £80”" in history
    assert "stopped advertising" not in history


@pytest.mark.soak
def test_history_keeps_the_endings_of_an_earlier_stop_beside_a_later_one(ada, rival):
    ads = ("Boots From £80", -300, -63, 16), ("Good Boots", -45, -18, 16)
    play(rival, *ads, checks=(-64, -50, -30, 0))

    [history] = texts(ada, f"{HISTORY}?from={archive_today() - timedelta(60)}", "main > .events")

    assert "no longer advertises: “Boots From £80”" in history
    assert history.count("stopped advertising") == 1


def test_earlier_phrases_are_dated_on_a_day_with_ads(ada, rival):
    slogans = "Made to Last | Walk Further Today | Dry in Any Weather | Ask Our Fitters"
    slogans += " | Stitched by Hand | Loved by Hikers | Seen on Television | Light as Air"
    play(rival, (slogans, -300, -22, 3), ("Good Boots", -300, -18, 6), checks=(0,))

    [row] = [row for row in texts(ada, HISTORY, ".events li") if "has used" in row]

    assert row.startswith(format_day(rival.day(-22)))


def test_an_ending_stands_under_a_takedown(site, rival):
    play(rival, ("Boots From £80", -300, -9, 2), among=6)
    store_event(site.engine, SHOES, Kind.TAKEN_DOWN, days_ago=7)

    [row] = reported(rival)

    assert (row.label, row.line.folded_label) == ("Takedown", "1 wording ended with it")


@pytest.mark.soak
def test_an_own_account_that_goes_quiet_beside_another_is_minor(site, ada, rival):
    rival.runs(2, days(-300, -33), by=f"AR{7:020}")
    play(rival, among=10)

    assert next_notice(site) is None
    assert texts(ada, "/watch", f"details {ROWS}")[0].endswith("other accounts still run ads")


@pytest.mark.quick
def test_a_message_waits_for_its_launch(site, ada, rival):
    play(rival, ("Winter Collection Arrives", -8, 0, 18), among=16, checks=(-12, -7))
    assert next_notice(site) is None

    rival.checked(0)

    assert next_notice(site).subject.endswith("18 text ads, with “Winter Collection Arrives”")


def test_a_client_with_rivals_is_not_mailed_its_own_moves(site, ada, rival):
    site.run("UPDATE list_domains SET is_rival = NOT is_rival")
    play(rival, *change("Tents From", 80, 60))

    assert next_notice(site) is None
    assert "cut a price" in texts(ada, "/lists/5", ROWS)[0]
    site.run("INSERT INTO watches (user_id, domain, is_rival) VALUES (7, :name, true)", name=SHOES)
    assert "cut a price" in next_notice(site).subject


def test_an_offer_that_began_too_small_for_a_mail_is_mailed_when_it_spreads(site, ada, rival):
    ads = ("20% Off Boots", -4, 0, 1), ("20% Off Boots", -1, 0, 15)
    play(rival, *ads, among=60, checks=(-7, -3, 0))
    site.run(
        "UPDATE subscriptions SET told_position = (SELECT min(position) FROM events WHERE is_offer)"
    )

    assert "20% Off Boots" in next_notice(site).subject
    assert [(one.label, one.line.note) for one in reported(rival)] == [
        ("Now advertises", "16 ads with such an offer")
    ]


def test_the_roles_in_somebody_elses_list_silence_nothing(site, ada, rival):
    site.run("UPDATE list_domains SET is_rival = false")
    site.signed_in(BOB)
    site.run("INSERT INTO lists (id, user_id, name, shared) VALUES (6, :id, 'B', true)", id=BOB.id)
    site.run(
        "INSERT INTO list_domains (list_id, domain, is_rival)"
        " SELECT 6, domain, domain <> :name FROM list_domains",
        name=SHOES,
    )

    assert len(subjects(site, rival, *change("Tents From", 80, 60))) == 1


@pytest.mark.ci_cases("100")
@pytest.mark.parametrize("among", [10, 100])
def test_a_cut_that_reaches_its_towns_over_three_checks_is_mailed_once(site, ada, rival, among):
    ads = (
        ad
        for place, town in enumerate(NAMES[:6])
        for ad in change(f"Aligners in {town} From", 200, 150, on=-6 + 2 * (place % 3))
    )

    [subject] = subjects(site, rival, *ads, among=among, checks=(-8, -5, -3, 0))

    assert "£150" in subject


def test_a_launch_whose_offer_was_mailed_is_not_mailed_again(site, ada, rival):
    [subject] = subjects(site, rival, ("40% Off Sandals", -8, 0, 18), among=16, checks=(-12, -7, 0))

    assert subject.endswith("now advertises: “40% Off Sandals”")


@pytest.mark.soak
def test_a_message_does_not_wait_where_the_usual_pace_rules_out_a_launch(site, ada, rival):
    ads = ("Summer Styles", -60, -50, 80), ("Winter Collection Arrives", -1, 0, 7)

    assert "Winter Collection" in subjects(site, rival, *ads, among=10)[-1]


def test_a_wording_with_both_amounts_is_not_called_cut(rival):
    both = ("Kettles From £80", -300, 0, 1), ("Kettles From £60", -5, 0, 1)
    play(rival, *change("Tents From", 80, 60, ads=2), *both)

    [row] = reported(rival)

    assert row.line.suffix == "; that amount is also new in “Kettles From £60”"
    assert not row.line.folded


def test_endings_of_one_day_share_a_row_but_an_unconfirmed_one_reaches_no_client(site, rival):
    play(rival, ("Boots From £80", -300, -9, 3), ("25% Off Sandals", -300, -9, 2), among=10)
    assert [len(reported(rival, with_feeds=is_new)) for is_new in (True, False)] == [1, 2]

    site.run("UPDATE events SET is_doubted = true WHERE move IS NOT NULL AND ads = 2")

    assert ["Sandals" in repr(one) for one in reported(rival)] == [False]


@pytest.mark.soak
def test_a_confirmed_row_comes_before_a_bigger_unconfirmed_one(site, ada, rival):
    play(rival, *change("Tents From", 80, 40), *change("Mugs From", 20, 18))
    site.run("UPDATE events SET is_doubted = true WHERE move ->> 'size' = '0.5'")

    assert "Mugs" in next_notice(site).subject


@pytest.mark.soak
def test_a_long_quotation_is_cut_in_the_subject_and_the_count_is_kept(site, ada, rival):
    long = "Family Tents From", " - Light Enough for the Hills - Roomy Enough for a Week at the Sea"
    ads = [(words + long[1], *rest) for words, *rest in change(long[0], 80, 40)]

    [subject] = subjects(site, rival, *ads, *change("Mugs From", 20, 18))

    assert subject.endswith("for the Hills…”, plus 1 more update")


@pytest.mark.soak
def test_a_long_subject_keeps_an_amount_that_comes_last(site, ada, rival):
    long = "Family Tents - Light Enough for the Hills and Roomy Enough for a Week at the Sea"

    [subject] = subjects(site, rival, (f"{long} - 40% Off", -5, 0, 2), among=5)

    assert subject.endswith("“Family Tents … 40% Off”")


@pytest.mark.soak
def test_a_stop_is_a_part_of_the_takedown_that_follows_it(site, ada, rival):
    play(rival, ("Good Boots", -300, -18, 6))
    store_event(site.engine, SHOES, Kind.TAKEN_DOWN, ads=6)

    notice, ending = next_notice(site), f"6 ads, last shown on {rival.date(-18)}"

    assert ending in notice.lead + notice.name
    assert notice.subject.endswith(re.sub(r" \d{4}$", "…", ending)), "a year does not fit"
    assert texts(ada, FORM, ".lead")[0] == (
        f"Shoes appears to have stopped advertising on {rival.date(-18)}; 6 ads had been running."
    )
    assert "6 of its past ads left" in texts(ada, FORM, ".changes .evidence")[0]


@pytest.mark.soak
def test_a_report_lists_a_single_further_change_instead_of_counting_it(ada, rival):
    goods = {"Tents": 80, "Mugs": 20, "Stoves": 60, "Maps": 14}
    play(rival, *(ad for one, was in goods.items() for ad in change(f"{one} From", was, was // 2)))

    assert len(texts(ada, FORM, ".changes > ul > li")) == 4
    assert "further" not in texts(ada, FORM, ".changes")[0]


@pytest.mark.ci_cases("1")
@pytest.mark.parametrize("ads", [1, 2])
def test_a_mail_only_counts_one_ads_message_after_a_new_offer(site, ada, rival, ads):
    play(rival, ("40% Off All Tents", -5, 0, 1), ("Meet Our Mountain Guides", -3, 0, ads), among=5)

    notice = next_notice(site)

    assert notice.subject.endswith("plus 1 more update")
    assert notice.more == ("See 1 more update" if ads == 1 else "")
    assert ("Mountain Guides" in write_text(notice, PLACES)) == (ads > 1)


def test_a_domain_is_not_called_quiet_until_its_ads_are_read(site, ada, rival):
    site.run(
        "UPDATE subscriptions SET even_if_nothing = true, told_until = now() - interval '7 days'"
    )
    numbers = rival.runs(3, days(-300), by=OAK)
    rival.checked(0)
    rival.says("Good Shoes", *numbers)
    unread = next_notice(site)

    rival.sweep()

    assert unread.subject == "Your week: 2 companies"
    assert f"Not all ads are read, so news may be missing: {SHOES}." in unread.notes
    [note] = next_notice(site).notes
    assert note.startswith("This covers what Google had listed by ")


def test_a_message_does_not_quote_an_unticked_offer(rival):
    ads = ("Tents From £80", -20, 0, 3), ("Are Your Feet Wet? | Tents From £80", -4, 0, 3)
    play(rival, *ads, among=20, checks=(-25, -7, 0))
    offer, message = sorted(reported(rival), key=lambda one: one.day)
    assert "£80" in message.line.sentence

    [message] = [one for one in reported(rival, unticked={offer.key}) if one.key == message.key]

    assert message.line.subject == "“Are Your Feet Wet?”"
    assert "£80" not in repr(message)
