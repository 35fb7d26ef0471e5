"""Finding the picture in inline content: quickly in its usual form, carefully in any other."""

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from ppcfetch.archive.wire.preview import ImgAttributes, read_img, read_usual_img
from tests.support.archives.answers import IMG, PICTURE

"""Slow machines must not fail."""


@pytest.mark.parametrize(
    ("markup", "picture"),
    [
        (IMG, (PICTURE, "348", "209")),
        (IMG.replace('"', "'"), (PICTURE, "348", "209")),
        ("<p>x</p><IMG SRC=//a.example/b ><img src=c>", ("//a.example/b", None, None)),
        ('<img src="a?b=1&amp;c=2">', ("a?b=1&c=2", None, None)),
        ("<?xml version='1.0'?><img src='a'/>", ("a", None, None)),
        ("<img>", (None, None, None)),
        ("<img", None),
        ("<image src=a>", None),
        ("<!-- <img src=a> --><img src=b>", ("b", None, None)),
        ("<!-- <img src=a> -->", None),
        ("<!-- <img src=a>", None),
        ("<script>'<img src=a>'</script><img src=b>", ("b", None, None)),
        ("<style><img src=a></style>", None),
        ("img.png", None),
        ("", None),
        ("<img " + "x" * 70_000 + " src=a>", None),
    ],
)
def test_the_first_visible_picture_is_found(markup: str, picture: ImgAttributes | None) -> None:
    assert read_img(markup) == picture


def test_the_usual_form_needs_no_parser() -> None:
    assert read_usual_img(IMG) == (PICTURE, "348", "209")


ADDRESS = st.text(st.characters(min_codepoint=32, max_codepoint=126), max_size=40) | st.text()
NUMBER = st.text("0123456789", max_size=6) | st.text(max_size=4)


@given(src=ADDRESS, height=NUMBER, width=NUMBER, tail=st.sampled_from([">", "/>", "", "> ", ">\n"]))
@example(src="https://a.example/?b=1&amp;c=2", height="1", width="1", tail=">")
@example(src="a`b\\c", height="01", width="0", tail=">")
@example(src="a'b", height="1", width="1", tail=">\n")
def test_the_quick_reader_agrees_with_the_careful_one_or_returns_nothing(
    src: str, height: str, width: str, tail: str
) -> None:
    markup = f'<img src="{src}" height="{height}" width="{width}"{tail}'

    quick = read_usual_img(markup)

    assert quick is None or quick == read_img(markup)


@pytest.mark.proof
@given(st.text(), st.text())
def test_the_careful_reader_accepts_any_markup(before: str, after: str) -> None:
    picture = read_img(f"{before}<img {after}")

    assert picture is None or len(picture) == 3
