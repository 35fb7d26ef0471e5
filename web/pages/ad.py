"""Flask views for the page of a single ad, and for the forms that download more about it.

Two things are downloaded separately from Google's ad archive: an ad's preview (its text and
picture) and its details (countries, impressions and targeting). An ad can be stored under several
domains; `page.sightings` lists those copies and `page.newest` is the copy that is displayed.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from http import HTTPStatus

from flask import abort, g, make_response, redirect, render_template, request, url_for
from werkzeug.wrappers import Response

from ppcfetch.ad_content.window import unread_among
from ppcfetch.archive.ad import Ad
from ppcfetch.archive.content import TextOrigin
from ppcfetch.archive.details import AdDetails, Exposure, Impressions, Platform, Targeting
from ppcfetch.archive.sources.source import Feature
from ppcfetch.catalogue.backlog import Backlog, read_backlog
from ppcfetch.catalogue.domain_index import is_any_unlisted
from ppcfetch.catalogue.pages.ad import AdPage
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.wordings import SameAds
from ppcfetch.catalogue.words import AD_KIND_LABELS, describe_first_day
from ppcfetch.days import ACTIVE_PERIOD, ARCHIVE_RETENTION, archive_day, archive_today
from ppcfetch.errors import NotAllowedNow
from ppcfetch.formatting import (
    UNKNOWN,
    _,
    country,
    day,
    format_moment,
    number,
    sanitise_text,
    shown_day,
    with_one_full_stop,
)
from ppcfetch.news.queries.details import read_ads_by_key
from ppcfetch.reports.offer_steps import OfferSteps, read_steps_of_ad
from ppcfetch.reports.period import ReportPeriod
from web.http.requests import require_feature
from web.http.visitor import require_user, services, site
from web.pages import blueprint
from web.pages.visible_ad import read_visible_ad
from web.rendering.formatting import ad_text, archive_ad
from web.rendering.template_globals import archive_name

MAX_EXPANDED_VERSIONS = 20
"""How many earlier texts an ad's page shows expanded. All of them are stored."""

PLATFORM_LABELS: Mapping[Platform, str] = {
    Platform.SEARCH: _("Google Search"),
    Platform.SHOPPING: _("Google Shopping"),
    Platform.MAPS: _("Google Maps"),
    Platform.PLAY: _("Google Play"),
    Platform.YOUTUBE: _("YouTube"),
}
TARGETING_LABELS: Mapping[Targeting, str] = {
    Targeting.DEMOGRAPHY: _("demographics"),
    Targeting.PLACES: _("location"),
    Targeting.CONTEXT: _("context, such as search keywords or page content"),
    Targeting.CUSTOMER_LISTS: _("customer lists"),
    Targeting.INTERESTS: _("interests"),
    Targeting.CUSTOMER_LISTS_OR_INTERESTS: _("customer lists or interests"),
}
MAX_OTHER_ADS = 4
MAX_TITLE_LENGTH = 100
MAX_QUOTE_LENGTH = 200


@dataclass(frozen=True, slots=True)
class CountryRow:
    """A country in which an ad was shown."""

    name: str
    exposure: Exposure
    impressions: str
    first_day: str


@blueprint.get("/ads/<advertiser_id>/<creative_id>")
def ad(advertiser_id: str, creative_id: str) -> str:
    """Show an ad, what is known about it, and other ads of its advertiser."""
    catalogue = services().catalogue
    page = read_visible_ad(advertiser_id, creative_id)
    stored = page.newest
    domain, ad_key = stored.domain.name, (advertiser_id, creative_id)
    backlog = Backlog()
    if page.awaits_content:
        backlog = catalogue.read(read_backlog, [domain])
    stage = _awaited_stage(page, backlog)
    is_htmx = "HX-Request" in request.headers
    # An open page polls until the ad's content arrives, and sends the stage that it shows.
    if page.awaits_content and is_htmx and request.args.get("stage") == stage:
        abort(make_response("", HTTPStatus.NO_CONTENT))
    is_unlisted = catalogue.read(is_any_unlisted, [copy.domain.name for copy in page.sightings])
    other_ads = [group for group in page.others if group.content.picture or group.content.wording]
    return render_template(
        "pages/ad.html",
        page=page,
        stored=stored,
        earlier_ad=_compared_ad(page, request.args.get("before", "")),
        stage=stage,
        is_unlisted=is_unlisted,
        resumes_at=backlog.downloads.resumes_at if stage == "resting" else None,
        is_unread=page.lacks_words or catalogue.read(unread_among, domain, [ad_key]),
        is_htmx=is_htmx,
        expanded_versions=MAX_EXPANDED_VERSIONS,
        title=title_of(stored),
        offer_steps=_price_histories(stored),
        kind=AD_KIND_LABELS[stored.ad.format],
        citation=_format_citation(page),
        archive_url=archive_ad(advertiser_id, creative_id),
        countries=_country_rows(page.details),
        seen_on=_seen_platforms(stored),
        platforms=_describe_platforms(page.details),
        included=_targeting_labels(page.details, excluded=False),
        excluded=_targeting_labels(page.details, excluded=True),
        cards=other_ads[:MAX_OTHER_ADS],
    )


@blueprint.post("/ads/<advertiser_id>/<creative_id>/preview")
def request_preview(advertiser_id: str, creative_id: str) -> Response:
    """Queue the download of the ad's text and picture ahead of other ads."""
    g.back = url_for("pages.ad", advertiser_id=advertiser_id, creative_id=creative_id)
    domain = services().catalogue.ad(advertiser_id, creative_id).newest.domain
    try:
        services().content.request_ads(domain, [(advertiser_id, creative_id)], require_user().id)
    except NotAllowedNow:
        # An automatic htmx request fails silently. The page keeps a button, which shows the error.
        if "HX-Request" not in request.headers:
            raise
    return redirect(g.back, HTTPStatus.SEE_OTHER)


@blueprint.post("/ads/<advertiser_id>/<creative_id>/details")
def request_details(advertiser_id: str, creative_id: str) -> Response:
    """Queue the download of the ad's details."""
    g.back = url_for(
        "pages.ad", advertiser_id=advertiser_id, creative_id=creative_id, _anchor="details"
    )
    advertiser, creative = (raw_id.replace("\0", "") for raw_id in (advertiser_id, creative_id))
    require_feature(Feature.DETAILS)
    services().content.request_details(
        advertiser, creative, require_user().id, pages_per_day=site().pages_per_day
    )
    return redirect(g.back, HTTPStatus.SEE_OTHER)


def _awaited_stage(page: AdPage, backlog: Backlog) -> str:
    """Return the name of what the page is waiting for."""
    if page.lacks_words:
        return "words"  # OCR of the ad's picture
    if backlog.downloads.outage:
        return "outage"
    if backlog.downloads.resumes_at:
        return "resting"  # the end of a pause in requests to the archive
    return "preview"


def _compared_ad(page: AdPage, creative_id: str) -> SameAds | None:
    """Return the advertiser's ad that a news link names for comparison, in `?before=`."""
    if not (creative_id.isascii() and creative_id.isalnum()):
        return None
    advertiser_id = page.newest.ad.advertiser_id
    copies = (page.newest, *page.sightings)
    keys = [(copy.domain.name, advertiser_id, creative_id) for copy in copies]
    ads_by_key = services().catalogue.read(read_ads_by_key, keys)
    return next((SameAds((stored,)) for stored in ads_by_key.values()), None)


def title_of(stored: StoredAd) -> str:
    """Return the ad's headline or description, or else a title like "Text ad by Oak Ltd"."""
    words = stored.content.words
    excerpt = ad_text(words.headline or words.description, MAX_TITLE_LENGTH)
    kind = AD_KIND_LABELS[stored.ad.format]
    return excerpt or _("{} by {}").format(kind, _advertiser_label(stored.ad))


def _advertiser_label(creative: Ad) -> str:
    return sanitise_text(creative.advertiser_name) or creative.advertiser_id


def _format_citation(page: AdPage) -> str:
    """Return a citation to paste into a report: text, advertiser, dates, source and URL."""
    stored = page.newest
    creative, words = stored.ad, stored.content.words
    parts = []
    if excerpt := ad_text(words.headline or words.description, MAX_QUOTE_LENGTH):
        parts.append(f"“{excerpt}”.")
    parts.append(_describe_attribution(stored))
    if creative.first_shown and creative.last_shown:
        parts.append(_describe_dates(creative.first_shown, creative.last_shown))
    if stored.content.source is TextOrigin.PICTURE:
        parts.append(_("Words read from its picture."))
    if checked_at := page.checks.get(stored.last_check_id):
        parts.append(_("Read from {} on {}.").format(archive_name(), format_moment(checked_at)))
    url = url_for(
        "pages.ad",
        advertiser_id=creative.advertiser_id,
        creative_id=creative.creative_id,
        _external=True,
    )
    return " ".join([*parts, url])


def _describe_attribution(stored: StoredAd) -> str:
    kind, advertiser = AD_KIND_LABELS[stored.ad.format], _advertiser_label(stored.ad)
    if stored.domain.advertiser_id:  # The ad is stored under its advertiser, not under a domain.
        return with_one_full_stop(_("{} by {}.").format(kind, advertiser))
    return with_one_full_stop(_("{} by {} for {}.").format(kind, advertiser, stored.domain))


def _describe_dates(first_shown: datetime, last_shown: datetime) -> str:
    first, last = shown_day(first_shown), shown_day(last_shown)
    if first == last:
        return _("Shown on {}.").format(first)
    return _("Shown between {} and {}.").format(first, last)


def _price_histories(stored: StoredAd) -> Sequence[tuple[OfferSteps, ReportPeriod]]:
    """Return the history of each price or discount in the ad, with the date range to chart.

    Only changes within a year of the ad's last day are included.
    """
    creative = stored.ad
    if creative.last_shown:
        last_day = archive_day(creative.last_shown)
    else:
        last_day = archive_today()
    period = ReportPeriod(last_day - ARCHIVE_RETENTION, last_day + ARCHIVE_RETENTION)
    histories = services().catalogue.read(read_steps_of_ad, stored, period)
    return [
        # Start 30 days before the first change, which is where the second amount begins.
        (steps, ReportPeriod(steps.shown[1].first_day - ACTIVE_PERIOD, steps.shown[-1].last_day))
        for steps in histories
    ]


def describe_impressions(shown: Impressions | None) -> str:
    """Format the archive's range of impressions, such as "1,000 to 2,000" or "up to 1,000"."""
    match shown:
        case Impressions(int(lower), int(upper)):
            return _("{} to {}").format(number(lower), number(upper))
        case Impressions(None, int(upper)):
            return _("up to {}").format(number(upper))
        case Impressions(int(lower), None):
            return _("{} or more").format(number(lower))
    return UNKNOWN


def _country_rows(details: AdDetails | None) -> Sequence[CountryRow]:
    if not (details and details.countries):
        return []
    rows = [
        CountryRow(
            name=country(code),
            exposure=exposure,
            impressions=_describe_exposure(exposure),
            first_day=describe_first_day(exposure),
        )
        for code, exposure in details.countries.items()
    ]
    return sorted(rows, key=lambda row: row.name)


def _describe_exposure(exposure: Exposure) -> str:
    """Return the impressions in a country, or the day on which the archive will publish them."""
    if exposure.impressions is None and exposure.count_due:
        return _("due on {}").format(day(exposure.count_due))
    return describe_impressions(exposure.impressions)


def _seen_platforms(stored: StoredAd) -> Sequence[str]:
    content = stored.content
    return [label for platform, label in PLATFORM_LABELS.items() if content.was_shown_in(platform)]


def _describe_platforms(details: AdDetails | None) -> Sequence[str]:
    """Return a line for each listed platform, the most used first."""
    impressions = details.platforms if details else {}
    lines = []
    for platform, count in sorted(impressions.items(), key=lambda item: -(item[1].lower or 0)):
        if count == Impressions():  # neither bound is known
            template = _("{}: possibly never")
        elif count.is_some:
            template = _("{}: {} times")
        else:
            template = _("{}: {} times, possibly never")
        lines.append(template.format(PLATFORM_LABELS[platform], describe_impressions(count)))
    return lines


def _targeting_labels(details: AdDetails | None, *, excluded: bool) -> Sequence[str]:
    if not details:
        return []
    criteria = details.audience_by(excluded=excluded)
    return [TARGETING_LABELS[criterion] for criterion in criteria]
