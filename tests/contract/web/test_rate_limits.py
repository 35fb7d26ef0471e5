"""Rate limits: how often people may try, and where attempts are counted."""

import re

import pytest
import redis

from ppcfetch.infrastructure.local_servers.valkey import EmbeddedValkey
from tests.support.site import ADA, PASSWORD, Site, send
from web.api import OPERATIONS
from web.http.rate_limits import ENDPOINT_LIMITS, LIMITER_KEY_PREFIX

pytestmark = pytest.mark.proof


def attempts(site: Site, count: int, addresses: str = "127.0.0.1") -> list[int]:
    """Try wrong passwords; `{}` in the address is the number of the attempt."""
    statuses = []
    for number in range(count):
        browser = site.visitor()
        browser.environ_base["REMOTE_ADDR"] = addresses.format(number + 1)
        statuses.append(send(browser, "/login", email=ADA.email, password="no").status_code)
    return statuses


@pytest.mark.parametrize("addresses", ["192.0.2.1", "2001:db8::{}"])
def test_a_network_has_five_attempts_and_the_owner_can_sign_in_elsewhere(
    site: Site, addresses: str
) -> None:
    statuses = attempts(site, 7, addresses)
    owner = site.visitor()
    owner.environ_base["REMOTE_ADDR"] = "192.0.2.44"

    answer = send(owner, "/login", email=ADA.email, password=PASSWORD)

    assert statuses == [422] * 5 + [429] * 2
    assert answer.status_code == 303


def test_ipv4_visitors_of_a_dual_stack_socket_are_counted_by_their_own_address(site: Site) -> None:
    attempts(site, 5, "::ffff:192.0.2.1")

    assert attempts(site, 1, "::ffff:198.51.100.7") + attempts(site, 1, "192.0.2.1") == [422, 429]


@pytest.mark.quick_cases("/register")
@pytest.mark.parametrize("path", ["/login", "/register"])
def test_a_person_over_the_limit_keeps_the_form_and_reads_when_to_try_again(
    site: Site, path: str
) -> None:
    browser = site.visitor()
    fields = {"email": "eve@mail.example", "password": "short", "next": "/about/data"}

    answers = [send(browser, path, **fields) for _ in range(11)]

    last = answers[-1]
    assert (answers[0].status_code, last.status_code) == (422, 429)
    assert 'value="eve@mail.example"' in last.text
    assert 'name="next" value="/about/data"' in last.text
    assert re.search(r"Please try again in \d+ (second|minute)s?\.", last.text)
    assert 0 < int(last.headers["Retry-After"]) <= 60


def test_two_processes_count_together(site: Site, redis_url: str) -> None:
    first, second = (site.variant(limiter_storage=redis_url) for _ in range(2))

    assert (attempts(first, 3), attempts(second, 3)) == ([422] * 3, [422, 422, 429])


def test_counters_use_our_prefix_and_expire(site: Site, redis_url: str) -> None:
    attempts(site.variant(limiter_storage=redis_url), 1)

    with redis.from_url(redis_url) as client:
        keys = list(client.scan_iter("*"))
        assert keys
        assert all(key.decode().startswith(f"{LIMITER_KEY_PREFIX}:") for key in keys)
        assert all(client.ttl(key) > 0 for key in keys)
        assert not any(b"ada" in key for key in keys)


def test_without_redis_each_process_counts_on_its_own(
    site: Site, redis_url: str, valkey_server: EmbeddedValkey
) -> None:
    limited = site.variant(limiter_storage=redis_url)
    attempts(limited, 1)

    valkey_server.stop()

    assert attempts(limited, 6) == [422] * 5 + [429]


def test_every_operation_of_the_api_has_a_limit():
    assert {f"api.{one.name}" for one in OPERATIONS} <= {route for route, _, _ in ENDPOINT_LIMITS}
