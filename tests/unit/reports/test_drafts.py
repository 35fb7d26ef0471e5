"""Which draft a period shows, how edits are merged, and what is kept of typed text."""

from datetime import date

import pytest

from ppcfetch.reports.drafts import (
    ReportDraft,
    SavedDraft,
    draft_for,
    draft_to_evict,
    merge_fields,
)
from ppcfetch.reports.period import ReportPeriod
from ppcfetch.reports.user_text import clean_line, clean_lines, direction_of

SCOTLAND = "\U0001f3f4\U000e0067\U000e0062\U000e0073\U000e0063\U000e0074\U000e007f"
HEBREW = "לשמור על המחיר."


def nov(day):
    return date(2026, 11, day)


def dec(day):
    return date(2026, 12, day)


def saved(period, edited_on, comment="Hold"):
    return SavedDraft(ReportDraft.of_fields(period, {"comment": comment}), edited_on)


@pytest.mark.parametrize(
    "case",
    [
        (ReportPeriod.until(nov(10)), nov(10), ReportPeriod.until(nov(14)), nov(14), True),
        (ReportPeriod.until(nov(10)), nov(10), ReportPeriod.until(nov(15)), nov(15), False),
        (ReportPeriod.until(nov(10)), nov(13), ReportPeriod.until(nov(17)), nov(17), True),
        (ReportPeriod.until(nov(10)), nov(20), ReportPeriod.until(nov(20)), nov(20), False),
        (ReportPeriod.until(nov(10)), nov(10), ReportPeriod.until(nov(9)), nov(10), False),
        (ReportPeriod.until(nov(10)), nov(10), ReportPeriod.month_until(nov(11)), nov(11), False),
        (
            ReportPeriod.month_until(nov(10)),
            nov(10),
            ReportPeriod.month_until(nov(14)),
            nov(14),
            True,
        ),
        (
            ReportPeriod.month_until(nov(29)),
            nov(29),
            ReportPeriod.month_until(dec(1)),
            dec(1),
            False,
        ),
        # November has 30 days, but "Last month" and "Last 30 days" do not share a draft.
        (ReportPeriod.month_before(dec(1)), dec(1), ReportPeriod.until(dec(1)), dec(1), False),
        (ReportPeriod.until(nov(29)), nov(29), ReportPeriod.month_before(dec(1)), dec(1), False),
        (ReportPeriod.until(nov(30)), nov(30), ReportPeriod.until(dec(1)), dec(1), True),
    ],
)
def test_only_a_period_that_has_moved_on_inherits_a_draft(case):
    period, edited_on, later, today, is_shown = case

    assert bool(draft_for(later, [saved(period, edited_on)], today)) is is_shown


def test_a_draft_that_is_empty_or_lives_on_goes_before_the_oldest():
    monday, friday = (saved(ReportPeriod.until(dec(day)), dec(day)) for day in (14, 11))
    oldest, empty = (
        saved(ReportPeriod.month_before(dec(1)), dec(1)),
        saved(ReportPeriod(dec(2), dec(3)), dec(3), ""),
    )

    assert draft_to_evict([monday, friday, oldest]) == friday.draft
    assert draft_to_evict([monday, empty, oldest]) == empty.draft
    assert draft_to_evict([monday, oldest]) == oldest.draft


@pytest.mark.parametrize(
    "case",
    [
        ("new", "old", "old", "new", None),
        ("old", "old", "mine", "mine", None),
        ("new", "old", "mine", "mine", "new"),
        ("new", "old", "", None, "new"),
        ("", "old", "mine", "mine", None),
        ("mine", "old", "mine, and more", "mine, and more", None),  # its answer was lost
    ],
)
def test_only_an_unseen_text_counts_as_replaced(case):
    *texts, merged, replaced = case

    result = merge_fields(*({"comment": one} for one in texts))

    assert [one.get("comment") for one in result] == [merged, replaced]


def test_boxes_are_merged_one_by_one():
    assert merge_fields({"rival": "a b c"}, {"rival": "a b"}, {"rival": "b d"}) == (
        {"rival": "b c d"},
        {},
    )


@pytest.mark.parametrize(
    "text", [f"\u200f{HEBREW}", SCOTLAND, "1\u00a0299\u202f€", "👩\u200d💻", "a\u200e\n\nb"]
)
def test_marks_emoji_and_no_break_spaces_are_kept(text):
    assert clean_lines(text) == text
    assert clean_line(text) == text.replace("\n\n", " ")


def test_overrides_and_invisible_letters_stay_out():
    assert clean_lines(" a\u202eb\u202c\u2067c\u2069\x00\U000e0067 \t d\r\ne ") == "abc d\ne"
    assert clean_lines("\u200f \u00a0\n") == ""


@pytest.mark.parametrize(
    ("line", "direction"),
    [
        (HEBREW, "rtl"),
        (f"Ashby {HEBREW}", "rtl"),
        ("שלום is their new brand.", "ltr"),
        ("\u200fAshby Beds Ltd זול", "rtl"),
        ("12 %", "ltr"),
    ],
)
def test_a_line_runs_as_its_mark_or_most_of_its_words(line, direction):
    assert direction_of(line) == direction
