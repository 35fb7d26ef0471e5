"""Read the file of a replay. Each line is a JSON object: a listing, or an ad with words.

A listing is what the archive listed for a shop on one day:

    {"shop": "oak", "listed_on": "2026-03-02", "ads": [[7, "video", "2026-02-01", "2026-03-01", 9]]}

Its ads are number, format, first day, last day, and days shown or null. Ads belong to one account
if `number // 10000` is the same. With `"changes_only": true` it holds only the ads that differ from
the shop's previous complete listing, and in `gone` the numbers that have left. `"complete": false`
is a list that ends early. A day has one check, which gets the first of that day's listings.

An ad is listed on every day from its first one until its shop's latest `as_of` or `last_shown`:

    {"domain": "oak", "headline": "Sofas From £599", "first_shown": "2026-02-01"}

`_AdLine` has its other fields. Unknown fields are ignored, and `oak` stands for `oak.example`.
"""

import json
from collections import defaultdict
from dataclasses import dataclass
from datetime import date, timedelta

import msgspec
from msgspec.structs import replace

from fixtures.emulator.listings import AdNumber, DaysShown, DomainListing, Format, ListedAd
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import PpcFetchError

_ADS_OF_AN_ACCOUNT = 10_000
_DAYS_OF_ADS = 35
_UNDATED_AGE = timedelta(days=90)
_EARLIEST_END = date(2023, 1, 1)
"""A file that ends before this has ads from before the archive's records."""
_YEARS = range(2000, 2100)


class ReplayError(Exception):
    """The file, or what was chosen from it, cannot be replayed."""


class _ListingLine(msgspec.Struct):
    shop: str
    listed_on: date
    ads: list[tuple[AdNumber, Format, date, date, DaysShown | None]]
    complete: bool = True
    changes_only: bool = False
    gone: tuple[int, ...] = ()
    set: str | None = None


class _AdLine(msgspec.Struct):
    domain: str
    headline: str | None
    description: str | None = None
    links: tuple[str, ...] | None = None
    other_titles: tuple[str, ...] | None = None
    """Another name for `links`."""
    advertiser: str | None = None
    format: Format = "text"
    first_shown: date | None = None
    """By default 90 days before the last day."""
    last_shown: date | None = None
    """By default the ad still runs."""
    as_of: date | None = None
    set: str | None = None
    """A name by which several shops can be chosen."""


@dataclass(frozen=True)
class Shop:
    domain: str
    listings: dict[date, DomainListing]
    moved: timedelta = timedelta(0)
    """What was added to the dates of the file."""


def read_shops(path, *, today, chosen=(), days=None):
    """Return the chosen shops of a file, moved in time so that all end on the same day.

    `days` limits how long before that day the listings begin.
    """
    shops = [
        _read_shop(domain, lines, today, days)
        for domain, lines in _choose(_read_lines(path), chosen).items()
    ]
    end = max(max(shop.listings) for shop in shops)
    end = end if _EARLIEST_END <= end <= today else today
    return [_move(shop, end, days) for shop in shops]


def domain_of(name):
    return DomainName.parse(name if "." in name else f"{name.strip()}.example").name


def _read_lines(path):
    """Return the lines of each domain, by their numbers."""
    content, shops = path.read_bytes(), defaultdict(dict)
    try:
        text = content.decode(json.detect_encoding(content))
    except UnicodeDecodeError:
        raise ReplayError("this is not text in UTF-8 or UTF-16") from None
    for number, line in enumerate(text.replace("\r\n", "\n").replace("\r", "\n").split("\n"), 1):
        if line.strip():
            try:
                name, parsed = _parse(line.strip())
                shops[domain_of(name)][number] = parsed
            except (ValueError, RecursionError, msgspec.MsgspecError, PpcFetchError) as error:
                raise ReplayError(f"line {number}: {error}") from None
    if not shops:
        raise ReplayError("the file is empty")
    return shops


def _parse(text):
    fields = msgspec.json.decode(text, type=dict)
    if "shop" in fields:
        line = msgspec.convert(fields, _ListingLine)
        for _, _, first, last, _ in line.ads:
            _check_dates(first_shown=first, last_shown=last, listed_on=line.listed_on)
        return line.shop, line
    if "domain" in fields:
        line = msgspec.convert(fields, _AdLine)
        _check_dates(first_shown=line.first_shown, last_shown=line.last_shown, as_of=line.as_of)
        return line.domain, line
    raise ValueError("expected a listing, which has `shop`, or an ad, which has `domain`")


def _check_dates(**dates):
    given = [day for day in dates.values() if day]
    if given != sorted(given) or any(day.year not in _YEARS for day in given):
        named = ", ".join(f"{name} {day}" for name, day in dates.items() if day)
        raise ValueError(f"these dates must be in order, and of this century: {named}")


def _choose(shops, chosen):
    names = {
        domain: {domain, domain.removesuffix(".example"), *(one.set for one in lines.values())}
        for domain, lines in shops.items()
    }
    if unknown := sorted(set(chosen).difference(*names.values())):
        raise ReplayError(f"no shop or set is called {unknown[0]}; there are {', '.join(shops)}")
    return {domain: shops[domain] for domain in shops if not chosen or names[domain] & set(chosen)}


def _read_shop(domain, lines, today, days):
    kinds = set(map(type, lines.values()))
    if len(kinds) > 1:
        raise ReplayError(f"{domain} has both listings and single ads")
    if kinds == {_ListingLine}:
        return Shop(domain, _expand_listings(domain, lines))
    days = _DAYS_OF_ADS if days is None else days
    return Shop(domain, _list_ads(domain, list(lines.values()), today, days))


def _expand_listings(domain, lines):
    listings, complete = {}, None
    for number, line in sorted(lines.items(), key=lambda pair: pair[1].listed_on):
        if line.changes_only and complete is None:
            raise ReplayError(f"line {number}: `changes_only` needs an earlier complete listing")
        ads = dict(complete) if line.changes_only else {}
        for gone in line.gone:
            if not ads.pop(gone, None):
                raise ReplayError(f"line {number}: ad {gone} is `gone`, but was not listed")
        ads |= {row[0]: _listed_ad(domain, row) for row in line.ads}
        complete = ads if line.complete else complete
        # The file does not say how long a cut list was. It is taken to lack at least half.
        withheld = 0 if line.complete else max(len(complete or ()) - len(ads), len(ads))
        listing = DomainListing(domain=domain, ads=tuple(ads.values()), withheld=withheld)
        listings.setdefault(line.listed_on, listing)
    return listings


def _listed_ad(domain, row):
    number, form, first, last, days = row
    account = number // _ADS_OF_AN_ACCOUNT
    return ListedAd(
        number=number,
        advertiser=_brand_of(domain) + ("" if account == 1 else f" Account {account}"),
        format=form,
        first_day=first,
        last_day=last,
        days_shown=days,
    )


def _list_ads(domain, lines, today, days):
    """Return the daily listings of dated ads. Ads without any dates make a single listing."""
    dates = [day for one in lines for day in (one.first_shown, one.last_shown, one.as_of) if day]
    end = max(dates, default=today)
    ads = [
        ListedAd(
            number=number,
            advertiser=line.advertiser or _brand_of(domain),
            format=line.format,
            first_day=line.first_shown or (line.last_shown or end) - _UNDATED_AGE,
            last_day=line.last_shown or end,
            headline=line.headline or "",
            description=line.description or "",
            links=line.links or line.other_titles or (),
        )
        for number, line in enumerate(lines)
    ]
    listings = {}
    for age in range(min(days, (end - min(dates, default=end)).days), -1, -1):
        day = end - timedelta(age)
        begun = (replace(ad, last_day=min(ad.last_day, day)) for ad in ads if ad.first_day <= day)
        listings[day] = DomainListing(domain=domain, ads=tuple(begun))
    return listings


def _brand_of(domain):
    return domain.partition(".")[0].replace("-", " ").title()


def _move(shop, end, days):
    by = end - max(shop.listings)

    def move(ad):
        return replace(ad, first_day=ad.first_day + by, last_day=ad.last_day + by) if by else ad

    listings = {
        day + by: replace(listing, ads=tuple(map(move, listing.ads)))
        for day, listing in shop.listings.items()
        if days is None or (end - by - day).days <= days
    }
    return Shop(shop.domain, listings, by)
