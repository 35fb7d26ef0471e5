"""The target of a check: a domain, or an advertiser as a whole.

An advertiser's ID takes the place of the domain, in `DomainName` and in every column `domain`. So
both kinds share fetches, budgets, watches and news, and an advertiser's ads never count for a
domain. The two cannot be confused: domains are stored in lower case.

An ad can therefore be stored twice: a query across domains needs `is_domain_sql`, and triggers keep
the copies' content equal.
"""

import re
from contextlib import suppress
from functools import lru_cache

from ppcfetch.domains.domain_name import MAX_LENGTH, DomainName
from ppcfetch.domains.link_wrappers import innermost
from ppcfetch.errors import InvalidAdvertiser, InvalidDomain
from ppcfetch.words import _

_ID = re.compile(r"AR[0-9]{20}")
_MEANT_AS_ID = re.compile(
    r"\W*(?:(?:https?://)?adstransparency\.google\.com/advertiser/(\w*)(?:\W.*)?|(AR\d\w*)\W*)",
    re.IGNORECASE | re.DOTALL,
)


def parse_target(text: str) -> DomainName:
    """Return the advertiser of an ID or of its link in the archive, or else the domain.

    Raises: InvalidDomain, or its subclass InvalidAdvertiser.
    """
    return DomainName.parse(text) if _meant_id(text) is None else parse_advertiser(text)


def parse_advertiser(text: str) -> DomainName:
    """Return the advertiser of an ID, or of a link to it or its ads. Raises: InvalidAdvertiser."""
    meant = (_meant_id(text) or "").upper()
    if not _ID.fullmatch(meant):
        raise InvalidAdvertiser(
            _(
                "That is not an advertiser’s ID. An ID is AR and 20 digits, as in the address of"
                " the advertiser’s page in Google’s archive."
            )
        )
    return DomainName(meant)


def _meant_id(text: str) -> str | None:
    if len(text) > MAX_LENGTH:
        return None
    found = _MEANT_AS_ID.fullmatch(text) or _MEANT_AS_ID.fullmatch(innermost(text.strip()))
    return found and (found[1] or found[2] or "")


def is_domain_sql(column: str) -> str:
    """Return the condition that a column holds a domain, for queries across all targets."""
    return f"NOT starts_with({column}, 'AR')"


def ads_once_sql(held: str) -> str:
    """Return the aggregate that counts one advertiser's ads in rows of `domain_advertisers`.

    Its own checks find the ads of its domains again, so the two are not added.
    """
    by_domain = f"sum({held}.ads) FILTER (WHERE {is_domain_sql(f'{held}.domain')})"
    return f"CAST(greatest({by_domain}, max({held}.ads), 0) AS bigint)"


@lru_cache(maxsize=4096)
def domain_in(*addresses: str | None) -> DomainName | None:
    """Return the domain of the first address that has one, such as ``Shop.example › Sale``."""  # noqa: RUF002
    for address in addresses:
        with suppress(InvalidDomain):
            domain = DomainName.parse((address or "").strip().partition(" ")[0][:MAX_LENGTH])
            if domain.has_real_ending:
                return domain
    return None
