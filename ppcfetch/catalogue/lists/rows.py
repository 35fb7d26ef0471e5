"""The earlier name of `ppcfetch.following.rows`."""

from ppcfetch.following.rows import (
    ListedDomain,
    ListRows,
    Standing,
    domains_of_list,
    domains_shown_in,
    read_list_rows,
    with_countries,
)

__all__ = [
    "ListRows",
    "ListedDomain",
    "Standing",
    "domains_of_list",
    "domains_shown_in",
    "read_list_rows",
    "with_countries",
]
