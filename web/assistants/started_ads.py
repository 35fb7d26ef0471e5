"""Tell an assistant which of a domain's ads began in a period, for the tool `list_ads`.

Ada asks whether a rival launched anything in December. A period on the site selects the ads that
were shown in it, and most of those may be years old. Here it selects ads by their first day.
"""

from collections.abc import Sequence
from datetime import date, timedelta

from ppcfetch.catalogue.ads import newest_ads
from ppcfetch.catalogue.coverage import StartedAds
from ppcfetch.catalogue.extent import Extent, format_minimum
from ppcfetch.catalogue.figures import Bounds
from ppcfetch.catalogue.period import Period
from ppcfetch.catalogue.views import AdQuery, AdSort, DomainQuery, Outline
from ppcfetch.catalogue.words import FORMAT_LABELS, count_ads
from ppcfetch.formatting import number, plural
from web.http.visitor import services

MAX_STARTED_ADS = 2_000
"""The words of at most this many ads are listed. All of them are counted."""


def read_started_outlines(query: DomainQuery) -> list[Outline]:
    """Return up to `MAX_STARTED_ADS` ads that began in the query's period, the latest first."""
    bounds = Bounds()
    if query.period.start:
        bounds = Bounds(first_after=query.period.start - timedelta.resolution)
    by_start = AdQuery(query.domain, query.format, query.advertiser_id, AdSort.FIRST_SHOWN, bounds)
    ads = services().catalogue.read(newest_ads, by_start, MAX_STARTED_ADS, before=query.period.end)
    return [Outline.of(stored) for stored in ads if stored.ad.first_shown]


def describe_started(started: StartedAds, period: Period, extent: Extent) -> str:
    """Return a line such as "Ads that began in this period: 10 (8 text, 2 video)."."""
    # A period without a last day means "as far as is known", unless it begins later than that.
    latest_day = period.last or period.first or date.min
    has_unknown_days = extent.known_until is None or latest_day > extent.known_until
    count = format_minimum(started.total, is_lower_bound=extent.is_lower_bound or has_unknown_days)
    line = f"Ads that began in this period: {count}"
    if started.total:
        formats = [
            f"{number(ads)} {FORMAT_LABELS[kind]}" for kind, ads in started.by_format.items()
        ]
        line += f" ({', '.join(formats)})"
    if started.undated:
        line += plural(
            started.undated,
            ". {} ad has no known first day, and is not among them",
            ". {} ads have no known first day, and are not among them",
        )
    return f"{line}."


def describe_listed(started: StartedAds, outlines: Sequence[Outline]) -> list[str]:
    """Say which of the ads that began are missing from the list of their words."""
    if not outlines:
        return []
    lines = []
    if started.total > len(outlines):
        lines.append(
            f"Only the {number(len(outlines))} that began last are listed. For the others, ask for"
            " a shorter period."
        )
    with_words = sum(outline.has_words for outline in outlines)
    lines.append(f"Words known for {number(with_words)} of {count_ads(len(outlines))}.")
    return lines
