"""Preview scripts: the words, links and pictures of each kind of ad, and hostile scripts."""

import re
import sys
from collections.abc import Callable
from importlib import import_module
from pkgutil import iter_modules
from types import FrameType
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from ppcfetch.archive import preview
from ppcfetch.archive.content import Words
from ppcfetch.archive.preview.script import ScriptedAd, read_script
from ppcfetch.errors import PreviewGone, PreviewUnreadable
from tests.support.archives import scripts
from tests.support.archives.scripts import (
    PHOTO,
    POSTER,
    click_link,
    display_page,
    message,
    page_script,
    picture_script,
    shopping_page,
    text_page,
)

TEXT_AD = message(
    (1, 5),
    (15, message(
        (8, "Zelte für jedes Wetter <Open Hours>"),
        (9, "www.bluebird.example/zelte"),
        (10, "Größen für 2 & mehr 🏕"),
        (13, 5),
        (31, message(
            (4, message((1, "Kuppelzelte"))),
            (4, message((1, "Tunnelzelte"))),
            (3, message((1, "Zubehör"))),
            (131, message((2, message((1, "Bluebird"))))),
        )),
    )),
)  # fmt: skip
LOCAL_AD = message(
    (1, 0),
    (2, message(
        (1, "Bluebird Memphis"),
        (2, "Tents & more."),
        (3, "bluebird.example"),
        (4, "Bluebird"),
        (5, message((1, "Bluebird Clearance"), (4, "Memphis"))),
        (6, "Directions"),
    )),
)  # fmt: skip


def test_a_text_ad_is_read_exactly() -> None:
    assert read_script(page_script(text_page(TEXT_AD, language="de-AT"))) == ScriptedAd(
        Words(
            headline="Zelte für jedes Wetter <Open Hours>",
            description="Größen für 2 & mehr 🏕",
            display_url="www.bluebird.example/zelte",
            business="Bluebird",
            sitelinks=("Kuppelzelte", "Tunnelzelte", "Zubehör"),
            language="de-AT",
        ),
        None,
    )


def test_an_ad_on_a_map_is_read_exactly() -> None:
    assert read_script(page_script(text_page(LOCAL_AD, kind="local", language="en"))) == ScriptedAd(
        Words(
            headline="Bluebird Memphis",
            description="Tents & more.",
            display_url="bluebird.example",
            business="Bluebird",
            call_to_action="Directions",
            language="en",
        ),
        None,
    )


def test_a_video_ad_is_read_exactly() -> None:
    page = display_page(
        {
            "google_click_url": click_link(""),
            "redirect_url": click_link("https://www.bluebird.example/other"),
            "visible_url": "bluebird.example",
            "destination_url": "https://www.bluebird.example/ie/?a=1&b=2",
            "final_url": "",
        },
        {
            "headline": "Tents that 'last' &lt;24h&gt;",
            "description": "Größe M \\ L 🏕",
            "callToActionText": "Shop now",
            "video": "https://rr3.googlevideo.com/videoplayback?ip=192.0.2.1&sig=x",
            "highResThumbnail": POSTER,
            "channelName": "Bluebird",
            "video_videoId": "a1B2c3D4e5F",
            "gpaUseWideLogo": "true",
        },
    )

    assert read_script(page_script(page)) == ScriptedAd(
        Words(
            headline="Tents that 'last' <24h>",
            description="Größe M \\ L 🏕",
            display_url="bluebird.example",
            business="Bluebird",
            call_to_action="Shop now",
            landing_url="https://www.bluebird.example/ie/?a=1&b=2",
            video_id="a1B2c3D4e5F",
        ),
        POSTER,
    )


def test_a_display_ad_has_the_landing_page_of_its_click_link() -> None:
    page = display_page(
        {"redirect_url": click_link("https://app.bluebird.example/?q=a%20b")},
        {"longHeadline": "Cheap tents", "body": "Book now.", "squareImage": PHOTO},
    )

    assert read_script(page_script(page)) == ScriptedAd(
        Words(
            headline="Cheap tents",
            description="Book now.",
            landing_url="https://app.bluebird.example/?q=a%20b",
        ),
        PHOTO,
    )


def test_a_shopping_ad_is_read_exactly() -> None:
    picture = "https://encrypted-tbn3.gstatic.com/shopping?q=tbn:ANd9GcQ1"

    found = read_script(page_script(shopping_page(picture, "Men's 3\" tent & bag", "Bluebird")))

    words = Words(headline="Men's 3\" tent & bag", business="Bluebird", language="de")
    assert found == ScriptedAd(words, picture)


def test_a_script_may_only_name_a_picture() -> None:
    poster = ScriptedAd(Words(video_id="a1B2c3D4e5F"), POSTER)

    assert read_script(picture_script(POSTER)) == poster
    assert read_script(picture_script(PHOTO)) == ScriptedAd(None, PHOTO)


def test_halves_of_characters_are_joined_at_every_level() -> None:
    halves = display_page({}, {"headline": "1 EMOJI", "description": "LONE"})
    script = page_script(halves).decode()

    for emoji, lone in (("\\\\ud83c\\\\udfd5", "\\\\ud83c"), ("\\ud83c\\udfd5", "\\ud83c")):
        words = read_script(script.replace("EMOJI", emoji).replace("LONE", lone).encode()).words
        assert words == Words(headline="1 🏕", description="\ufffd")


def test_an_ad_that_quotes_a_preview_script_draws_itself() -> None:
    fake = scripts.page_call(display_page({}, {"headline": "fake"}))
    ad = display_page({}, {"headline": "real", "description": fake})

    words = read_script(page_script(ad)).words

    assert words is not None
    assert words.headline == "real"


@pytest.mark.parametrize(
    ("value", "shown"),
    [
        ("a\u202eb\u200bc\ufeff \x00\x1b[31m\n d", "abc [31m d"),
        ("x" * 5_000, "x" * 1_000),
        ("می\u200cخواهم", "می\u200cخواهم"),
        ("<b>&amp;</b>", "<b>&</b>"),
        ("&#" + "9" * 100_000 + ";", "\ufffd"),
        (" \u200b ", None),
    ],
)
def test_words_are_short_visible_text(value: str, shown: str | None) -> None:
    page = display_page({"visible_url": "a.example"}, {"headline": value})

    words = read_script(page_script(page)).words

    assert words == Words(headline=shown, display_url="a.example")


@pytest.mark.parametrize(
    "link",
    [
        "javascript:alert(1)",
        "data:text/html,x",
        "//bluebird.example/",
        "https://localhost/",
        "http://192.0.2.1/",
        "http://[::1]/",
        "http://2130706433/",
        "http://printer.local/",
        "https://com/",
        "https://google.com@bluebird.example/",
        "https://google.com\\@bluebird.example/",
        "https://bluebird.example/\u202egpj",
        "https://bluebird.example/a b",
        "https://bluebird.example:x/",
        "https://bluebird.example/" + "x" * 3_000,
        "https://",
    ],
)
def test_only_public_websites_are_landing_pages(link: str) -> None:
    page = display_page({"destination_url": link, "final_url": link}, {"headline": "Tents"})

    assert read_script(page_script(page)).words == Words(headline="Tents")


@pytest.mark.parametrize(
    "picture",
    [
        "http://tpc.googlesyndication.com/simgad/1",
        "https://tpc.googlesyndication.com.bluebird.example/simgad/1",
        "https://tpc.googlesyndication.com@127.0.0.1/simgad/1",
        "https://127.0.0.1/simgad/1",
        "file:///etc/passwd",
        "data:image/png;base64,AAAA",
        f"{PHOTO} b",
        f"{PHOTO}\r\nx: y",
    ],
)
def test_pictures_on_other_hosts_are_never_requested(picture: str) -> None:
    page = display_page({}, {"headline": "Tents", "squareImage": picture})

    assert read_script(page_script(page)).picture_url is None
    with pytest.raises(PreviewUnreadable, match="not on a known host"):
        read_script(picture_script(picture))


WHOLE = page_script(display_page({}, {"headline": "Tents"}))
UNKNOWN = "in an unknown format"


@pytest.mark.parametrize(
    ("body", "error", "says"),
    [
        (WHOLE[: WHOLE.index(b"Tents")], PreviewUnreadable, "incomplete"),
        (page_script("<html><body><canvas></body></html>"), PreviewUnreadable, UNKNOWN),
        (page_script(text_page(b"\xff" * 90)), PreviewUnreadable, UNKNOWN),
        (page_script(text_page(message((15, b"\x42\xff\xff\x03")))), PreviewUnreadable, UNKNOWN),
        (page_script(display_page({}, {})), PreviewUnreadable, UNKNOWN),
        (scripts.LIBRARY.encode(), PreviewUnreadable, UNKNOWN),
        (b"", PreviewUnreadable, UNKNOWN),
        ((scripts.LIBRARY + scripts.END).encode(), PreviewGone, "no longer shows this ad"),
    ],
)
def test_what_cannot_be_read_says_why(body: bytes, error: type[Exception], says: str) -> None:
    with pytest.raises(error, match=says):
        read_script(body)


LENGTHS = re.compile("[0-9]+")
CALL = "previewservice.insertPreviewHtmlContent('a', 'b', '"
DATA = f"{CALL}<script>var adData = {{"
MANY = 300_000
HAZARDS = {
    "arguments without end": CALL + "', '" * MANY,
    "quotes in a string without end": CALL + "\\'" * MANY,
    "calls without end": CALL * (MANY // 40),
    "escapes": CALL + "\\x3c" * MANY + "', 1, 2);",
    "spaces": CALL[:40] + " " * MANY,
    "scripts": CALL + "<script>" * MANY + "', 1, 2);",
    "a script of spaces": CALL + "<script>" + " " * MANY + "', 1, 2);",
    "parts without end": DATA + "a: \\x27" * MANY + "', 1, 2);",
    "parts with open quotes": DATA + "a: \\x27\\\\\\x27" * MANY + "', 1, 2);",
    "a long name": DATA + "a" * MANY + "', 1, 2);",
    "lists": CALL + 'data-p="%.@.[' * MANY + "', 1, 2);",
    "deep lists": CALL + ('data-p="%.@.[' + "[" * 3_900 + '"') * 99 + "', 1, 2);",
    "messages": CALL + "%26ad%3D" * MANY + "', 1, 2);",
    "a message of nothing": CALL + "%26ad%3D" + "A" * MANY + "', 1, 2);",
    "a message of messages": CALL + "%26ad%3D" + "egB6" * MANY + "', 1, 2);",
    "pages": CALL + "<html " * MANY + "', 1, 2);",
}
"""Scripts on which careless readers need time that grows with the square of the length."""


@pytest.mark.proof
@pytest.mark.ci_cases("a message of nothing", "deep lists")
@pytest.mark.parametrize("script", HAZARDS.values(), ids=HAZARDS)
def test_work_never_grows_faster_than_the_script(script: str) -> None:
    def read() -> None:
        with pytest.raises(PreviewUnreadable):
            read_script(script.encode())

    assert calls_of(read) < len(script)


def test_no_pattern_ever_goes_back_over_a_long_text() -> None:
    """Counting calls does not show how long a pattern takes, so their form is checked."""
    careless = {
        f"{module.__name__}.{name}"
        for module in map(import_module, _modules())
        for name, pattern in vars(module).items()
        if isinstance(pattern, re.Pattern) and _goes_back(pattern)
    }

    assert careless == set()
    assert _goes_back(re.compile(r"'(.*?)', '(.*?)'"))


@given(st.binary(max_size=400) | st.text(alphabet="'\\x27u3d,{}[]<>:% ad", max_size=400))
def test_any_bytes_end_in_content_or_in_an_error_of_ours(noise: bytes | str) -> None:
    raw = noise if isinstance(noise, bytes) else noise.encode()
    page = b"<script>var adData = {headline: \\x27" + raw + b"\\x27}%26ad%3D" + raw

    for body in (raw, CALL.encode() + raw + b"', 1, 2);", CALL.encode() + page + b"', 1, 2);"):
        try:
            ad = read_script(body)
        except PreviewGone, PreviewUnreadable:
            continue
        assert ad.words or ad.picture_url
        repr(ad).encode()  # halves of characters cannot be stored


def calls_of(run: Callable[[], None]) -> int:
    """Return how many functions were called, those written in C included."""
    calls = 0

    def count(_frame: FrameType, event: str, _argument: Any) -> None:
        nonlocal calls
        calls += event in {"call", "c_call"}

    before = sys.getprofile()
    sys.setprofile(count)
    try:
        run()
    finally:
        sys.setprofile(before)
    return calls


def _modules() -> list[str]:
    return [f"{preview.__name__}.{module.name}" for module in iter_modules(preview.__path__)]


def _goes_back(pattern: re.Pattern[str]) -> bool:
    """Return whether a part that can be long is given back, character by character."""
    plain = re.sub(r"\[(?:\\.|[^\]\\])*\]|\\.", "x", pattern.pattern)
    repeats = re.findall(r"([*+]|\{[0-9,]+\})(\+?)", plain)
    return any(
        not possessive
        and (times in {"*", "+", "{1,}"} or max(map(int, LENGTHS.findall(times))) > 999)
        for times, possessive in repeats
    )
