"""Kept pictures are read again when the reader improves or gets a model."""

from datetime import timedelta
from threading import Event

import pytest

from ppcfetch.ad_content.ocr.engine import Transcript
from ppcfetch.ad_content.transcribe import Rereading, transcribe_all, transcribe_next
from ppcfetch.ad_content.transcript import VERSION
from ppcfetch.archive.content import AdContent, Words
from ppcfetch.catalogue.transcriber import count_pictures_awaiting_models
from tests.contract.ad_content.content_rig import image, text_ad
from tests.contract.ad_content.test_previews import asked
from tests.contract.ad_content.test_transcribe import OFFER, reads

pytestmark = pytest.mark.proof

LATIN, GREEK = "Tesseract Latin", "Tesseract Greek"
GARBAGE = Words("va - e", ". 20% .", "shop.example")
TEA = Transcript(Words("Πράσινο τσάι", display_url="shop.example"), GREEK)
NO_MODEL = Transcript(failure_reason="Greek")


def first_read(content, *answers, models=(LATIN,)):
    content.walked(*(text_ad(number, image(number)) for number in range(1, len(answers) + 1)))
    content.read()
    while transcribe_next(content.postgres.engine, reads(*answers), models):
        pass


def as_by_an_older_reader(content):
    content.postgres.run("UPDATE ad_content SET tried_version = NULL, tried_models = NULL")


def reread(content, read, models=(LATIN,), step=1000):
    rereading = Rereading(content.postgres.engine, read, step=step)
    while rereading.advance(models):
        pass


def awaited(content):
    with content.postgres.engine.connect() as connection:
        return count_pictures_awaiting_models(connection)


@pytest.mark.parametrize("step", [1, 1000])
def test_a_better_reader_corrects_words_once_and_that_is_no_rewording(content, step):
    first_read(content, GARBAGE, GARBAGE, GARBAGE)
    as_by_an_older_reader(content)
    content.postgres.run("DELETE FROM pictures WHERE body = 'picture 3'")
    assert not content.backlog().ads_to_transcribe

    reread(content, reads(Transcript(OFFER, LATIN), NO_MODEL), step=step)
    reread(content, reads(), step=step)

    right, none, gone = ads = content.stored().values()
    assert (right["headline"], right["read_by"]) == (OFFER.headline, f"{LATIN}/{VERSION}")
    assert "jackets" in right["search"]
    assert (none["headline"], none["wording"], none["search"]) == (None, None, "")
    assert gone["headline"] == GARBAGE.headline
    assert [ad["earlier"] for ad in ads] == [[], [], []]
    assert len(content.archive.asked) == 3


def test_a_new_model_reads_only_the_pictures_that_had_no_fields(content):
    first_read(content, NO_MODEL, Transcript(OFFER, LATIN))
    assert awaited(content) == {"Greek": 1}
    rereading = Rereading(content.postgres.engine, reads(TEA))

    for models in ([LATIN], [LATIN, GREEK]):
        while rereading.advance(models):
            pass

    assert [ad["headline"] for ad in content.stored().values()] == ["Πράσινο τσάι", OFFER.headline]
    assert awaited(content) == {}


def test_transcribers_with_different_models_do_not_take_turns(content):
    first_read(content, Transcript(), models=[GREEK])
    reread(content, reads(Transcript()), [LATIN])

    reread(content, reads(), [GREEK])

    assert content.stored()["1"]["tried_models"] == [GREEK, LATIN]


@pytest.mark.quick
def test_words_stay_if_the_model_that_read_them_is_gone(content):
    first_read(content, TEA, models=[LATIN, GREEK])
    as_by_an_older_reader(content)

    reread(content, reads(NO_MODEL))
    reread(content, reads())

    assert content.stored()["1"]["headline"] == "Πράσινο τσάι"


def test_a_new_ad_with_a_known_picture_gets_no_outdated_words(content):
    first_read(content, GARBAGE)
    as_by_an_older_reader(content)
    content.walked(text_ad(2, image(1)))
    content.read()

    transcribe_next(content.postgres.engine, reads(OFFER))

    assert {ad["headline"] for ad in content.stored().values()} == {OFFER.headline}


@pytest.mark.parametrize(("crashes", "words"), [(1, OFFER), (2, GARBAGE)])
def test_an_interrupted_rereading_is_repeated_once(content, crashes, words):
    first_read(content, GARBAGE)
    as_by_an_older_reader(content)

    for _ in range(crashes):
        with pytest.raises(KeyError):
            reread(content, reads())
        reread(content, reads())  # another transcriber leaves it alone
        content.postgres.passes(timedelta(hours=1))
    reread(content, reads(OFFER))

    assert content.stored()["1"]["headline"] == words.headline


def test_exact_words_are_not_read_again_and_have_no_reader(content):
    first_read(content, NO_MODEL)
    content.archive.answers[asked(1)] = AdContent(OFFER)
    content.walked(text_ad(1))
    content.read()

    reread(content, reads(), [LATIN, GREEK])

    assert (content.stored()["1"]["source"], content.stored()["1"]["unread"]) == ("script", None)


def test_the_transcriber_reads_again_when_no_picture_waits(content):
    first_read(content, GARBAGE)
    as_by_an_older_reader(content)
    content.walked(text_ad(2, image(2)))
    content.read()
    stopping, seen = Event(), []

    def read(body):
        seen.append(body)
        if len(seen) == 2:
            stopping.set()

    transcribe_all(content.postgres.engine, read, stopping, models=lambda: [LATIN])

    assert seen == [b"picture 2", b"picture 1"]
