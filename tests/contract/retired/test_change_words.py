"""The words that 0.9.0 put beside a count."""

from importlib import import_module

from ppcfetch.reporting.reports.facts import Facts
from ppcfetch.reporting.reports.period import ReportPeriod
from tests.unit.activity.test_comparison import OLD, STILL, TODAY, activity_of, ago

words = import_module("ppcfetch.activity.change_words")


def test_a_remark_has_the_change_or_what_happened():
    grown, stopped = activity_of((20, ago(20), STILL)), activity_of((20, OLD, ago(5)))

    rise, stop = (words.remark_on_count(shop, ago(29), TODAY, TODAY) for shop in (grown, stopped))

    assert (rise.separator + rise.words, rise.direction, rise.is_steady) == (
        ", up from none",
        1,
        False,
    )
    assert (stop.separator + stop.words, stop.is_provisional) == ("; none since 15 August", True)
    assert not words.is_count_outdated(grown, ago(29), TODAY)


def test_a_count_that_has_both_sets_of_replaced_ads_says_so():
    shop = activity_of((22, OLD, ago(20)), (22, ago(20), STILL))

    said = [words.describe_just_ended(shop, ago(days)) for days in (21, 20, 17, 16, 0)]

    both = "The count includes 22 that had just ended: an ad counts for 3 more days."
    assert said == ["", both, both, "", ""]


def test_the_new_ads_of_rivals_are_added_up():
    rival = Facts(activity_of((20, ago(20), STILL)), ReportPeriod.until(TODAY))
    sum_up = import_module("web.rendering.facts").sum_up_rivals

    assert sum_up([rival, rival]) == "Together, 2 rivals had 40 new ads in the period."
    assert sum_up([]) == ""
