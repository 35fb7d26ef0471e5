"""Addresses that name sentinels."""

import pytest

from ppcfetch.errors import ConfigurationError
from ppcfetch.infrastructure.redis.connections import REDIS_TIMEOUT, make_pool


def pool_of(rest):
    return make_pool(
        f"redis+sentinel://{rest}", timeout=REDIS_TIMEOUT, connect_timeout=REDIS_TIMEOUT
    )


def test_redis_and_sentinels_each_get_their_own_login():
    pool = pool_of("us:a%2Fb@one,[::1]:7/ads/3?sentinel_password=c")

    sentinels = [one.get_connection_kwargs() for one in pool.sentinel_manager.sentinels]
    assert [(one["host"], one["port"], one["password"]) for one in sentinels] == [
        ("one", 26379, "c"),
        ("::1", 7, "c"),
    ]
    assert pool.service_name == "ads"
    assert pool.connection_kwargs.items() >= {"username": "us", "password": "a/b", "db": 3}.items()


@pytest.mark.parametrize(
    "rest", ["a", "a/", "a,/ads", "a:x/ads", "a/ads/x", "a/ads?retry=1", "a/ads?ssl_ca_certs=f"]
)
def test_a_wrong_address_is_refused_without_its_password(rest):
    with pytest.raises(ConfigurationError) as caught:
        pool_of(f":opensesame@{rest}")

    assert "opensesame" not in str(caught.value)
