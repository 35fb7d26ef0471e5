"""The catalogue of sentences, and how numbers, dates and durations are written."""

from datetime import UTC, datetime, timedelta

import pytest

from ppcfetch.formatting import (
    _load_translations,
    ago,
    day,
    duration,
    format_moment,
    number,
    plural,
    with_one_full_stop,
)

NOW = datetime(2026, 11, 30, 12, 0, tzinfo=UTC)


def test_numbers_have_separators_and_the_right_plural() -> None:
    assert (number(2350), number(None)) == ("2,350", "–")
    assert (plural(1, "{} ad", "{} ads"), plural(2350, "{} ad", "{} ads")) == ("1 ad", "2,350 ads")


def test_a_catalogue_is_used_only_if_it_exists(tmp_path) -> None:
    catalogue = tmp_path / "messages.po"
    assert _load_translations(catalogue).gettext("unknown") == "unknown"
    assert _load_translations(catalogue).ngettext("{} ad", "{} ads", 2) == "{} ads"

    catalogue.write_text('msgid "unknown"\nmsgstr "ungeklärt"\n', encoding="utf-8")
    assert _load_translations(catalogue).gettext("unknown") == "ungeklärt"


def test_dates_are_in_utc() -> None:
    assert (day(NOW), day(None)) == ("30 Nov 2026", "unknown")
    assert format_moment(NOW) == "30 Nov 2026, 12:00 UTC"


@pytest.mark.parametrize(
    ("length", "words"),
    [
        (timedelta(seconds=0.4), "1 second"),
        (timedelta(seconds=119), "119 seconds"),
        (timedelta(minutes=2), "2 minutes"),
        (timedelta(hours=24), "24 hours"),
        (timedelta(days=3), "3 days"),
    ],
)
def test_a_duration_uses_the_largest_unit_that_fits_twice(length: timedelta, words: str) -> None:
    assert duration(length) == words


@pytest.mark.parametrize(
    ("age", "words"),
    [
        (timedelta(seconds=-5), "1 minute ago"),
        (timedelta(hours=23), "23 hours ago"),
        (timedelta(days=12, hours=5), "12 days ago"),
    ],
)
def test_an_age_is_at_least_a_minute(age: timedelta, words: str) -> None:
    assert ago(NOW - age, NOW) == words


@pytest.mark.parametrize("name", ["Quay Pte. Ltd.", "Quay Pte. Ltd"])
def test_a_sentence_ends_with_one_full_stop(name):
    assert with_one_full_stop(f"An ad by {name}.") == "An ad by Quay Pte. Ltd."
