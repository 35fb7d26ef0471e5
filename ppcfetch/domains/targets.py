"""Parse targets: a target is the domain or the advertiser whose ads a check downloads.

An advertiser's ID (AR and 20 digits) takes the place of the domain, in `DomainName` and in every
`domain` column. So both kinds use the same code for checks, budgets, watches and news, and an
advertiser's ads never count towards a domain. They cannot clash: domains are stored in lower case.

An ad can therefore be stored twice. A query across domains needs `is_domain_sql`, and triggers keep
the copies' content equal.
"""

import re
from contextlib import suppress
from functools import lru_cache
from string.templatelib import Template

from ppcfetch.domains.domain_name import MAX_LENGTH, DomainName
from ppcfetch.domains.link_wrappers import innermost_link
from ppcfetch.errors import InvalidAdvertiser, InvalidDomain
from ppcfetch.formatting import _

_ID_PATTERN = re.compile(r"AR[0-9]{20}")
_ID_LIKE_PATTERN = re.compile(
    r"\W*(?:(?:https?://)?adstransparency\.google\.com/advertiser/(\w*)(?:\W.*)?|(AR\d\w*)\W*)",
    re.IGNORECASE | re.DOTALL,
)


def parse_target(text: str) -> DomainName:
    """Parse an advertiser's ID, a link to an advertiser in Google's ad archive, or a domain.

    Raises: InvalidDomain, or its subclass InvalidAdvertiser.
    """
    return DomainName.parse(text) if _candidate_id(text) is None else parse_advertiser(text)


def parse_advertiser(text: str) -> DomainName:
    """Parse an advertiser's ID, or a link to its page or ads. Raises: InvalidAdvertiser."""
    advertiser_id = (_candidate_id(text) or "").upper()
    if not _ID_PATTERN.fullmatch(advertiser_id):
        raise InvalidAdvertiser(
            _(
                "That is not an advertiser’s ID. An ID is AR and 20 digits, as in the address of"
                " the advertiser’s page in Google’s archive."
            )
        )
    return DomainName(advertiser_id)


def _candidate_id(text: str) -> str | None:
    """Return what looks intended as an advertiser ID, even if malformed; otherwise None."""
    if len(text) > MAX_LENGTH:
        return None
    match = _ID_LIKE_PATTERN.fullmatch(text) or _ID_LIKE_PATTERN.fullmatch(
        innermost_link(text.strip())
    )
    return match and (match[1] or match[2] or "")


def is_domain_sql(column: Template) -> Template:
    """Return the condition that a column holds a domain, for queries across all targets."""
    return t"NOT starts_with({column}, 'AR')"


def ads_once_sql(alias: Template) -> Template:
    """Return an SQL aggregate that counts one advertiser's ads without duplicates.

    `alias` names the table `domain_advertisers`. A check of the advertiser finds the same ads as
    the checks of its domains, so the larger count is used instead of the sum.
    """
    by_domain = t"sum({alias}.ads) FILTER (WHERE {is_domain_sql(t'{alias}.domain')})"
    return t"CAST(greatest({by_domain}, max({alias}.ads), 0) AS bigint)"


@lru_cache(maxsize=4096)
def domain_in(*addresses: str | None) -> DomainName | None:
    """Return the domain of the first address that has one, such as ``Shop.example › Sale``."""  # noqa: RUF002
    for address in addresses:
        with suppress(InvalidDomain):
            domain = DomainName.parse((address or "").strip().partition(" ")[0][:MAX_LENGTH])
            if domain.has_real_ending:
                return domain
    return None
