"""Words of text ads are read from their pictures, beside all jobs."""

from collections.abc import Callable
from datetime import timedelta
from threading import Event

import pytest

from ppcfetch.ad_content import transcribe
from ppcfetch.ad_content.transcribe import transcribe_all, transcribe_next
from ppcfetch.ad_content.transcript import correct_display_url
from ppcfetch.archive.ad import AdFormat
from ppcfetch.archive.content import AdContent, Words
from ppcfetch.infrastructure.database.engine import make_engine
from tests.contract.ad_content.content_rig import Content, image, picture, text_ad
from tests.contract.ad_content.test_previews import asked
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

OFFER = Words(headline="25 % off", description="All jackets", display_url="shop.example")


def reads(*answers: Words | None) -> Callable[[bytes], Words | None]:
    """Return a reader that knows these pictures, counted from 1."""
    known = {picture(number).body: words for number, words in enumerate(answers, 1)}
    return lambda body: known[body]


def test_all_ads_with_a_picture_get_the_words_in_it(content: Content) -> None:
    content.walked(text_ad(1, image(1)), text_ad(2, image(1)), text_ad(3, image(2)))
    content.read()

    while transcribe_next(content.postgres.engine, reads(OFFER, None)):
        pass

    one, two, three = content.stored().values()
    assert (one["headline"], one["source"]) == (two["headline"], two["source"])
    assert (one["headline"], one["source"]) == ("25 % off", "picture")
    assert (three["headline"], three["source"]) == (None, None)
    found = content.postgres.run(
        "SELECT FROM ad_content WHERE search @@ to_tsquery('simple', 'jackets')"
    )
    assert len(found) == 2


@pytest.mark.quick
@pytest.mark.parametrize(
    ("read", "shown"),
    [
        ("www.fl1ghts7O.example/cheap", "www.flights70.example/cheap"),
        ("flights70.example", "flights70.example"),
        ("www.partner.example", "www.partner.example"),
        (None, None),
    ],
)
def test_an_address_has_the_domain_that_was_nearly_read(
    read: str | None, shown: str | None
) -> None:
    assert correct_display_url(read, "flights70.example") == shown


def test_banners_come_after_text_ads_and_their_words_are_searchable_but_no_wording(content):
    content.walked(text_ad(1, image(1), format=AdFormat.IMAGE), text_ad(2, image(2)))
    content.read()
    read = reads("Winter sale", OFFER)

    transcribe_next(content.postgres.engine, read)
    assert [ad["to_transcribe"] for ad in content.stored().values()] == [True, False]
    transcribe_next(content.postgres.engine, read)

    banner = content.stored()["1"]
    assert (banner["picture_text"], banner["wording"]) == ("Winter sale", None)
    assert "winter" in banner["search"]


def test_the_picture_of_an_opened_ad_is_transcribed_first(content):
    ads = [text_ad(number, image(number)) for number in (1, 2, 3)]
    content.walked(*ads)
    content.read()

    content.open(ads[2])
    transcribe_next(content.postgres.engine, reads(OFFER, OFFER, OFFER))

    assert [ad["headline"] for ad in content.stored().values()] == [None, None, "25 % off"]


def test_a_picture_is_transcribed_once_however_many_ads_come_with_it(content):
    for number, read in ((1, reads(OFFER)), (2, reads())):
        content.walked(text_ad(number, image(1)))
        content.read()
        transcribe_next(content.postgres.engine, read)

    assert content.stored()["2"]["headline"] == "25 % off"


def test_an_interrupted_transcription_is_repeated_once(content):
    content.walked(text_ad(1, image(1)))
    content.read()

    for _ in range(2):
        with pytest.raises(KeyError):
            transcribe_next(content.postgres.engine, reads())
        content.postgres.passes(timedelta(hours=1))

    assert not transcribe_next(content.postgres.engine, reads())


def test_pictures_count_as_backlog_only_while_a_transcriber_runs(content):
    content.walked(text_ad(1, image(1)), text_ad(2, image(2)))
    content.read()
    stopping, seen = Event(), []

    def read(_body):
        seen.append(content.backlog().ads)
        stopping.set()

    transcribe_all(content.postgres.engine, read, stopping)

    assert seen == [2]
    assert (content.backlog().ads, content.backlog().ads_to_transcribe) == (0, 1)


@pytest.mark.parametrize(
    ("later", "headlines"),
    [
        pytest.param(Words("25 % off", "Ail jackets"), [], id="only the picture has changed"),
        pytest.param(Words("30 % off", "All jackets"), ["25 % off"], id="another number"),
        pytest.param(Words("Gloves", "All sizes"), ["25 % off"], id="it says something else"),
    ],
)
def test_an_ad_with_a_new_picture_keeps_what_it_said_before(
    content: Content, later: Words, headlines: list[str]
) -> None:
    read = reads(OFFER, later)
    for number in (1, 2):
        content.walked(text_ad(1, image(number)))
        content.read()
        transcribe_next(content.postgres.engine, read)

    ad = content.stored()["1"]
    assert ad["headline"] == later.headline
    assert [before["headline"] for before in ad["earlier"]] == headlines


def test_a_picture_read_again_keeps_its_words(content: Content) -> None:
    content.walked(text_ad(1, image(1)))
    content.read()
    transcribe_next(content.postgres.engine, reads(OFFER))
    content.postgres.run("UPDATE ad_content SET state = 'waiting'")

    content.walked(text_ad(1, image(1)))
    content.read()

    assert content.stored()["1"]["headline"] == "25 % off"
    assert not transcribe_next(content.postgres.engine, reads(OFFER))


def test_exact_words_replace_those_that_were_read(content: Content) -> None:
    content.walked(text_ad(1, image(1)))
    content.read()
    transcribe_next(content.postgres.engine, reads(OFFER))
    content.archive.answers[asked(1)] = AdContent(Words("25 % off!", "All jackets"))

    content.walked(text_ad(1))
    content.read()

    ad = content.stored()["1"]
    assert (ad["headline"], ad["source"], ad["earlier"]) == ("25 % off!", "script", [])


def test_a_picture_that_ends_the_process_does_not_stop_the_others(content: Content) -> None:
    content.walked(text_ad(1, image(1)), text_ad(2, image(2)))
    content.read()

    def crash(_body: bytes) -> Words:
        raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        transcribe_next(content.postgres.engine, crash)

    assert transcribe_next(content.postgres.engine, reads(OFFER, OFFER))
    assert not transcribe_next(content.postgres.engine, reads(OFFER, OFFER))


def test_transcribing_ends_when_it_is_asked_to(content: Content) -> None:
    content.walked(*(text_ad(number, image(number)) for number in range(1, 4)))
    content.read()
    stopping, seen = Event(), []

    def read(body: bytes) -> None:
        seen.append(body)
        if len(seen) == 2:
            stopping.set()

    transcribe_all(content.postgres.engine, read, stopping)

    assert len(seen) == 2


@pytest.mark.quick
def test_a_waiting_transcriber_asks_nothing_and_hears_of_a_picture(content, threads, monkeypatch):
    monkeypatch.setattr(transcribe, "REPORT_SECONDS", 3600)
    monkeypatch.setattr(transcribe, "IDLE_SECONDS", 0.01)
    engine = make_engine(content.postgres.url, application="waiting", pool_size=1, ping=False)
    stopping, waits, seen = Event(), [], []
    running = threads.submit(
        transcribe_all, engine, seen.append, stopping, when_idle=lambda: waits.append(1)
    )
    try:
        wait_until(lambda: len(waits) == 2, describe="it listens, and has looked once more")
        content.walked(text_ad(1, image(1)))
        assert len(waits) == 2
        content.read()
        wait_until(lambda: seen, describe="the picture is read")

        content.postgres.run(
            "SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
            " WHERE application_name = 'waiting' AND datname = current_database()"
        )
        content.walked(text_ad(1, image(1)), text_ad(2, image(2)))
        content.read()
        wait_until(lambda: picture(2).body in seen, describe="a new connection finds the next")
    finally:
        stopping.set()
        running.result()
        engine.dispose()
