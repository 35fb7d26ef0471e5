"""After a check, the previews of a domain's newest ads are read and stored, a few at a time."""

from datetime import timedelta
from itertools import pairwise

import pytest

from ppcfetch.ad_content.previews import SAVE_BATCH_SIZE
from ppcfetch.ad_content.window import MAX_TRIES
from ppcfetch.archive.ad import Preview, PreviewKind
from ppcfetch.archive.content import AdContent, Words
from ppcfetch.errors import (
    ArchiveBlocked,
    ArchiveUnavailable,
    LeaseLost,
    NotYet,
    PreviewGone,
    PreviewUnreadable,
)
from tests.contract.ad_content.content_rig import (
    DOMAIN,
    PAUSE,
    Content,
    image,
    picture,
    script,
    text_ad,
)
from tests.contract.database_rig import LEASE, MOMENT, RealRig

pytestmark = pytest.mark.proof


def asked(number: int, version: int = 1) -> str:
    """Return how the archive of previews knows the script of an ad."""
    return str(script(number, version).url).partition("&sig=")[0]


def test_a_check_ends_and_its_ads_get_words_and_pictures(content: Content) -> None:
    content.walked(text_ad(1), text_ad(2))

    content.read()

    one, two = content.stored().values()
    assert (one["state"], one["headline"], one["source"]) == ("read", "Offer I", "script")
    assert (two["headline"], two["picture"]) == ("Offer II", picture(2).hash)
    found = content.postgres.run(
        "SELECT creative_id FROM ad_content WHERE search @@ to_tsquery('simple', 'offer & ii')"
    )
    assert [row.creative_id for row in found] == [text_ad(2).creative_id]
    assert content.queued() == []


def test_the_most_recently_shown_ads_are_read_first_and_the_others_not(postgres: RealRig) -> None:
    content = Content(postgres, window=2)
    content.walked(text_ad(3), text_ad(1), text_ad(2))

    content.read()

    assert content.archive.asked == [asked(1), asked(2)]
    assert content.stored().keys() == {"1", "2"}


def test_a_domain_without_unread_ads_gets_no_job(content: Content) -> None:
    content.walked(text_ad(1), text_ad(2, Preview(PreviewKind.NONE)))
    content.read()

    content.walked(
        text_ad(1, script(1, signature="another")), text_ad(2, Preview(PreviewKind.NONE))
    )

    assert content.queued() == []
    assert content.stored()["2"]["state"] == "none"


def test_a_domain_has_one_job_however_often_it_is_walked(content: Content) -> None:
    content.walked(text_ad(1))
    content.walked(text_ad(1), text_ad(2))

    assert [job["subject"] for job in content.queued()] == [DOMAIN]


def test_a_killed_worker_repeats_one_step_at_most(content: Content) -> None:
    content.walked(*map(text_ad, range(1, 2 * SAVE_BATCH_SIZE + 1)))
    run = content.leased()
    steps = content.reading(run)
    next(steps)
    run.is_lost = True  # while it reads the second step

    with pytest.raises(LeaseLost):
        next(steps)
    before = len(content.archive.asked)
    content.postgres.passes(LEASE + MOMENT)
    content.read()

    assert before <= 2 * SAVE_BATCH_SIZE
    assert content.archive.asked[before:] == [
        asked(n) for n in range(SAVE_BATCH_SIZE + 1, 2 * SAVE_BATCH_SIZE + 1)
    ]


@pytest.mark.ci_cases("failure3-failed-The archive did not show its preview.")
@pytest.mark.parametrize(
    ("failure", "state", "problem"),
    [
        (PreviewGone("The archive no longer has it."), "gone", "The archive no longer has it."),
        (PreviewUnreadable("It is cut off."), "failed", "It is cut off."),
        (ArchiveUnavailable("timeout"), "failed", "The archive did not show its preview."),
        (ArchiveBlocked("captcha"), "failed", "The archive did not show its preview."),
        (RecursionError("a bug"), "failed", "Its preview could not be read."),
    ],
)
def test_a_preview_that_fails_is_noted_and_the_others_are_read(
    content: Content, failure: Exception, state: str, problem: str
) -> None:
    content.archive.answers[asked(1)] = failure
    content.walked(text_ad(1), text_ad(2))

    content.read()

    one, two = content.stored().values()
    assert (one["state"], one["problem"], one["tries"]) == (state, problem, 1)
    assert two["state"] == "read"
    assert content.queued() == []


@pytest.mark.soak
def test_a_failed_preview_is_tried_again_later_and_given_up_in_the_end(content: Content) -> None:
    content.archive.answers[asked(1)] = PreviewGone("gone")
    content.walked(text_ad(1))
    waited = []
    for hours, later in pairwise([0, 1, 2, 3, 7, 8, 9, 43, 44, 45, 99, 100]):
        content.walked(text_ad(1))
        if content.queued():
            content.read()
            waited.append(hours)
        content.postgres.passes(timedelta(hours=later - hours))

    assert waited == [0, 1, 2, 8, 44]
    assert content.stored()["1"]["tries"] == MAX_TRIES
    content.walked(text_ad(1, script(1, version=2)))
    content.read()
    assert content.stored()["1"]["headline"] == "Offer I"


def test_an_ad_that_changes_keeps_what_it_said_before(content: Content) -> None:
    content.archive.answers[asked(1)] = AdContent(Words("25 % off", "All jackets"))
    content.archive.answers[asked(1, version=2)] = AdContent(Words("30 % off", "All jackets"))
    content.walked(text_ad(1))
    content.read()

    content.walked(text_ad(1, script(1, version=2)))
    content.read()

    ad = content.stored()["1"]
    assert ad["headline"] == "30 % off"
    [before] = ad["earlier"]
    assert (before["headline"], before["description"]) == ("25 % off", "All jackets")


def test_the_same_picture_is_requested_once(content: Content) -> None:
    """In one domain and in another one."""
    content.walked(text_ad(1, image(7)), text_ad(2, image(7)))
    content.read()
    content.walked(text_ad(3, image(7)), domain="other.example")
    content.read()

    ads = [*content.stored().values(), *content.stored("other.example").values()]
    assert content.archive.asked == [image(7).url]
    assert {ad["picture"] for ad in ads} == {picture(7).hash}
    assert len(ads) == 3


def test_while_nothing_may_be_requested_the_job_rests(content: Content) -> None:
    """What the other host allows is read before."""
    content.walked(text_ad(1), text_ad(2, image(2)), text_ad(3))
    content.scripts.waits = [timedelta(seconds=2)]

    with pytest.raises(NotYet) as rest:
        content.read()

    assert rest.value.retry_after == PAUSE
    assert content.archive.asked == [image(2).url]
    assert content.stored().keys() == {"2"}


@pytest.mark.quick
def test_the_more_jobs_wait_for_the_rate_the_longer_each_rests(content: Content) -> None:
    content.walked(text_ad(1))
    run = content.leased()
    for number in range(2):
        content.walked(text_ad(1), domain=f"{number}.example")
    content.scripts.waits = [timedelta(seconds=2)]

    with pytest.raises(NotYet) as rest:
        content.read(run)

    assert rest.value.retry_after == 3 * PAUSE


def test_ads_of_a_check_that_ends_meanwhile_get_a_job_of_their_own(content: Content) -> None:
    content.walked(text_ad(1))
    run = content.leased()
    steps = content.reading(run)
    next(steps)
    content.walked(text_ad(1), text_ad(2))
    assert len(content.queued()) == 1

    list(steps)
    content.read()

    assert content.stored()["2"]["headline"] == "Offer II"


def test_ads_that_have_left_the_window_keep_their_words(postgres: RealRig) -> None:
    content = Content(postgres, window=2)
    content.walked(text_ad(2), text_ad(3))
    content.read()

    before = content.stored()["3"]
    content.walked(text_ad(1))
    content.read()

    assert content.stored().keys() == {"1", "2", "3"}
    assert content.stored()["3"] == before


def test_a_script_that_ads_of_two_domains_show_is_requested_once(content):
    for number, domain in enumerate((DOMAIN, "other.example"), 1):
        content.walked(text_ad(number, script(1, signature=domain)), domain=domain)
        content.read()

    ad = content.stored("other.example")["2"]
    assert content.archive.asked == [asked(1)]
    assert (ad["headline"], ad["picture"]) == ("Offer I", picture(1).hash)


def test_scripts_whose_addresses_name_no_creative_are_not_taken_for_one(content):
    url = "https://scripts.example/content.js?other={}"
    content.walked(*(text_ad(n, Preview(PreviewKind.SCRIPT, url.format(n))) for n in (1, 2)))

    content.read()

    assert [ad["headline"] for ad in content.stored().values()] == ["Offer I", "Offer II"]


@pytest.mark.parametrize("later", [AdContent(), PreviewGone("gone")])
def test_an_ad_that_the_archive_has_emptied_keeps_words_and_picture(content, later):
    content.archive.answers[asked(1, version=2)] = later
    for version in (1, 2):
        content.walked(text_ad(1, script(1, version)))
        content.read()

    ad = content.stored()["1"]
    assert (ad["headline"], ad["picture"], ad["earlier"]) == ("Offer I", picture(1).hash, [])


@pytest.mark.soak
def test_every_earlier_wording_and_landing_page_is_kept(content):
    pages = [f"https://shop.example/{version}" for version in range(23)]
    for version, page in enumerate(pages):
        words = Words(f"{version // 2} % off", landing_url=page)
        content.archive.answers[asked(1, version)] = AdContent(words)
        content.walked(text_ad(1, script(1, version)))
        content.read()

    assert [one["landing_url"] for one in content.stored()["1"]["earlier"]] == pages[:-1]
