"""The archive's client: what it sends, what each answer leads to, and when it believes "no ads"."""

from datetime import UTC, datetime, timedelta

import pytest

from ppcfetch.archive.ad import ArchivePage, Query, TotalRange
from ppcfetch.archive.client import ArchiveClient
from ppcfetch.archive.transport import ArchiveResponse
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import (
    ArchiveBlocked,
    ArchiveRejected,
    ArchiveThrottled,
    ArchiveUnavailable,
    ArchiveUnreadable,
    ConfigurationError,
    PpcFetchError,
    Retryable,
)
from tests.support.archives.answers import NOW, answer, row
from tests.support.archives.answers import written as wire
from tests.support.archives.scripted import URL, Script

ASKED = Query(DomainName("bluebird.example"))
CONTROL = DomainName("busy.example")
NO_ADS = ArchivePage((), None, TotalRange(0, 0))
PAGE = wire(answer(row()))

ROWS = ArchiveResponse(200, {}, PAGE)
NOTHING = ArchiveResponse(200, {}, b"{}")
ZERO_ADS = ArchiveResponse(200, {}, b'{"4":"0","5":"0"}')
ZERO_BYTES = ArchiveResponse(200)


def client(script: Script, *, memory: timedelta = timedelta(hours=1)) -> ArchiveClient:
    return ArchiveClient(
        URL, connect=script.connect, control=CONTROL, control_ttl=memory, now=lambda: NOW
    )


def page_of(*answers: ArchiveResponse, cursor: str | None = None) -> ArchivePage:
    """Return what the client makes of these answers."""
    return client(Script(list(answers))).page(ASKED, cursor)


ELSEWHERE = "the archive redirects us"
HTML = "the archive answers with a web page instead of data"


@pytest.mark.parametrize(
    ("reply", "kind", "says"),
    [
        (ArchiveResponse(302, {"location": "https://me:pw@www.google.com/sorry/index?continue=x"}),
         ArchiveBlocked, f"{ELSEWHERE} (302 to www.google.com)"),
        (ArchiveResponse(301, {"location": "/other"}), ArchiveBlocked, f"{ELSEWHERE} (301)"),
        (ArchiveResponse(307), ArchiveBlocked, f"{ELSEWHERE} (307)"),
        (ArchiveResponse(401), ArchiveBlocked, "the archive refuses this address (401)"),
        (ArchiveResponse(403), ArchiveBlocked, "the archive refuses this address (403)"),
        (ArchiveResponse(200, {}, b" \n<!doctype html>"), ArchiveBlocked, HTML),
        (ArchiveResponse(200, {}, b"\xef\xbb\xbf<!doctype html>"), ArchiveBlocked, HTML),
        (ArchiveResponse(200, {"content-type": "text/html; charset=utf-8"}, b"Unusual traffic"),
         ArchiveBlocked, HTML),
        (ArchiveResponse(429), ArchiveThrottled, "the archive asks for fewer calls (429)"),
        (ArchiveResponse(404), ArchiveUnavailable, "the archive answers with status 404"),
        (ArchiveResponse(503), ArchiveUnavailable, "the archive answers with status 503"),
        (ArchiveResponse(204), ArchiveUnavailable, "the archive answers with status 204"),
        (ArchiveResponse(400, {}, b'{"2":"com.x.BadRequestException: no\\u0000 ","5":400,"9":3}'),
         ArchiveRejected, "the archive rejects the request: com.x.BadRequestException: no"),
        (ArchiveResponse(400, {}, b"<p>Bad\x1b[31m\r\n request \xff</p>"),
         ArchiveRejected, "the archive rejects the request: <p>Bad [31m request \ufffd</p>"),
        (ArchiveResponse(200, {}, PAGE[:-5]), ArchiveUnavailable,
         "the archive's answer is cut or damaged JSON"),
        (ArchiveResponse(200, {"content-encoding": "br"}, PAGE), ArchiveUnreadable,
         'the archive answered in encoding "br", which we did not ask for'),
        (ArchiveResponse(200, {"content-encoding": "gzip"}, PAGE), ArchiveUnavailable,
         "the archive's answer is damaged gzip"),
        (ArchiveResponse(200, {}, b" " * (8 * 1024 * 1024 + 1)), ArchiveUnreadable,
         "the archive's answer is larger than 8,388,608 bytes"),
    ],
)  # fmt: skip
def test_each_refusal_raises_the_error_that_says_what_to_do(
    reply: ArchiveResponse, kind: type[PpcFetchError], says: str
) -> None:
    with pytest.raises(PpcFetchError) as refused:
        page_of(reply)

    assert type(refused.value) is kind
    assert str(refused.value) == says


@pytest.mark.parametrize(
    ("value", "delay"),
    [
        (None, None),
        ("30", timedelta(seconds=30)),
        (" 0 ", timedelta(0)),
        ("-5", timedelta(0)),
        ("86400", timedelta(hours=1)),
        ("9" * 18, timedelta(hours=1)),
        ("9" * 5000, None),
        ("Mon, 30 Nov 2026 12:01:00 GMT", timedelta(minutes=1)),
        ("Mon, 30 Nov 2026 12:01:00 -0000", timedelta(minutes=1)),
        ("Mon, 30 Nov 2026 11:00:00 GMT", timedelta(0)),
        ("Tue, 01 Dec 2026 12:00:00 GMT", timedelta(hours=1)),
        ("Fri, 99 Nov 2026 99:99:99 GMT", None),
        ("Fri, 31 Dec 9999 23:59:59 -2359", timedelta(hours=1)),
        ("soon", None),
    ],
)
@pytest.mark.parametrize("status", [429, 503])
def test_the_delay_that_the_archive_asks_for_is_respected_up_to_an_hour(
    status: int, value: str | None, delay: timedelta | None
) -> None:
    with pytest.raises(Retryable) as refused:
        page_of(ArchiveResponse(status, {} if value is None else {"retry-after": value}))

    assert refused.value.retry_after == delay


def test_the_deadline_covers_the_control_query_as_well() -> None:
    script = Script([NOTHING, ROWS])

    client(script).page(ASKED, None)

    first, control = script.limits
    assert timedelta(0) < control < first <= timedelta(seconds=30)


def test_without_time_left_nothing_is_sent() -> None:
    script = Script([ROWS])
    archive = ArchiveClient(URL, connect=script.connect, timeout=timedelta(0))

    with pytest.raises(ArchiveUnavailable, match="no time was left"):
        archive.page(ASKED, None)

    assert not script.requests


def test_data_after_a_byte_order_mark_is_read_whatever_its_content_type() -> None:
    page = page_of(ArchiveResponse(200, {"content-type": "text/html"}, b"\xef\xbb\xbf" + PAGE))

    assert len(page.ads) == 1


def test_impossible_dates_are_found_by_the_clients_clock() -> None:
    shown = {"1": str(int(datetime(2027, 6, 1, tzinfo=UTC).timestamp()))}

    page = page_of(ArchiveResponse(200, {}, wire(answer(row(k7=shown)))))

    assert page.warnings == ("1 × impossible last-shown date",)


@pytest.mark.parametrize(
    "address",
    ["", "archive.example", "ftp://archive.example", "https://", "https://me:secret@a.example",
     "http://a.example:port"],
)  # fmt: skip
def test_an_unusable_address_is_refused_without_repeating_it(address: str) -> None:
    with pytest.raises(ConfigurationError) as refused:
        ArchiveClient(address)

    assert "secret" not in str(refused.value)


def domains(script: Script) -> list[str]:
    """Return which domains were searched for."""
    return [request["3"]["12"]["1"] for request in script.requests]


@pytest.mark.parametrize(
    ("answers", "requests"),
    [
        pytest.param([NOTHING, ROWS], [ASKED.domain, CONTROL], id="nothing"),
        pytest.param([ZERO_BYTES, ROWS, ZERO_BYTES], [ASKED.domain, CONTROL, ASKED.domain],
                     id="no byte, twice"),
        pytest.param([ZERO_BYTES, ROWS, NOTHING], [ASKED.domain, CONTROL, ASKED.domain],
                     id="no byte, then nothing"),
        pytest.param([ZERO_ADS], [ASKED.domain], id="a total of zero needs no control"),
    ],
)  # fmt: skip
def test_no_ads_is_believed_while_the_control_query_finds_some(
    answers: list[ArchiveResponse | Exception], requests: list[DomainName]
) -> None:
    script = Script(answers)

    assert client(script).page(ASKED, None) == NO_ADS
    assert domains(script) == [domain.name for domain in requests]


@pytest.mark.parametrize("cursor", [None, "next"])
def test_an_empty_body_that_was_an_accident_hides_no_ads(cursor: str | None) -> None:
    assert len(page_of(ZERO_BYTES, ROWS, ROWS, cursor=cursor).ads) == 1


@pytest.mark.parametrize("cursor", [None, "next"])
@pytest.mark.parametrize("control", [NOTHING, ZERO_BYTES, ZERO_ADS])
@pytest.mark.parametrize("empty", [NOTHING, ZERO_BYTES])
def test_an_archive_that_is_empty_for_every_domain_blocks_us(
    empty: ArchiveResponse, control: ArchiveResponse, cursor: str | None
) -> None:
    with pytest.raises(ArchiveBlocked, match="not even for busy"):
        page_of(empty, control, cursor=cursor)


def test_a_refused_control_query_raises_its_own_error() -> None:
    with pytest.raises(ArchiveThrottled):
        page_of(NOTHING, ArchiveResponse(429))


def test_a_good_control_query_is_remembered_for_a_while() -> None:
    script = Script([NOTHING, ROWS, NOTHING, NOTHING])
    archive = client(script)

    assert [archive.page(ASKED, None) for _ in range(3)] == [NO_ADS] * 3
    assert domains(script).count("busy.example") == 1


@pytest.mark.parametrize(
    ("answers", "memory"),
    [
        pytest.param([NOTHING, ROWS, NOTHING, NOTHING], timedelta(0), id="too old"),
        pytest.param([NOTHING, NOTHING], timedelta(hours=1), id="failed"),
    ],
)
def test_a_control_query_that_is_old_or_failed_is_repeated(
    answers: list[ArchiveResponse | Exception], memory: timedelta
) -> None:
    archive = client(Script(answers), memory=memory)
    for _ in answers[2:3]:
        archive.page(ASKED, None)

    for _ in range(2):
        with pytest.raises(ArchiveBlocked):
            archive.page(ASKED, None)


def test_an_empty_page_after_a_cursor_has_no_total() -> None:
    assert page_of(NOTHING, ROWS, cursor="next") == ArchivePage((), None, None)
