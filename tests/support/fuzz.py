"""Search for input that breaks one of our readers, guided by the code that it reaches.

`make proof` does so for a while. To continue for an hour:
`PYTHONPATH=.venv/fuzz .venv/bin/python -m tests.support.fuzz previews -max_total_time=3600`
"""

import sys
from collections.abc import Callable, Iterator
from contextlib import suppress
from datetime import UTC, date, datetime
from functools import partial
from io import BytesIO
from itertools import islice
from pathlib import Path
from tempfile import TemporaryDirectory

import atheris

with atheris.instrument_imports(include=["ppcfetch"]):
    from ppcfetch.archive.preview.script import read_script
    from ppcfetch.archive.sources.failures import raise_for_provider_error
    from ppcfetch.archive.sources.searchapi import responses as searchapi
    from ppcfetch.archive.sources.serpapi import responses as serpapi
    from ppcfetch.archive.transport import ArchiveResponse
    from ppcfetch.archive.wire.page import read_page
    from ppcfetch.domains.domain_name import DomainName
    from ppcfetch.errors import PpcFetchError
    from ppcfetch.list_import import DomainList
    from ppcfetch.pool import Pool
    from ppcfetch.queue.lease import DeliveryToken
    from ppcfetch.queue.redis.stream import decode, encode

from fixtures.emulator.archive import Archive
from fixtures.emulator.behaviour import Director
from fixtures.emulator.calls import Calls
from fixtures.emulator.companies import COMPANIES
from fixtures.emulator.previews.scripts import SCRIPTED, script
from fixtures.emulator.providers.gateway import Gateway

ANSWERS = Path(__file__).parents[2] / "fixtures/answers"
NOW = datetime(2026, 12, 1, tzinfo=UTC)
SCRIPTS = 200
SHOP = "bluebird-outdoor.example"


def read_name(data: bytes) -> None:
    """Read what somebody typed. A name that is accepted is accepted again as it is shown."""
    name = DomainName.parse(data.decode("utf-8", "replace"))
    if DomainName.parse(name.unicode) != name:
        raise AssertionError(name)


def read_list(data: bytes) -> None:
    """Read an uploaded list."""
    for _ in DomainList(BytesIO(data)):
        pass


def read_answer(data: bytes) -> None:
    """Read an answer of the archive."""
    read_page(data, now=NOW)


def read_provided(data: bytes) -> None:
    """Read a provider's response as every kind that there is."""
    readers: list[Callable[[bytes], object]] = [
        partial(serpapi.read_page, now=NOW),
        partial(searchapi.read_page, now=NOW),
        partial(serpapi.read_advertiser, advertiser_id="AR1"),
        serpapi.read_details,
        serpapi.read_account,
        searchapi.read_suggestions,
        searchapi.read_account,
        lambda body: raise_for_provider_error(
            ArchiveResponse(429, {}, body), provider="It", now=NOW
        ),
    ]
    for read in readers:
        with suppress(PpcFetchError):
            read(data)


def provided() -> Iterator[bytes]:
    """Return responses of all kinds from both providers."""
    archive = Archive(1, date(2026, 12, 1))
    gateway, ad = Gateway(Calls(archive, Director())), next(archive.all_ads(SHOP))
    engine = "engine=google_ads_transparency_center"
    for target in (
        "/account.json?",
        "/api/v1/me?",
        f"/search.json?{engine}&num=3&text={SHOP}",
        f"/search.json?{engine}&num=1&advertiser_id={ad.advertiser}&get_advertiser=true",
        f"/search.json?{engine}_ad_details&advertiser_id={ad.advertiser}&creative_id={ad.creative}",
        f"/api/v1/search?{engine}&num=3&domain={SHOP}",
        f"/api/v1/search?{engine}_advertiser_search&q=bluebird",
    ):
        yield gateway.answer(f"{target}&api_key=any").body


def read_message(data: bytes) -> None:
    """Read a message of the queue."""
    decode(Pool.BULK, DeliveryToken("1-1", "fuzz", 1), [b"d", data])


def scripts() -> Iterator[bytes]:
    """Return preview scripts of all kinds, without the library that they begin with."""
    archive = Archive(1, date(2026, 12, 1))
    for company in COMPANIES:
        for ad in islice(archive.all_ads(company.domain), SCRIPTS):
            if ad.sketch.style in SCRIPTED:
                text = script(company, ad.wording, ad.sketch, "1")
                yield text[text.rindex("previewservice.insertPreview") :].encode()


READERS: dict[str, tuple[Callable[[bytes], object], Callable[[], Iterator[bytes]]]] = {
    "names": (read_name, lambda: (one.domain.encode() for one in COMPANIES)),
    "lists": (
        read_list,
        lambda: iter([b"domain;owner\nshop.example;Ann\n", b"a.example, b.example"]),
    ),
    "answers": (read_answer, lambda: (path.read_bytes() for path in ANSWERS.iterdir())),
    "providers": (read_provided, provided),
    "previews": (read_script, scripts),
    "messages": (read_message, lambda: iter([encode(7)])),
}


def main() -> None:
    """Feed the reader that is named first; all other arguments are libFuzzer's."""
    name, *options = sys.argv[1:]
    read, examples = READERS[name]

    def once(data: bytes) -> None:
        with suppress(PpcFetchError):
            read(data)

    with TemporaryDirectory() as corpus:
        for number, example in enumerate(examples()):
            Path(corpus, str(number)).write_bytes(example)
        atheris.Setup([sys.argv[0], *options, corpus], once)
        atheris.Fuzz()


if __name__ == "__main__":
    main()
