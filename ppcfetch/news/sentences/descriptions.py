"""Turn a news row into text and a link, for pages, feeds, notifications, exports and the API.

A user reads "New advertiser: Summit, 14 ads since Thursday", and can click on "Summit". `describe`
returns that as an `EventText`, which has the words before the link (`prefix`), the link's text
(`subject`) and the words after it (`suffix`). Volume changes and copy changes have longer
sentences, which are written by `volume_changes` and `copy_changes`.

Throughout, `today` is None if the text is to be read at an unknown later time, as in a feed. Days
are then written as dates, never as "Thursday".
"""

from dataclasses import replace
from datetime import date, datetime, timedelta

from ppcfetch.ad_copy.keys import ocr_key
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.words import count_ads
from ppcfetch.days import RECENT_PERIOD, archive_day, archive_today
from ppcfetch.formatting import (
    _,
    day,
    day_in_pattern,
    day_in_words,
    number,
    plural,
    sanitise_text,
)
from ppcfetch.news.event import DetailedRow, Event
from ppcfetch.news.grouping.ranking import is_price_feed, is_summary, is_warning
from ppcfetch.news.sentences.copy_changes import describe_copy_change, with_expandable_list
from ppcfetch.news.sentences.line import EventText, fill_template
from ppcfetch.news.sentences.volume_changes import describe_volume_change
from ppcfetch.news_kinds import Kind
from ppcfetch.verdicts import Verdict
from ppcfetch.verdicts.words import VERDICT_LABELS

MAX_WEEKDAY_AGE = timedelta(days=6)


def describe(row: DetailedRow, now: datetime | None = None) -> EventText:
    """Return the text of a news row.

    Without `now`, the text stays true at any later time, and the caller shows the event's date.
    """
    today = archive_day(now) if now else None
    if row.volume_change:
        line = describe_volume_change(
            row, row.volume_change, today or archive_today(), path_of(row)
        )
        return with_expandable_list(line, row)

    if row.copy_change:
        line = _copy_change_line(row, today)
    elif row.kind is Kind.ADVERTISER_ACTIVE:
        line = _arrival_line(row, today)
    elif row.kind is Kind.ADVERTISER_QUIET:
        line = _gone_quiet_line(row)
    elif row.kind is Kind.NEW_ADS:
        line = _new_ads_line(row, today)
    elif row.kind in {Kind.WORDING_NEW, Kind.WORDING_CHANGED, Kind.WORDING_ENDED}:
        line = _headline_line(row, today)
    elif row.kind is Kind.BRAND:
        line = _brand_finding_line(row)
    else:
        line = _ad_count_line(row)
    return replace(
        line,
        is_warning=is_warning(row),
        label=line.label or line.prefix.removesuffix(":"),
        path=line.path or path_of(row),
    )


def name_day(when: date, today: date | None) -> str:
    """Format a day as "today", "Thursday" or "10 December"; as a full date if `today` is None."""
    if today is None:
        return day(when)
    if when == today:
        return _("today")
    if timedelta(0) < today - when <= MAX_WEEKDAY_AGE:
        return day_in_pattern(when, "EEEE")
    return day_in_words(when, today)


def since_tracking_began(began: date, today: date | None) -> str:
    """Say how far back a domain's news goes, for a user who requests a longer period."""
    return _("since {}, when tracking began").format(name_day(began, today))


def with_period(line: EventText, period: timedelta, last: date) -> EventText:
    """Append the period in which new ads were counted, such as " in the 7 days to <last>"."""
    return replace(
        line, suffix=line.suffix + _(" in the {} days to {}").format(period.days, day(last))
    )


def quote(ad: StoredAd | None) -> str:
    """Return an ad's headline or description; "" if the ad or its text is unknown."""
    if ad is None:
        return ""
    return quote_words(ad.content.words.headline, ad.content.words.description)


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
    if event.domain.advertiser_id:
        return f"/advertisers/{event.domain.name}"
    return f"/domains/{event.domain.name}"


def describe_later_ads(arrival: DetailedRow) -> str:
    """Return a suffix such as "; 3 more ads followed" for a new advertiser's row, or ""."""
    if not arrival.later_ads:
        return ""
    return plural(arrival.later_ads, "; {} more ad followed", "; {} more ads followed")


def date_if_late(event: Event, today: date | None) -> str:
    """Return a suffix that dates new ads if all were over a week old when found; otherwise ""."""
    if event.is_backfilled or archive_day(event.known_at) - event.day <= RECENT_PERIOD:
        return ""
    first_shown = name_day(event.day, today)
    if event.ads == 1:
        return _(", first shown on {}").format(first_shown)
    return _(", the latest first shown on {}").format(first_shown)


def _copy_change_line(row: DetailedRow, today: date | None) -> EventText:
    line = describe_copy_change(row, today or archive_today())
    # If only some ads were read, a seemingly new phrase may have run unnoticed in the others.
    if not row.old_phrase:
        line = replace(line, suffix=line.suffix + _coverage_caveat(row))

    if is_price_feed(row):
        return replace(line, path=f"{path_of(row)}/history")
    if is_summary(row):
        return replace(line, path=f"{path_of(row)}?shown=active#ads")
    path = _path_of_example_ad(row)
    if path and row.old_ad and row.old_ad.ad.creative_id != row.example_ads[0].ad.creative_id:
        path += f"?before={row.old_ad.ad.creative_id}"
    return replace(line, path=path)


def _arrival_line(row: DetailedRow, today: date | None) -> EventText:
    """Describe an advertiser that is new, or is back after a pause that began on `away_since`."""
    ads = count_ads(row.ads)
    if row.away_since:
        suffix = _(", {} after a pause since {}").format(ads, name_day(row.away_since, today))
    elif today:
        suffix = _(", {} since {}").format(ads, name_day(row.day, today))
    else:
        suffix = f", {ads}"
    suffix += describe_later_ads(row)

    if row.verdict is Verdict.OTHER:
        prefix = _("Somebody else pays:")
        if row.away_since:
            prefix = _("Somebody else pays again:")
        return replace(_advertiser_line(row, prefix, suffix), label=VERDICT_LABELS[Verdict.OTHER])
    prefix = _default_prefix(row)
    if row.away_since:
        prefix = _("Advertiser is back:")
    return _advertiser_line(row, prefix, _verdict_suffix(row) + suffix)


def _gone_quiet_line(row: DetailedRow) -> EventText:
    suffix = _verdict_suffix(row)
    if row.running_ads:
        suffix += _(", while other accounts run ads")
    # A quiet advertiser has no active ads, so link to all of its ads.
    return _advertiser_line(row, _default_prefix(row), suffix, ad_filter="shown=all&")


def _new_ads_line(row: DetailedRow, today: date | None) -> EventText:
    ads = plural(row.ads, "{} new ad", "{} new ads")
    when = date_if_late(row, today)
    if row.verdict is Verdict.OTHER:
        return _advertiser_line(row, _("Somebody else:"), _(" has {}").format(ads) + when)
    path = f"{path_of(row)}?sort=newest#ads"
    return EventText(prefix="", subject=ads, suffix=when, label=row.news_kind.label, path=path)


def _headline_line(row: DetailedRow, today: date | None) -> EventText:
    """Describe a stored event that is about an ad's whole headline, and has no `copy_change`."""
    prefix = _default_prefix(row)
    suffix = f", {count_ads(row.ads)}"
    old_headline = quote(row.old_ad)
    if row.kind is Kind.WORDING_NEW:
        if row.old_ad:
            prefix = _("Reworded:")
        elif row.is_offer:
            prefix = _("Now advertises:")
    elif row.kind is Kind.WORDING_CHANGED:
        if row.is_doubted:
            prefix = _("Perhaps changed:")
            suffix += _(" (a number was read from just one picture, and may be wrong)")
    else:  # The headline has ended.
        suffix = old_headline = ""
        if row.away_since:
            suffix = _(", last shown {}").format(name_day(row.away_since, today))
        if row.is_offer:
            prefix = _("No longer advertises:")

    headline = quote(row.example_ads[0]) if row.example_ads else ""
    return EventText(
        prefix=prefix,
        subject=headline or _("(its words are not stored)"),
        suffix=suffix + _coverage_caveat(row),
        was=old_headline,
        path=_path_of_example_ad(row),
    )


def _brand_finding_line(row: DetailedRow) -> EventText:
    prefix, finding = _default_prefix(row), row.finding
    if finding is None:
        return EventText(prefix=prefix, subject=row.title, path=f"/brands/{row.domain.name}")
    suffix = f" {finding.claim}"
    if finding.quotation:
        suffix += f": “{finding.quotation}”"
    return EventText(prefix=prefix, subject=finding.label, suffix=suffix, path=finding.path)


def _ad_count_line(row: DetailedRow) -> EventText:
    template = row.news_kind.sentence
    line = fill_template(template, count_ads(row.ads), who=row.brand or row.title)
    line = with_expandable_list(line, row)
    return replace(line, label=row.news_kind.label, is_sentence="{who}" in template)


def _advertiser_line(
    row: DetailedRow, prefix: str, suffix: str, *, ad_filter: str = ""
) -> EventText:
    """Return a text that links to an advertiser's ads. `ad_filter` begins the link's query."""
    path = path_of(row)
    if not row.domain.advertiser_id:
        path += f"?{ad_filter}advertiser={row.advertiser_id}"
    return EventText(
        prefix=prefix,
        subject=row.advertiser,
        suffix=suffix,
        advertiser_id=row.advertiser_id,
        path=f"{path}#ads",
    )


def _default_prefix(event: Event) -> str:
    """Return the text before the subject in the kind's template, such as "New advertiser:"."""
    return fill_template(event.news_kind.sentence, "").prefix


def _verdict_suffix(event: Event) -> str:
    if not event.verdict:
        return ""
    return f" ({VERDICT_LABELS[event.verdict].lower()})"


def _coverage_caveat(event: Event) -> str:
    """Return a suffix which says that only some ads had their text read; "" if all did."""
    if event.read_ads is None:
        return ""
    caveat = _("only about {} of the recent ads are read").format(number(event.read_ads))
    return f" ({caveat})"


def _path_of_example_ad(row: DetailedRow) -> str:
    if not row.example_ads:
        return ""
    ad = row.example_ads[0].ad
    return f"/ads/{ad.advertiser_id}/{ad.creative_id}"
