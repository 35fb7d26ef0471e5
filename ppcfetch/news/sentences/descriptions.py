"""Turn a news event into text and a link, for pages, feeds, notifications, exports and the API.

`describe` is the entry point. It delegates volume changes to `volume_changes`, and copy changes to
`copy_changes`. The other kinds are described here, as a prefix, a linked subject and a suffix: "New
advertiser:", "Summit", ", 14 ads since Thursday". In an `EventText` (a `line`), these three are
`event`, `subject` and `rest`. `event.news_kind` supplies each kind's default template and label.
"""

from collections.abc import Callable, Mapping
from dataclasses import replace
from datetime import date, datetime, timedelta

from babel.dates import format_date

from ppcfetch.ad_copy.keys import ocr_key
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.words import count_ads
from ppcfetch.days import RECENT_PERIOD, archive_day, archive_today
from ppcfetch.formatting import LOCALE, _, day, number, plural, sanitise_text
from ppcfetch.news.event import DetailedRow, Event
from ppcfetch.news.grouping.ranking import is_price_feed, is_summary, is_warning
from ppcfetch.news.sentences.copy_changes import describe_copy_change, with_folded
from ppcfetch.news.sentences.line import EventText, fill_template
from ppcfetch.news.sentences.volume_changes import describe_volume_change
from ppcfetch.news_kinds import Kind
from ppcfetch.verdicts import Verdict
from ppcfetch.verdicts.words import VERDICT_LABELS

MAX_WEEKDAY_AGE = timedelta(days=6)
"""A day up to this long ago is named by its weekday."""


def describe(event: DetailedRow, now: datetime | None = None) -> EventText:
    """Return the text of a news row.

    Without `now`, the text stays true at any later time, and the caller shows the event's date.
    """
    today = archive_day(now) if now else None
    if event.volume_change:
        line = describe_volume_change(
            event, event.volume_change, today or archive_today(), path_of(event)
        )
        return with_folded(line, event)
    build_line = (
        _copy_change_line if event.copy_change else _LINE_BUILDERS.get(event.kind, _ad_count_line)
    )
    line = build_line(event, today)
    return replace(
        line,
        is_warning=is_warning(event),
        label=line.label or line.event.removesuffix(":"),
        path=line.path or path_of(event),
    )


def name_day(when: date, today: date | None) -> str:
    """Format a day as "today", "Thursday" or "10 December"; as a full date if `today` is None."""
    if today is None:
        return day(when)
    if when == today:
        return _("today")
    if timedelta(0) < today - when <= MAX_WEEKDAY_AGE:
        return format_date(when, "EEEE", locale=LOCALE)
    return format_date(when, "d MMMM" if when.year == today.year else "d MMMM y", locale=LOCALE)


def since_tracking_began(began: date, today: date | None) -> str:
    """Say how far back a domain's news goes, for a user who requests a longer period."""
    return _("since {}, when tracking began").format(name_day(began, today))


def with_period(line: EventText, period: timedelta, last: date) -> EventText:
    """Append the period in which new ads were counted, such as " in the 7 days to <last>"."""
    return replace(line, rest=line.rest + _(" in the {} days to {}").format(period.days, day(last)))


def quote(ad: StoredAd | None) -> str:
    """Return an ad's headline or description; "" if the ad or its text is unknown."""
    return quote_words(ad.content.words.headline, ad.content.words.description) if ad else ""


def quote_words(headline: str | None, description: str | None) -> str:
    """Return an ad's headline on one line, or its description if it has no headline."""
    return sanitise_text(" ".join((headline or description or "").split()))


def still_shows(event: DetailedRow, ad: StoredAd) -> bool:
    """Return whether an ad's headline or description has an event's phrase, despite any edit."""
    ad_text = ad.content.words
    normalised_text = ocr_key(f"{ad_text.headline or ''} {ad_text.description or ''}")
    return all(ocr_key(part) in normalised_text for part in event.phrase.split(" - "))


def path_of(event: Event) -> str:
    """Return the URL path of the page of an event's domain, or of its followed advertiser."""
    section = "advertisers" if event.domain.advertiser_id else "domains"
    return f"/{section}/{event.domain.name}"


def _advertiser_line(event: DetailedRow, prefix: str, suffix: str, label: str = "") -> EventText:
    query = "" if event.domain.advertiser_id else f"?advertiser={event.advertiser_id}"
    return EventText(
        prefix,
        event.advertiser,
        suffix,
        advertiser_id=event.advertiser_id,
        label=label,
        path=f"{path_of(event)}{query}#ads",
    )


def _arrival_line(event: DetailedRow, today: date | None) -> EventText:
    ads = count_ads(event.ads)
    is_other = event.verdict is Verdict.OTHER
    if event.away_since:
        prefix = _("Somebody else pays again:") if is_other else _("Advertiser is back:")
        suffix = _(", {} after a pause since {}").format(ads, name_day(event.away_since, today))
    else:
        prefix = _("Somebody else pays:") if is_other else _default_prefix(event)
        suffix = _(", {} since {}").format(ads, name_day(event.day, today)) if today else f", {ads}"
    suffix += describe_later_ads(event)
    if is_other:
        return _advertiser_line(event, prefix, suffix, VERDICT_LABELS[Verdict.OTHER])
    return _advertiser_line(event, prefix, _verdict_suffix(event) + suffix)


def describe_later_ads(arrival: DetailedRow) -> str:
    """Return a suffix such as "; 3 more ads followed" for a new advertiser's row, or ""."""
    more = plural(arrival.later_ads, "; {} more ad followed", "; {} more ads followed")
    return more if arrival.later_ads else ""


def _gone_quiet_line(event: DetailedRow, _today: date | None) -> EventText:
    others = _(", while other accounts run ads") if event.running_ads else ""
    line = _advertiser_line(event, _default_prefix(event), _verdict_suffix(event) + others)
    # A quiet advertiser has no active ads, so link to all of its ads.
    return replace(line, path=line.path.replace("?", "?shown=all&"))


def _verdict_suffix(event: Event) -> str:
    return f" ({VERDICT_LABELS[event.verdict].lower()})" if event.verdict else ""


def _new_ads_line(event: DetailedRow, today: date | None) -> EventText:
    ads = plural(event.ads, "{} new ad", "{} new ads")
    if event.verdict is Verdict.OTHER:
        suffix = _(" has {}").format(ads) + date_if_late(event, today)
        return _advertiser_line(event, _("Somebody else:"), suffix)
    return EventText(
        "",
        ads,
        date_if_late(event, today),
        label=event.news_kind.label,
        path=f"{path_of(event)}?sort=newest#ads",
    )


def date_if_late(event: Event, today: date | None) -> str:
    """Return a suffix that dates new ads if all were over a week old when found; otherwise ""."""
    if event.position is None or archive_day(event.known_at) - event.day <= RECENT_PERIOD:
        return ""
    template = _(", first shown on {}") if event.ads == 1 else _(", the latest first shown on {}")
    return template.format(name_day(event.day, today))


def _wording_line(event: DetailedRow, prefix: str, suffix: str) -> EventText:
    """Describe a stored event that is about an ad's whole headline, and has no `copy_change`."""
    suffix += f" ({_coverage_caveat(event)})" if event.read_ads is not None else ""
    quotation = quote(next(iter(event.shown), None)) or _("(its words are not stored)")
    return EventText(prefix, quotation, suffix, path=_path_of_ad(event))


def _coverage_caveat(event: Event) -> str:
    return _("only about {} of the recent ads are read").format(number(event.read_ads))


def _path_of_ad(event: DetailedRow) -> str:
    ad = next((stored.ad for stored in event.shown), None)
    return f"/ads/{ad.advertiser_id}/{ad.creative_id}" if ad else ""


def _copy_change_line(event: DetailedRow, today: date | None) -> EventText:
    line = describe_copy_change(event, today or archive_today())
    # If only some ads were read, a seemingly new phrase may have run unnoticed in the others.
    if event.read_ads is not None and not event.old_phrase:
        line = replace(line, rest=f"{line.rest} ({_coverage_caveat(event)})")
    path = _path_of_ad(event)
    if is_summary(event):
        path = path_of(event) + ("/history" if is_price_feed(event) else "?shown=active#ads")
    elif path and event.old and event.old.ad.creative_id != event.shown[0].ad.creative_id:
        path += f"?before={event.old.ad.creative_id}"
    return replace(line, path=path)


def _new_wording_line(event: DetailedRow, _today: date | None) -> EventText:
    prefix = _("Now advertises:") if event.is_offer else _default_prefix(event)
    if event.old:
        prefix = _("Reworded:")
    return replace(_wording_line(event, prefix, f", {count_ads(event.ads)}"), was=quote(event.old))


def _changed_wording_line(event: DetailedRow, _today: date | None) -> EventText:
    prefix, suffix = _default_prefix(event), f", {count_ads(event.ads)}"
    if event.is_doubted:
        prefix = _("Perhaps changed:")
        suffix += _(" (a number was read from just one picture, and may be wrong)")
    return replace(_wording_line(event, prefix, suffix), was=quote(event.old))


def _ended_wording_line(event: DetailedRow, today: date | None) -> EventText:
    last = event.away_since
    suffix = _(", last shown {}").format(name_day(last, today)) if last else ""
    prefix = _("No longer advertises:") if event.is_offer else _default_prefix(event)
    return _wording_line(event, prefix, suffix)


def _ad_count_line(event: DetailedRow, _today: date | None) -> EventText:
    line = fill_template(
        event.news_kind.sentence, count_ads(event.ads), who=event.brand or event.title
    )
    names_brand = "{who}" in event.news_kind.sentence
    return replace(with_folded(line, event), label=event.news_kind.label, is_sentence=names_brand)


def _default_prefix(event: Event) -> str:
    """Return the text before the subject in the kind's template, such as "New advertiser:"."""
    return fill_template(event.news_kind.sentence, "").event


def _brand_finding_line(event: DetailedRow, _today: date | None) -> EventText:
    finding, path = event.finding, f"/brands/{event.domain.name}"
    if finding is None:
        return EventText(_default_prefix(event), event.title, path=path)
    quotation = f": “{finding.quotation}”" if finding.quotation else ""
    return EventText(
        _default_prefix(event), finding.label, f" {finding.claim}{quotation}", path=finding.path
    )


_LINE_BUILDERS: Mapping[Kind, Callable[[DetailedRow, date | None], EventText]] = {
    Kind.ADVERTISER_ACTIVE: _arrival_line,
    Kind.ADVERTISER_QUIET: _gone_quiet_line,
    Kind.NEW_ADS: _new_ads_line,
    Kind.WORDING_NEW: _new_wording_line,
    Kind.WORDING_CHANGED: _changed_wording_line,
    Kind.WORDING_ENDED: _ended_wording_line,
    Kind.BRAND: _brand_finding_line,
}
"""Builders for the kinds whose subject is not an ad count, or whose text depends on a verdict."""
