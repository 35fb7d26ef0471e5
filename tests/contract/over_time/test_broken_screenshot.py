"""The archive's broken screenshot takes no words from an ad, and makes no news."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from fixtures.emulator.added import NewAd
from fixtures.emulator.edits import Edit
from ppcfetch.ad_content.broken import BROKEN_PREVIEW_ERROR, is_broken_text
from ppcfetch.ad_content.model import installed_engines
from ppcfetch.ad_content.ocr.engine import Transcript
from ppcfetch.ad_content.previews import read_preview
from ppcfetch.ad_content.screenshots import PictureReader
from ppcfetch.ad_content.transcribe import Rereading, transcribe_next
from ppcfetch.ad_content.window import DueAd
from ppcfetch.archive.ad import AdFormat
from ppcfetch.catalogue.views import ContentState
from ppcfetch.pool import Pool
from tests.contract import pages_rig
from tests.contract.over_time.billed_rig import DAY
from tests.support.programs import require

pytestmark = pytest.mark.proof

SHOP = "shop.example"
LABELS = "Collapsed ad on mobile more_vert Collapsed ad on desktop more_vert Expanded ad"
SAID = "SELECT headline, description, source, picture, picture_text, earlier FROM ad_content"
EVENTS = "SELECT kind FROM events ORDER BY id"


class Shop:
    """A domain with one ad, on a day that does not change."""

    def __init__(self, start, read, *, as_picture):
        self.site = start("serpapi", {"previews": 20, "previews_per_second": 1000})
        self.archive, self.read = self.site.emulator.calls.archive, read
        new = NewAd(
            domain=SHOP, advertiser="Summit", headline="Tents From $80", as_picture=as_picture
        )
        self.ad, self.run = self.archive.add(new), self.site.postgres.run
        self.check()

    def check(self, **edit):
        self.archive.edit(Edit(creative=self.ad.creative, **edit))
        self.site.worker.passes(DAY)
        self.site.look_up(SHOP)
        self.site.worker.finish()
        while transcribe_next(self.site.worker.engine, self.read, ["Latin"]):
            pass
        self.site.product.judge_wordings()


@pytest.fixture(scope="module")
def read():
    require("an OCR engine", found=bool(installed_engines()))
    with PictureReader() as reader:
        yield reader.transcribe


@pytest.mark.ci_cases("a script")
@pytest.mark.parametrize("as_picture", [True, False], ids=["a screenshot", "a script"])
def test_an_ad_keeps_its_words_and_its_next_change_is_news(start, read, as_picture):
    shop = Shop(start, read, as_picture=as_picture)
    before, events = shop.run(SAID), shop.run(EVENTS)
    assert before[0].headline == "Tents From $80"

    shop.check(broken=True)

    assert (shop.run(SAID), shop.run(EVENTS)) == (before, events)
    assert shop.run("SELECT state, problem FROM ad_content") == [("failed", BROKEN_PREVIEW_ERROR)]
    assert (
        "Tents From $80" in shop.site.ada.get(f"/ads/{shop.ad.advertiser}/{shop.ad.creative}").text
    )

    shop.check(redraw=True)
    assert shop.run(EVENTS) == events
    shop.check(headline="Tents From $60")
    assert len(shop.run(EVENTS)) > len(events)


def test_labels_that_were_stored_as_words_are_taken_back_when_read_again(start):
    shop = Shop(start, lambda _body: Transcript("Some other words", "Latin"), as_picture=False)
    before = shop.run(SAID)
    shop.check(broken=True)
    shop.run("UPDATE ad_content SET picture_text = :labels, tried_version = NULL", labels=LABELS)

    rereading = Rereading(shop.site.worker.engine, lambda _body: Transcript(LABELS, "Latin"))
    while rereading.advance(["Latin"]):
        pass

    assert shop.run(SAID) == before


@pytest.mark.quick
def test_the_known_address_is_not_even_requested():
    url = "https://tpc.googlesyndication.com/archive/simgad/6364307266515146391"
    ad = DueAd("AR1", "CR1", AdFormat.TEXT, replace(pages_rig.PICTURE, url=url), url)

    reading = read_preview(ad, Pool.BULK, access=SimpleNamespace(database=None))

    assert (reading.state, reading.problem, reading.content) == (
        ContentState.FAILED,
        BROKEN_PREVIEW_ERROR,
        None,
    )


@pytest.mark.parametrize(
    ("said", "is_broken"),
    [
        (LABELS, True),
        ("Collapsed ad on moblle Collapsed ad on desktop", True),
        ("Collapsed ad on mobile? Our layout experts repair it today", False),
        ("Mobile and desktop", False),
    ],
)
def test_only_the_labels_alone_are_a_broken_screenshot(said, is_broken):
    assert is_broken_text(said) is is_broken
