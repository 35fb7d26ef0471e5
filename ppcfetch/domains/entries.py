"""Split a form's field into the domains and links that a user has typed or pasted.

Spaces, commas and semicolons separate the entries. However, a link's path or query may itself have
commas and semicolons, so `oak.example/tents,green.html` is one entry.
"""

import re
from collections.abc import Iterator
from contextlib import suppress

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import InvalidDomain
from ppcfetch.formatting import _

_ENTRY_PATTERN = re.compile(
    r"""
    (?:[^\s,;/?#]*//)?  # the scheme
    [^\s,;/?#]*         # the host
    (?:[/?#](?:         # the rest of a link, which includes
        [^\s,;]+
        | ;(?=\w+=)     # a parameter such as ;jsessionid=1,
        # and any separator that neither follows a slash nor comes before another link
        | (?<!/)[,;]++(?=\S)(?!\W?(?:https?://|www\.))
    )*+)?
    """,
    re.VERBOSE | re.IGNORECASE,
)


def split_entries(text: str) -> list[str]:
    """Return the domains and links of a text, as they were typed."""
    return [entry for entry in _ENTRY_PATTERN.findall(text) if entry]


def domains_inside_links(text: str) -> Iterator[DomainName]:
    """Yield each domain that may be either part of a link or an entry of its own.

    An example is `fir.example` in `oak.example/sale,fir.example`.
    """
    for entry in split_entries(text):
        for part in re.split("[,;]", entry)[1:]:
            with suppress(InvalidDomain):
                if "." in part and (domain := DomainName.parse(part)).has_real_ending:
                    yield domain


def describe_doubt(text: str) -> str | None:
    """Return a message for the user if `split_entries` may have hidden a domain in a link."""
    domain = next(domains_inside_links(text), None)
    message = _(
        "{} may be part of the link before it. If it is another domain, put a space before it."
        " Otherwise shorten the link to its domain."
    )
    return message.format(domain.unicode) if domain else None
