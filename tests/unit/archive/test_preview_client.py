"""The client of previews: what it requests, and what each answer leads to."""

from datetime import timedelta

import pytest

from ppcfetch.archive.ad import Preview, PreviewKind
from ppcfetch.archive.content import AdContent, Words
from ppcfetch.archive.egress import DIRECT
from ppcfetch.archive.preview.client import PreviewClient
from ppcfetch.archive.transport import ArchiveResponse
from ppcfetch.errors import (
    ArchiveBlocked,
    ArchiveThrottled,
    ArchiveUnavailable,
    PpcFetchError,
    PreviewForbidden,
    PreviewGone,
    PreviewUnreadable,
)
from tests.support.archives.answers import PICTURE, SCRIPT
from tests.support.archives.scripted import Script
from tests.support.archives.scripts import PHOTO, display_page, page_script, picture_script
from tests.unit.archive.test_picture import opened, packed, photo, screenshot

OF_PICTURE = Preview(PreviewKind.IMAGE, PICTURE, 348, 209)
OF_SCRIPT = Preview(PreviewKind.SCRIPT, SCRIPT)
AD = ArchiveResponse(
    200, {}, page_script(display_page({}, {"headline": "Tents", "squareImage": PHOTO}))
)
DRAWN = ArchiveResponse(200, {"content-type": "text/plain"}, packed(screenshot()))
PHOTOGRAPHED = ArchiveResponse(200, {}, packed(photo()))


def read(preview: Preview, script: Script, emulator: str | None = None) -> AdContent:
    return PreviewClient(emulator, connect=script.connect).read(preview, via=DIRECT)


def test_a_picture_keeps_its_letters() -> None:
    script = Script([DRAWN])

    content = read(OF_PICTURE, script)

    assert content.words is None
    assert content.picture is not None
    assert opened(content.picture.body).convert("RGB").tobytes() == screenshot().tobytes()
    assert script.urls == [PICTURE]


def test_a_script_gives_words_and_its_main_picture() -> None:
    script = Script([AD, PHOTOGRAPHED])

    content = read(OF_SCRIPT, script)

    assert content.words == Words(headline="Tents")
    assert content.picture is not None
    assert script.urls == [SCRIPT, PHOTO]
    first, second = script.limits
    assert timedelta(0) < second < first <= timedelta(seconds=30)


def test_an_emulated_archive_has_the_previews_of_all_hosts() -> None:
    script = Script([AD, PHOTOGRAPHED])

    read(OF_SCRIPT, script, "http://127.0.0.1:8100/")

    at = "http://127.0.0.1:8100/"
    assert script.urls == [
        SCRIPT.replace("https://displayads-formats.googleusercontent.com/", at),
        PHOTO.replace("https://tpc.googlesyndication.com/", at),
    ]


def test_an_ad_without_a_preview_needs_no_request() -> None:
    script = Script([AD])

    assert read(Preview(PreviewKind.NONE), script) == AdContent()
    assert script.urls == []


@pytest.mark.parametrize(
    "preview",
    [
        Preview(PreviewKind.IMAGE, "http://127.0.0.1/archive/simgad/1"),
        Preview(PreviewKind.IMAGE, "https://bluebird.example/archive/simgad/1"),
        Preview(PreviewKind.IMAGE, SCRIPT),
        Preview(PreviewKind.SCRIPT, "https://displayads-formats.googleusercontent.com/other.js?a"),
        Preview(PreviewKind.SCRIPT, "file:///etc/passwd"),
        Preview(PreviewKind.SCRIPT, PICTURE),
        Preview(PreviewKind.SCRIPT, None),
    ],
)
@pytest.mark.parametrize("emulator", [None, "http://127.0.0.1:8100"])
def test_nothing_else_is_requested(preview: Preview, emulator: str | None) -> None:
    script = Script([AD])

    with pytest.raises(PreviewUnreadable, match="known host"):
        read(preview, script, emulator)

    assert script.urls == []


WALL = ArchiveResponse(
    200, {"content-type": "text/html"}, b"\n<!DOCTYPE html><title>Sorry...</title>"
)
ANSWERS: list[tuple[ArchiveResponse | Exception, type[PpcFetchError]]] = [
    (ArchiveResponse(404), PreviewGone),
    (ArchiveResponse(410), PreviewGone),
    (ArchiveResponse(400, {}, b"Invalid signature"), PreviewGone),
    (ArchiveResponse(302, {"location": "https://www.google.com/sorry/index"}), ArchiveBlocked),
    (ArchiveResponse(403), PreviewForbidden),
    (WALL, ArchiveBlocked),
    (ArchiveResponse(429), ArchiveThrottled),
    (ArchiveResponse(503), ArchiveUnavailable),
    (ArchiveResponse(200), ArchiveUnavailable),
    (ArchiveResponse(200, {"content-encoding": "gzip"}, b"cut"), ArchiveUnavailable),
    (ArchiveResponse(200, {"content-encoding": "br"}, b"x"), PreviewUnreadable),
    (ArchiveResponse(200, {}, b"GIF89a"), PreviewUnreadable),
    (ArchiveResponse(200, {}, b"x" * (5 * 1024 * 1024 + 1)), PreviewUnreadable),
]


@pytest.mark.parametrize("preview", [OF_PICTURE, OF_SCRIPT])
@pytest.mark.parametrize(("answer", "error"), ANSWERS)
def test_each_answer_raises_the_error_that_says_what_to_do(
    preview: Preview, answer: ArchiveResponse, error: type[PpcFetchError]
) -> None:
    with pytest.raises(PpcFetchError) as refused:
        read(preview, Script([answer]))

    assert type(refused.value) is error


@pytest.mark.parametrize(("answer", "error"), ANSWERS)
def test_words_are_kept_without_a_picture_that_will_never_come(
    answer: ArchiveResponse, error: type[PpcFetchError]
) -> None:
    script = Script([AD, answer])

    if issubclass(error, PreviewGone | PreviewUnreadable):
        assert read(OF_SCRIPT, script) == AdContent(Words(headline="Tents"))
    else:
        with pytest.raises(error):
            read(OF_SCRIPT, script)


def test_a_scripted_picture_that_is_gone_leaves_nothing() -> None:
    with pytest.raises(PreviewGone):
        read(
            OF_SCRIPT,
            Script([ArchiveResponse(200, {}, picture_script(PHOTO)), ArchiveResponse(404)]),
        )
