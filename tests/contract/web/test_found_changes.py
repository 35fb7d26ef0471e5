"""A period has the changes that were found in it, and a count has the remark that explains it."""

import pytest

from ppcfetch.reports.period_changes import MAX_CHANGES
from tests.contract.ad_volume.rival import days
from tests.contract.events.events_rig import SHOES
from tests.contract.web import test_volume_changes
from tests.contract.web.test_api_list_changes import script
from tests.contract.web.test_competitor_report import FORM, link_of
from tests.contract.web.test_every_kind import OAK
from tests.contract.web.test_offers import texts
from tests.contract.web.test_one_row import NAMES, change, play
from tests.support.links import store_as_earlier
from tests.support.stored_events import store_event

pytestmark = pytest.mark.proof

ada, rival = test_volume_changes.ada, test_volume_changes.rival
LATE = "This happened before the period, but was found only on"


def row_of(site, rival, first, last):
    query = f"from={rival.day(first)}&to={rival.day(last)}"
    rows = script(site).get(f"/api/v1/lists/5?{query}").json["rows"]
    return next(row for row in rows if row["domain"] == SHOES)


@pytest.mark.quick
def test_a_change_belongs_to_the_period_that_found_it_and_pages_say_so(site, ada, rival):
    play(rival, *change("Tents From", 80, 60))
    query = f"?from={rival.day(-2)}&to={rival.day(0)}"

    [sentence] = row_of(site, rival, -2, 0)["changes"]
    link = link_of(ada, ada.get(FORM + query))

    assert "cut a price from £80 to £60" in sentence
    assert row_of(site, rival, -9, -4)["changes"] == []
    for path in (f"/lists/5{query}", FORM + query, link):
        [text] = texts(ada, path, ".inbox-events li, .changes li")
        assert ("cut a price" in text, LATE in text) == (True, True), path
        assert "cut a price" not in " ".join(texts(ada, path, ".lead")), path
    assert LATE not in ada.get("/lists/5").text
    store_as_earlier(site)
    assert "cut a price" not in site.visitor().get(link).text, "a rebuilt link gains no row"


@pytest.mark.soak
@pytest.mark.usefixtures("ada")
def test_the_words_of_a_period_before_the_first_check_are_unknown(site, rival):
    play(rival, *change("Tents From", 80, 60))

    [sentence] = row_of(site, rival, -14, -8)["changes"]

    assert "words before that check are unknown" in sentence


@pytest.mark.soak
def test_a_story_that_goes_on_in_the_period_is_not_said_to_lie_before_it(ada, rival):
    prices = [(80, -300, -7), (60, -6, -3), (40, -2, 0)]
    play(rival, *((f"Tents From £{price}", first, last, 1) for price, first, last in prices))
    path = f"/lists/5?from={rival.day(-3)}&to={rival.day(0)}"

    [text] = texts(ada, path, ".inbox-events li")

    assert ("£80" in text, "£40" in text, LATE in text) == (True, True, False)
    assert "£40" in " ".join(texts(ada, path, ".lead"))


@pytest.mark.usefixtures("ada")
def test_the_offers_beneath_a_launch_are_named_with_it(site, rival):
    small = [(f"{name} Boots From £{70 + n}", -5, 0, 1) for n, name in enumerate(NAMES[:2])]
    play(rival, ("40% Off Sandals", -5, 0, 16), *small, among=10)

    [sentence] = row_of(site, rival, -6, 0)["changes"]

    assert "launched 18 text ads" in sentence
    assert [sentence.count(words) for words in ("Sandals", *NAMES[:2])] == [1, 1, 1]


@pytest.mark.usefixtures("ada")
def test_the_changes_beyond_the_limit_are_counted(site, rival):
    play(rival, among=3)
    for number in range(MAX_CHANGES + 1):
        store_event(site.engine, SHOES, "advertiser_active", advertiser_id=f"AR{number + 9:020}")

    changes = row_of(site, rival, -6, 0)["changes"]

    assert (len(changes), changes[-1]) == (MAX_CHANGES + 1, "1 more update is in its History.")


@pytest.mark.soak
def test_replaced_ads_explain_the_count_wherever_it_stands(site, ada, rival):
    rival.runs(22, days(-300, -3), by=OAK)
    rival.runs(22, days(-2), by=OAK)
    rival.checked(-7, 0)
    remark = f"22 replaced on {rival.date(-3)}"

    row = row_of(site, rival, -6, 0)

    assert (row["running_ads_at_start"], row["running_ads_at_end"]) == (22, 44)
    assert row["running_ads_remark"] == remark
    assert f"44 Google ads to this domain ({remark})." in texts(ada, f"/domains/{SHOES}", "main")[0]
    tally = texts(ada, f"/lists/5?from={rival.day(-6)}", ".tally")[-1]
    assert tally.startswith("44 running ads (22 on ")
    assert tally.endswith(remark)


@pytest.mark.soak
@pytest.mark.usefixtures("ada")
def test_a_row_passes_off_neither_old_offers_nor_unknown_days_as_current(site, rival):
    play(rival, ("Tents From £80", -300, 0, 3), checks=(-12, -9))
    site.run("UPDATE domains SET created_at = now() - interval '12 days'")

    partly_known, unknown = row_of(site, rival, -13, -7), row_of(site, rival, -6, 0)

    assert partly_known["main_offers"].startswith("Tents From £80 (as of ")
    assert (partly_known["changes"], partly_known["running_ads_at_end"]) == ([], 3)
    assert [unknown[key] for key in ("main_offers", "changes", "running_ads_at_start")] == [
        None
    ] * 3


@pytest.mark.soak
def test_days_without_a_payer_are_said_to_reach_only_as_far_as_is_known(ada, rival):
    play(rival, ("Tents From £80", -300, -100, 3), checks=(-12, -9))

    page = ada.get(f"/domains/{SHOES}?from={rival.day(-6)}&to={rival.day(0)}").text

    after_the_claim = page.split("Nobody pa", 1)[1].split("</p>", 1)[0]
    assert "This covers what Google had listed by" in after_the_claim
