"""What each check has changed: names and words, not only numbers."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from itertools import pairwise

from ppcfetch.archive.ad import AdFormat
from ppcfetch.catalogue.figures import ACTIVE, new_from
from ppcfetch.catalogue.payers import twins_among
from ppcfetch.catalogue.views import DomainPage, StoredAd
from ppcfetch.catalogue.wordings import SameAds, fold_ads
from ppcfetch.catalogue.words import STATES, count_ads
from ppcfetch.days import archive_day
from ppcfetch.refresh.fetch import Fetch, FetchState
from ppcfetch.words import _, plural
from web.rendering.formatting import ad_text, plain

MOST_NAMED = 2
"""New ads and ads gone quiet that are named for a check."""
KINDS = {
    AdFormat.TEXT: _("text ads"),
    AdFormat.IMAGE: _("image ads"),
    AdFormat.VIDEO: _("video ads"),
    AdFormat.UNKNOWN: _("other ads"),
}


@dataclass(frozen=True, slots=True)
class Event:
    """Ads that are new or have gone quiet."""

    what: str
    advertiser: str
    words: str
    count: int


@dataclass(frozen=True, slots=True)
class Check:
    """A line of the history."""

    fetch: Fetch
    summary: str
    events: Sequence[Event] = ()
    is_own: bool = False


def history_of(page: DomainPage, user_id: int | None) -> Sequence[Check]:
    """Return the finished checks of a domain, newest first. The bar shows the active one."""
    ads = {
        (one.ad.advertiser_id, one.ad.creative_id): one
        for one in (*page.newest, *page.choice.ads, *page.choice.at_other_times)
    }
    complete = [fetch for fetch in page.fetches if fetch.state is FetchState.DONE]
    before = dict(pairwise(complete))
    return [
        Check(
            fetch=fetch,
            summary=_summary(fetch, before.get(fetch), ads.values()),
            events=_events(fetch, before.get(fetch), ads.values(), twins_among(page.payers)),
            is_own=fetch.is_requested_by(user_id),
        )
        for fetch in page.fetches
        if fetch.state is not FetchState.ACTIVE
    ]


def _summary(fetch: Fetch, before: Fetch | None, ads: Iterable[StoredAd]) -> str:
    """Return how a check ended, and how much it found."""
    if fetch.state is not FetchState.DONE:
        found = _("{} found before that").format(count_ads(fetch.found)) if fetch.found else ""
        return ", ".join(filter(None, (STATES[fetch.state], found)))
    if before is None and fetch.new == fetch.found:
        return _("First check: {}").format(count_ads(fetch.found))
    if before and 0 < fetch.new == sum(_is_new(one, fetch, before) for one in ads):
        return plural(fetch.new, "{} new ad", "{} new ads")
    # Old ads may be among them. The page of the check counts the new ones.
    stored = plural(fetch.new, "{} more ad stored", "{} more ads stored")
    return stored if fetch.new else _("nothing new")


def _is_new(stored: StoredAd, fetch: Fetch, before: Fetch) -> bool:
    started, then = stored.ad.first_shown, before.finished_at
    return stored.first_fetch_id == fetch.id and bool(
        started and then and started >= new_from(then)
    )


def _events(
    fetch: Fetch, before: Fetch | None, ads: Iterable[StoredAd], twins: Mapping[str, str]
) -> Sequence[Event]:
    """Return what became new and quiet between two complete checks, as far as it can be named."""
    if before is None or before.finished_at is None or fetch.finished_at is None:
        return ()
    first, last = (archive_day(one) - ACTIVE for one in (before.finished_at, fetch.finished_at))
    new, quiet = [], []
    for stored in ads:
        if _is_new(stored, fetch, before):
            new.append(stored)
        elif stored.ad.last_shown and first < archive_day(stored.ad.last_shown) <= last:
            quiet.append(stored)
    return [*_named(_("New"), new, twins), *_named(_("Gone quiet"), quiet, twins)]


def _named(what: str, ads: Iterable[StoredAd], twins: Mapping[str, str]) -> Sequence[Event]:
    """Return the largest groups of equal ads."""
    groups = sorted(fold_ads(ads), key=lambda same: len(same.ads), reverse=True)
    return [
        Event(
            what,
            twins.get(ad.advertiser_id) or plain(ad.advertiser_name) or ad.advertiser_id,
            _words(same),
            len(same.ads),
        )
        for same in groups[:MOST_NAMED]
        for ad in [same.face.ad]
    ]


def _words(same: SameAds) -> str:
    """Return what ads say, or what kind of ads they are."""
    words = same.content.words
    return ad_text(words.headline or words.description) or KINDS[same.face.ad.format]
