"""Requests and parsers for two endpoints of Google's ad archive: profiles and name suggestions.

A profile describes the advertiser with a given ID. Suggestions are the advertisers and domains
whose names contain a search text. The private structs give names to the numbered keys of the
archive's JSON. The paid providers' parsers reuse the validation helpers at the end.

The shared decoders count oddities in an `Anomalies` object. Here those counts are discarded.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from functools import partial

import msgspec
from msgspec import field

from ppcfetch.archive.ad import Advertiser
from ppcfetch.archive.suggestions import SUGGESTION_LIMIT, SuggestedAdvertiser, Suggestions
from ppcfetch.archive.wire.anomalies import Anomalies
from ppcfetch.archive.wire.page import raise_for_error_body, read_total
from ppcfetch.archive.wire.request import WireRequest, encode_form
from ppcfetch.archive.wire.response import decode, decode_as
from ppcfetch.archive.wire.rows import ADVERTISER_ID_PATTERN, MAX_NAME_LENGTH
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import ArchiveUnreadable, InvalidDomain

ADVERTISER_PATH = "/anji/_/rpc/LookupService/GetAdvertiserById?authuser=0"
SUGGESTIONS_PATH = "/anji/_/rpc/SearchService/SearchSuggestions?authuser=0"

_COMMERCIAL_FILTER = {"1": 1}
"""Selects commercial ads (topic 1) rather than political ads."""
_POLITICAL_TOPIC = 2
_VERIFIED_STATUS = 1
_COUNTRY_CODE_PATTERN = re.compile(r"[A-Z]{2}")


class _Identity(msgspec.Struct):
    legal_name: str | None = field(name="1", default=None)
    status: int | None = field(name="4", default=None)


class _Profile(msgspec.Struct):
    id: str | None = field(name="1", default=None)
    name: str | None = field(name="2", default=None)
    country: str | None = field(name="3", default=None)
    identity: _Identity | None = field(name="9", default=None)
    topics: list[int] | None = field(name="15", default=None)


class _ProfileResponse(msgspec.Struct):
    profile: _Profile | None = field(name="1", default=None)


class _Range(msgspec.Struct):
    lower: str | None = field(name="1", default=None)
    upper: str | None = field(name="2", default=None)


class _AdCount(msgspec.Struct):
    ads: _Range | None = field(name="2", default=None)


class _Account(msgspec.Struct):
    name: str | None = field(name="1", default=None)
    id: str = field(name="2", default="")
    country: str | None = field(name="3", default=None)
    size: _AdCount | None = field(name="4", default=None)


class _Site(msgspec.Struct):
    domain: str = field(name="1", default="")


class _Suggestion(msgspec.Struct):
    account: _Account | None = field(name="1", default=None)
    site: _Site | None = field(name="2", default=None)


class _SuggestionsResponse(msgspec.Struct):
    """The suggestions. Key 3 is ignored: it looks like a cursor, but complete lists have it."""

    items: list[_Suggestion | None] | None = field(name="1", default=None)


def advertiser_request(advertiser_id: str) -> WireRequest[Advertiser | None]:
    """Build the request for an advertiser's profile."""
    form = encode_form({"1": advertiser_id, "3": _COMMERCIAL_FILTER})
    return WireRequest(ADVERTISER_PATH, form, partial(read_advertiser, advertiser_id=advertiser_id))


def read_advertiser(body: bytes, *, advertiser_id: str) -> Advertiser | None:
    """Parse a profile. Return None for ``{}``: the ID is unknown, or we are blocked.

    Raises: ArchiveUnavailable, ArchiveThrottled, ArchiveRejected, ArchiveChanged.
    """
    profile = decode_as(_ProfileResponse, body, Anomalies()).profile
    if profile is None:
        raise_for_error_body(decode(body, Anomalies()))
        return None
    if profile.id != advertiser_id:
        raise ArchiveUnreadable("the archive's answer is about another advertiser", field="1.1")
    identity = profile.identity or _Identity()
    return Advertiser(
        advertiser_id,
        sanitise_name(profile.name),
        country_code(profile.country),
        legal_name=sanitise_name(identity.legal_name),
        is_verified=identity.status == _VERIFIED_STATUS,
        is_political=_POLITICAL_TOPIC in (profile.topics or ()),
    )


def suggestions_request(text: str) -> WireRequest[Suggestions | None]:
    """Build the request for advertisers and domains whose names contain `text`."""
    request = {"1": text, "2": SUGGESTION_LIMIT, "3": SUGGESTION_LIMIT, "5": _COMMERCIAL_FILTER}
    return WireRequest(SUGGESTIONS_PATH, encode_form(request), read_suggestions)


def read_suggestions(body: bytes) -> Suggestions | None:
    """Parse name suggestions. Return None for ``{}``: nothing matches, or we are blocked.

    Raises: ArchiveUnavailable, ArchiveThrottled, ArchiveRejected, ArchiveChanged.
    """
    items = decode_as(_SuggestionsResponse, body, Anomalies()).items
    if not items:
        raise_for_error_body(decode(body, Anomalies()))
        return None
    accounts = [_parse_account(item.account) for item in items if item and item.account]
    sites = [item.site.domain for item in items if item and item.site and item.site.domain]
    return build_suggestions(accounts, sites, limit=SUGGESTION_LIMIT)


def build_suggestions(
    accounts: Sequence[SuggestedAdvertiser], sites: Sequence[str], *, limit: int
) -> Suggestions:
    """Return the valid, distinct entries among the first `limit` advertisers and domains.

    Raises: ArchiveUnreadable if both lists are empty, or if all advertisers have malformed IDs.
    """
    accounts, sites = accounts[:limit], sites[:limit]
    advertisers = {
        account.advertiser_id: account
        for account in accounts
        if ADVERTISER_ID_PATTERN.fullmatch(account.advertiser_id)
    }
    is_empty = not accounts and not sites
    has_only_malformed_ids = bool(accounts) and not advertisers
    if is_empty or has_only_malformed_ids:
        raise ArchiveUnreadable("the archive's suggestions cannot be read", field="1[0]")
    return Suggestions(
        tuple(advertisers.values()),
        tuple(dict.fromkeys(_valid_domains(sites))),
        truncated=len(accounts) == limit or len(sites) == limit,
    )


def suggested_advertiser(
    advertiser_id: str | None,
    name: str | None,
    country: str | None,
    size: tuple[str | None, str | None],
) -> SuggestedAdvertiser:
    """Build a suggestion, replacing invalid values with None. The ID is validated later.

    `size` is the lower and upper bound of the advertiser's number of ads.
    """
    total = read_total(*size, Anomalies())
    ad_range = (total.lower, total.upper) if total else (None, None)
    return SuggestedAdvertiser(
        advertiser_id or "", sanitise_name(name), country_code(country), *ad_range
    )


def _parse_account(account: _Account) -> SuggestedAdvertiser:
    ad_range = _Range()
    if account.size and account.size.ads:
        ad_range = account.size.ads
    return suggested_advertiser(
        account.id, account.name, account.country, (ad_range.lower, ad_range.upper)
    )


def _valid_domains(names: Iterable[str]) -> Iterator[str]:
    for name in names:
        with suppress(InvalidDomain):
            yield DomainName.parse(name).name


def sanitise_name(name: str | None) -> str | None:
    """Truncate a name and drop characters that PostgreSQL cannot store; None if empty."""
    return Anomalies().text(name or "", max_length=MAX_NAME_LENGTH, name="name") or None


def country_code(code: str | None) -> str | None:
    """Return `code` if it looks like an ISO country code, otherwise None."""
    if code and _COUNTRY_CODE_PATTERN.fullmatch(code):
        return code
    return None
