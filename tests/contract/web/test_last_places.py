"""What a person may have of a kind: requests that meet cannot exceed it."""

from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

import pytest

from ppcfetch.accounts.keys import MAX_KEYS
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow
from ppcfetch.lists.lists import MAX_LISTS
from ppcfetch.notifications.subscriptions import MAX_SUBSCRIPTIONS, SubscriptionOptions
from ppcfetch.watches.watches import MAX_WATCHES
from ppcfetch.wiring.site import Services
from tests.support.site import ADA, Site

AT_ONCE = 8

PLACES: dict[str, tuple[int, str, Callable[[Services, int], object]]] = {
    "api_keys": (
        MAX_KEYS,
        "(user_id, name, prefix, key_hash) SELECT 7, n, n, CAST(CAST(n AS text) AS bytea)",
        lambda of_site, n: of_site.keys.create(ADA.id, str(n), may_request=False),
    ),
    "lists": (
        MAX_LISTS,
        "(user_id, name) SELECT 7, 'old ' || n",
        lambda of_site, n: of_site.lists.create(ADA.id, str(n)),
    ),
    "subscriptions": (
        MAX_SUBSCRIPTIONS,
        "(user_id, channel, address, rhythm, stop_token) SELECT 7, 'mail', '', 'daily', n",
        lambda of_site, _: of_site.subscriptions.add(ADA.id, SubscriptionOptions()),
    ),
    "watches": (
        MAX_WATCHES,
        "(user_id, domain) SELECT 7, 'old-' || n || '.example'",
        lambda of_site, n: of_site.watches.add(ADA.id, DomainName(f"{n}.example")),
    ),
}
"""By table: how many there may be, how old ones are stored, and how one is added."""


@pytest.mark.quick_cases("subscriptions")
@pytest.mark.parametrize("table", PLACES)
def test_only_one_of_several_requests_takes_the_last_place(
    site: Site, threads: ThreadPoolExecutor, table: str
) -> None:
    most, old, add = PLACES[table]
    site.run(f"INSERT INTO {table} {old} FROM generate_series(1, :count) n", count=most - 1)

    asked = [threads.submit(add, site.services, number) for number in range(AT_ONCE)]

    refused = [one.exception() for one in asked if one.exception()]
    assert [type(one) for one in refused] == [NotAllowedNow] * (AT_ONCE - 1)
    assert len(site.run(f"SELECT FROM {table}")) == most
