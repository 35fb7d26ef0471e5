"""Pictures have a limited place on the disk; the oldest make room for new ones."""

from dataclasses import replace
from datetime import timedelta

import pytest

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.operations.retention import Pruner
from tests.contract.database_rig import KEEPING, MOMENT, RealRig

NOTHING = timedelta(0)


def shown(postgres: RealRig, domain: str, *pictures: int) -> None:
    """Store ads of a domain with these pictures of 100 bytes; the first one is the oldest."""
    postgres.run("INSERT INTO domains (domain) VALUES (:domain)", domain=domain)
    for number in pictures:
        postgres.passes(MOMENT)
        postgres.run(
            "WITH picture AS (INSERT INTO pictures (hash, body, width, height)"
            " VALUES (:hash, :body, 1, 1) RETURNING hash)"
            " INSERT INTO ad_content (domain, advertiser_id, creative_id, state, look, picture)"
            " SELECT :domain, 'AR1', :creative, 'read', 1, hash FROM picture",
            hash=bytes([number]),
            body=bytes(100),
            domain=domain,
            creative=f"CR{number}",
        )


def left(postgres: RealRig) -> list[int]:
    """Return the pictures that ads still have."""
    rows = postgres.run("SELECT picture FROM ad_content WHERE picture IS NOT NULL ORDER BY 1")
    return [row.picture[0] for row in rows]


def prune(
    postgres: RealRig, *, room_for: int, length: timedelta = NOTHING, batch: int = 100
) -> int:
    """Delete what does not fit."""
    keeping = replace(KEEPING, picture_bytes=100 * room_for, batch=batch)
    return Pruner(postgres.engine, keeping).prune(length)


@pytest.mark.proof
def test_the_oldest_pictures_make_room(postgres: RealRig) -> None:
    shown(postgres, "shop.example", 1, 2, 3, 4, 5)

    assert prune(postgres, room_for=5) == 0
    assert prune(postgres, room_for=3) == 2
    assert left(postgres) == [3, 4, 5]


@pytest.mark.proof
def test_pictures_that_watched_domains_show_stay(postgres: RealRig) -> None:
    """Also when a batch has no others."""
    shown(postgres, "watched.example", 1, 2, 3)
    postgres.passes(timedelta(days=30))
    shown(postgres, "shop.example", 4, 5)
    postgres.passes(timedelta(hours=2))
    postgres.watches.add(postgres.person(7), DomainName("watched.example"))

    prune(postgres, room_for=4, batch=3)
    prune(postgres, room_for=4, batch=3)

    assert left(postgres) == [1, 2, 3, 5]


@pytest.mark.proof
def test_pictures_go_by_worth_and_those_of_this_hour_last(postgres):
    for number, domain in enumerate(("watched.example", "listed.example", "shop.example"), 1):
        shown(postgres, domain, number)
    postgres.passes(timedelta(hours=2))
    shown(postgres, "opened.example", 4)
    postgres.person(7)
    postgres.run("INSERT INTO lists (id, user_id, name) VALUES (1, 7, 'One'), (2, 7, 'Two')")
    postgres.run(
        "INSERT INTO list_domains (list_id, domain)"
        " VALUES (1, 'watched.example'), (2, 'listed.example')"
    )
    postgres.run("INSERT INTO list_watches (user_id, list_id) VALUES (7, 1)")

    for staying in ([1, 2, 4], [1, 4], [4]):
        prune(postgres, room_for=len(staying))
        assert left(postgres) == staying


def test_the_details_of_an_ad_are_kept_for_good(postgres):
    postgres.run("INSERT INTO ad_details VALUES ('AR1', 'CR1', now(), '{}')")
    postgres.passes(10 * KEEPING.checks)

    postgres.due.prune()

    assert len(postgres.run("SELECT FROM ad_details")) == 1


@pytest.mark.proof
def test_pruning_rests_only_after_it_has_found_nothing(postgres: RealRig) -> None:
    pruner = Pruner(postgres.engine, replace(KEEPING, picture_bytes=0, batch=1), skip=2)
    assert pruner.prune(NOTHING) == 0
    shown(postgres, "shop.example", 1, 2)

    assert [pruner.prune(NOTHING) for _ in range(4)] == [0, 0, 1, 1]
