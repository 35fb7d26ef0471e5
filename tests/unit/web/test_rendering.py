"""External names, times and links, as pages show them."""

from datetime import datetime, timedelta, timezone

import pytest
from flask import Flask
from jinja2 import UndefinedError

from ppcfetch.formatting import sanitise_text
from web.rendering import template_globals
from web.rendering.formatting import (
    ad_text,
    exact_time_tag,
    language_tag,
    name_or,
    time_tag,
    video_address,
)


@pytest.mark.parametrize(
    ("text", "shown"),
    [
        ("  Bluebird Outdoor ", "Bluebird Outdoor"),
        ("a\u202eb\u2066c\u200bd\ufeffe\u0000f\u0085g\U000e0041h", "abcdefgh"),
        ("e\u0301tude", "étude"),
        ("👩\u200d👧", "👩\u200d👧"),
        ("line\nbreak", "linebreak"),
        ("x" * 300, "x" * 199 + "…"),
        (None, ""),
    ],
)
def test_external_text_loses_its_invisible_characters(text: str | None, shown: str) -> None:
    assert sanitise_text(text) == shown


def test_an_external_name_is_isolated_and_an_empty_one_replaced() -> None:
    assert name_or("<b>", "AR1") == "<bdi>&lt;b&gt;</bdi>"
    assert name_or(" \u202e ", "AR1") == "<bdi>AR1</bdi>"


def test_times_are_shown_in_utc_with_the_exact_value_as_title() -> None:
    elsewhere = datetime(2026, 11, 30, 1, 30, tzinfo=timezone(timedelta(hours=2)))

    assert time_tag(elsewhere) == (
        '<time datetime="2026-11-29T23:30:00Z" title="2026-11-29 23:30 UTC">29 Nov 2026</time>'
    )
    assert ">29 Nov 2026, 23:30 UTC<" in exact_time_tag(elsewhere)
    assert time_tag(None) == "unknown"
    assert time_tag(elsewhere, "<b>").endswith(">&lt;b&gt;</time>")


def test_words_of_an_ad_stay_on_one_line_and_end_somewhere() -> None:
    assert ad_text(" Up to\n60%\u202e  Off ") == "Up to 60% Off"
    assert ad_text("x" * 400) == "x" * 299 + "…"


@pytest.mark.parametrize(
    ("given", "used"),
    [("pt-BR", "pt-BR"), ("de", "de"), ('en" onload="x', None), ("", None), (None, None)],
)
def test_only_a_language_becomes_a_language(given: str | None, used: str | None) -> None:
    assert language_tag(given) == used


@pytest.mark.parametrize("given", ["../../evil", "a" * 30, "ab cd ef", "", None])
def test_only_an_id_becomes_the_address_of_a_video(given: str | None) -> None:
    assert video_address(given) is None
    assert video_address("dQw4w9WgXcQ") == "https://www.youtube.com/watch?v=dQw4w9WgXcQ"


@pytest.mark.parametrize("source", ["{{ missing }}", "{{ 'text'.unicode }}", "{{ 1 if missing }}"])
def test_a_template_fails_on_an_undefined_name(source):
    app = Flask(__name__)
    template_globals.install(app)

    with pytest.raises(UndefinedError):
        app.jinja_env.from_string(source).render()
