"""Requests for an advertiser by its ID and for suggestions by name, and their answers."""

import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from functools import partial

import msgspec
from msgspec import field

from ppcfetch.archive.ad import Advertiser
from ppcfetch.archive.suggestions import LIMIT, SuggestedAdvertiser, Suggestions
from ppcfetch.archive.wire.anomalies import Anomalies
from ppcfetch.archive.wire.answer import decode, decode_as
from ppcfetch.archive.wire.page import read_total, refuse_error
from ppcfetch.archive.wire.question import Question, form
from ppcfetch.archive.wire.rows import ADVERTISER, MAX_NAME_LENGTH
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import ArchiveUnreadable, InvalidDomain

ADVERTISER_PATH = "/anji/_/rpc/LookupService/GetAdvertiserById?authuser=0"
SUGGESTIONS_PATH = "/anji/_/rpc/SearchService/SearchSuggestions?authuser=0"

_COMMERCIAL = {"1": 1}
_POLITICAL = 2
_VERIFIED = 1
_COUNTRY = re.compile(r"[A-Z]{2}")


class _Identity(msgspec.Struct):
    legal_name: str | None = field(name="1", default=None)
    status: int | None = field(name="4", default=None)


class _Profile(msgspec.Struct):
    id: str | None = field(name="1", default=None)
    name: str | None = field(name="2", default=None)
    country: str | None = field(name="3", default=None)
    identity: _Identity | None = field(name="9", default=None)
    topics: list[int] | None = field(name="15", default=None)


class _ProfileAnswer(msgspec.Struct):
    profile: _Profile | None = field(name="1", default=None)


class _Range(msgspec.Struct):
    lower: str | None = field(name="1", default=None)
    upper: str | None = field(name="2", default=None)


class _Size(msgspec.Struct):
    ads: _Range | None = field(name="2", default=None)


class _Account(msgspec.Struct):
    name: str | None = field(name="1", default=None)
    id: str = field(name="2", default="")
    country: str | None = field(name="3", default=None)
    size: _Size | None = field(name="4", default=None)


class _Site(msgspec.Struct):
    domain: str = field(name="1", default="")


class _Item(msgspec.Struct):
    account: _Account | None = field(name="1", default=None)
    site: _Site | None = field(name="2", default=None)


class _SuggestionsAnswer(msgspec.Struct):
    """Key 3 looks like a cursor, but it also comes with complete lists."""

    items: list[_Item | None] | None = field(name="1", default=None)


def advertiser_of(advertiser_id: str) -> Question[Advertiser | None]:
    """Return what requests an advertiser's profile."""
    request = form({"1": advertiser_id, "3": _COMMERCIAL})
    return Question(ADVERTISER_PATH, request, partial(read_advertiser, advertiser_id=advertiser_id))


def read_advertiser(body: bytes, *, advertiser_id: str) -> Advertiser | None:
    """Return the advertiser in an answer; None if it is ``{}``: an unknown ID, or a silent block.

    Raises: ArchiveUnavailable, ArchiveThrottled, ArchiveRejected, ArchiveChanged.
    """
    profile = decode_as(_ProfileAnswer, body, Anomalies()).profile
    if profile is None:
        refuse_error(decode(body, Anomalies()))
        return None
    if profile.id != advertiser_id:
        raise ArchiveUnreadable("the archive's answer is about another advertiser", field="1.1")
    identity = profile.identity or _Identity()
    return Advertiser(
        advertiser_id,
        stored_name(profile.name),
        country_code(profile.country),
        legal_name=stored_name(identity.legal_name),
        is_verified=identity.status == _VERIFIED,
        is_political=_POLITICAL in (profile.topics or ()),
    )


def suggestions_for(text: str) -> Question[Suggestions | None]:
    """Return what requests the advertisers and domains whose names contain a text."""
    request = form({"1": text, "2": LIMIT, "3": LIMIT, "5": _COMMERCIAL})
    return Question(SUGGESTIONS_PATH, request, read_suggestions)


def read_suggestions(body: bytes) -> Suggestions | None:
    """Return the well-formed suggestions; None for ``{}``: there are none, or a silent block.

    Raises: ArchiveUnavailable, ArchiveThrottled, ArchiveRejected, ArchiveChanged.
    """
    items = decode_as(_SuggestionsAnswer, body, Anomalies()).items
    if not items:
        refuse_error(decode(body, Anomalies()))
        return None
    accounts = [_suggested(item.account) for item in items if item and item.account]
    sites = [item.site.domain for item in items if item and item.site and item.site.domain]
    return suggestions_of(accounts, sites, limit=LIMIT)


def suggestions_of(
    accounts: Sequence[SuggestedAdvertiser], sites: Sequence[str], *, limit: int
) -> Suggestions:
    """Return those that are well-formed, of up to `limit` each. Raises: ArchiveUnreadable."""
    accounts, sites = accounts[:limit], sites[:limit]
    advertisers = {
        one.advertiser_id: one for one in accounts if ADVERTISER.fullmatch(one.advertiser_id)
    }
    if not advertisers and (accounts or not sites):
        raise ArchiveUnreadable("the archive's suggestions cannot be read", field="1[0]")
    return Suggestions(
        tuple(advertisers.values()),
        tuple(dict.fromkeys(_domains(sites))),
        truncated=limit in {len(accounts), len(sites)},
    )


def suggested_advertiser(
    advertiser_id: str | None,
    name: str | None,
    country: str | None,
    size: tuple[str | None, str | None],
) -> SuggestedAdvertiser:
    """Return a suggestion without its impossible values; the ID is not checked yet."""
    total = read_total(*size, Anomalies())
    ads = (total.lower, total.upper) if total else (None, None)
    return SuggestedAdvertiser(advertiser_id or "", stored_name(name), country_code(country), *ads)


def _suggested(account: _Account) -> SuggestedAdvertiser:
    ads = (account.size.ads if account.size else None) or _Range()
    return suggested_advertiser(account.id, account.name, account.country, (ads.lower, ads.upper))


def _domains(names: Iterable[str]) -> Iterator[str]:
    for name in names:
        with suppress(InvalidDomain):
            yield DomainName.parse(name).name


def stored_name(name: str | None) -> str | None:
    """Return a name as it can be stored, or None if nothing is left of it."""
    return Anomalies().text(name or "", longest=MAX_NAME_LENGTH, name="name") or None


def country_code(code: str | None) -> str | None:
    """Return a text if it looks like an ISO code, else None."""
    return code if code and _COUNTRY.fullmatch(code) else None
