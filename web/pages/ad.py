"""The page of an ad, and the forms that have its preview and its details read."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from http import HTTPStatus

from flask import abort, g, make_response, redirect, render_template, request, url_for
from werkzeug.wrappers import Response as Answer

from ppcfetch.archive.ad import Ad
from ppcfetch.archive.content import Source
from ppcfetch.archive.details import AdDetails, Exposure, Impressions, Platform, Targeting
from ppcfetch.archive.sources.source import Feature
from ppcfetch.catalogue.backlog import Backlog, read_backlog
from ppcfetch.catalogue.domain_index import is_any_unlisted
from ppcfetch.catalogue.pages.ad import AdPage
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.wordings import SameAds
from ppcfetch.catalogue.words import KINDS, describe_first_day
from ppcfetch.content.store import MAX_EARLIER
from ppcfetch.content.window import unread_among
from ppcfetch.days import ACTIVE, archive_day, archive_today
from ppcfetch.errors import NotAllowedNow
from ppcfetch.reporting.reports.offer_steps import Steps, read_steps_of_ad
from ppcfetch.reporting.reports.period import Period
from ppcfetch.reporting.reports.report import ARCHIVED
from ppcfetch.tracking.news.reading.selection import read_ads_by_key
from ppcfetch.words import UNKNOWN, _, country, day, moment, number, shown_day, with_one_full_stop
from web.http.requests import require_feature
from web.http.visitor import may_browse, require_user, services
from web.pages import blueprint
from web.rendering.formatting import ad_text, archive_ad, plain
from web.rendering.template_globals import archive_name

PLATFORMS: Mapping[Platform, str] = {
    Platform.SEARCH: _("Google Search"),
    Platform.SHOPPING: _("Google Shopping"),
    Platform.MAPS: _("Google Maps"),
    Platform.PLAY: _("Google Play"),
    Platform.YOUTUBE: _("YouTube"),
}
CRITERIA: Mapping[Targeting, str] = {
    Targeting.DEMOGRAPHY: _("demographics"),
    Targeting.PLACES: _("location"),
    Targeting.CONTEXT: _("context, such as search keywords or page content"),
    Targeting.CUSTOMER_LISTS: _("customer lists"),
    Targeting.INTERESTS: _("interests"),
    Targeting.CUSTOMER_LISTS_OR_INTERESTS: _("customer lists or interests"),
}
CARDS = 4


@dataclass(frozen=True, slots=True)
class Place:
    """A country in which an ad was shown."""

    name: str
    shown: Exposure
    impressions: str
    first_day: str = ""


@blueprint.get("/ads/<advertiser_id>/<creative_id>")
def ad(advertiser_id: str, creative_id: str) -> str:
    """Show an ad, what is known about it, and other ads of its advertiser."""
    page = services().catalogue.ad(advertiser_id, creative_id)
    stored = page.newest
    read, domain = services().catalogue.read, stored.domain.name
    backlog = read(read_backlog, [domain]) if page.awaits_content else Backlog()
    waiting = "outage" if backlog.outage else "resting" if backlog.resumes_at else "preview"
    stage = "words" if page.lacks_words else waiting
    if (
        page.awaits_content
        and "HX-Request" in request.headers
        and request.args.get("stage") == stage
    ):
        abort(make_response("", HTTPStatus.NO_CONTENT))  # the open page is still right
    is_unlisted = read(is_any_unlisted, [sighting.domain.name for sighting in page.sightings])
    if not may_browse():
        page = replace(page, sightings=[] if stored.domain.advertiser_id else [stored])
    return render_template(
        "pages/ad.html",
        page=page,
        stored=stored,
        before=_before(page, request.args.get("before", "")),
        stage=stage,
        is_unlisted=is_unlisted,
        resumes_at=backlog.resumes_at if stage == "resting" else None,
        is_unread=page.lacks_words or read(unread_among, domain, [(advertiser_id, creative_id)]),
        was_asked="HX-Request" in request.headers,
        unfolded=MAX_EARLIER,
        title=title_of(stored),
        offer_steps=_offer_steps(stored),
        kind=KINDS[stored.ad.format],
        citation=citation_of(page),
        outside=archive_ad(advertiser_id, creative_id),
        places=_places(page.details),
        seen_on=[name for one, name in PLATFORMS.items() if stored.content.was_shown_in(one)],
        platforms=_platforms(page.details),
        included=_audience(page.details, excluded=False),
        excluded=_audience(page.details, excluded=True),
        cards=[same for same in page.others if same.content.picture or same.content.wording][
            :CARDS
        ],
    )


@blueprint.post("/ads/<advertiser_id>/<creative_id>/preview")
def request_preview(advertiser_id: str, creative_id: str) -> Answer:
    """Have the words and the picture of the ad read before all others."""
    g.back = url_for("pages.ad", advertiser_id=advertiser_id, creative_id=creative_id)
    domain = services().catalogue.ad(advertiser_id, creative_id).newest.domain
    try:
        services().content.request_ads(domain, [(advertiser_id, creative_id)], require_user().id)
    except NotAllowedNow:
        # A page that has asked by itself stays, with a button that gives the reason.
        if "HX-Request" not in request.headers:
            raise
    return redirect(g.back, HTTPStatus.SEE_OTHER)


@blueprint.post("/ads/<advertiser_id>/<creative_id>/details")
def request_details(advertiser_id: str, creative_id: str) -> Answer:
    """Have the archive's own page of the ad read."""
    g.back = url_for(
        "pages.ad", advertiser_id=advertiser_id, creative_id=creative_id, _anchor="details"
    )
    advertiser, creative = (one.replace("\0", "") for one in (advertiser_id, creative_id))
    require_feature(Feature.DETAILS)
    services().content.request_details(advertiser, creative, require_user().id)
    return redirect(g.back, HTTPStatus.SEE_OTHER)


def _before(page: AdPage, creative_id: str) -> SameAds | None:
    """Return the ad of the same advertiser that a row of news compares this ad with."""
    if not (creative_id.isascii() and creative_id.isalnum()):
        return None
    payer = page.newest.ad.advertiser_id
    keys = [(one.domain.name, payer, creative_id) for one in (page.newest, *page.sightings)]
    found = services().catalogue.read(read_ads_by_key, keys)
    return next((SameAds((one,)) for one in found.values()), None)


def title_of(stored: StoredAd) -> str:
    """Return what an ad is called: its first words, or what it is and whose."""
    words, found = stored.content.words, stored.ad
    name = plain(found.advertiser_name) or found.advertiser_id
    said = ad_text(words.headline or words.description, 100)
    return said or _("{} by {}").format(KINDS[found.format], name)


def citation_of(page: AdPage) -> str:
    """Return what to write below the ad in a report: who, where, when, and how we know."""
    stored = page.newest
    found, checked = stored.ad, page.checks.get(stored.last_fetch_id)
    said = ad_text(stored.content.words.headline or stored.content.words.description, 200)
    whose = (_("{} by {}.") if stored.domain.advertiser_id else _("{} by {} for {}.")).format(
        KINDS[found.format], plain(found.advertiser_name) or found.advertiser_id, stored.domain
    )
    parts = [
        f"“{said}”." if said else "",
        with_one_full_stop(whose),
        _shown(found),
        _("Words read from its picture.") if stored.content.source is Source.PICTURE else "",
        _("Read from {} on {}.").format(archive_name(), moment(checked)) if checked else "",
        url_for(
            "pages.ad",
            advertiser_id=found.advertiser_id,
            creative_id=found.creative_id,
            _external=True,
        ),
    ]
    return " ".join(filter(None, parts))


def _offer_steps(stored: StoredAd) -> Sequence[tuple[Steps, Period]]:
    """Return how the ad's prices and discounts changed, within a year of its last day."""
    found = stored.ad
    last = archive_day(found.last_shown) if found.last_shown else archive_today()
    year = Period(last - ARCHIVED, last + ARCHIVED)
    every = services().catalogue.read(read_steps_of_ad, stored, year)
    return [(one, Period(one.shown[1].first_day - ACTIVE, one.shown[-1].last_day)) for one in every]


def _shown(ad: Ad) -> str:
    if not (ad.first_shown and ad.last_shown):
        return ""
    first, last = shown_day(ad.first_shown), shown_day(ad.last_shown)
    if first == last:
        return _("Shown on {}.").format(first)
    return _("Shown between {} and {}.").format(first, last)


def describe_impressions(shown: Impressions | None) -> str:
    """Return how often an ad was shown, as far as the archive says."""
    match shown:
        case Impressions(int(lower), int(upper)):
            return _("{} to {}").format(number(lower), number(upper))
        case Impressions(None, int(upper)):
            return _("up to {}").format(number(upper))
        case Impressions(int(lower), None):
            return _("{} or more").format(number(lower))
    return UNKNOWN


def _places(details: AdDetails | None) -> Sequence[Place]:
    countries = (details and details.countries) or {}
    places = (
        Place(country(code), shown, _count(shown), describe_first_day(shown))
        for code, shown in countries.items()
    )
    return sorted(places, key=lambda place: place.name)


def _count(shown: Exposure) -> str:
    if shown.impressions is None and shown.count_due:
        return _("due on {}").format(day(shown.count_due))
    return describe_impressions(shown.impressions)


def _platforms(details: AdDetails | None) -> Sequence[str]:
    """Return a line for each listed platform, the most used first."""
    listed = details.platforms if details else {}
    lines = []
    for platform, count in sorted(listed.items(), key=lambda one: -(one[1].lower or 0)):
        line = _("{}: {} times") if count.is_some else _("{}: {} times, possibly never")
        if count == Impressions():
            line = _("{}: possibly never")
        lines.append(line.format(PLATFORMS[platform], describe_impressions(count)))
    return lines


def _audience(details: AdDetails | None, *, excluded: bool) -> Sequence[str]:
    return [CRITERIA[one] for one in details.audience_by(excluded=excluded)] if details else ()
