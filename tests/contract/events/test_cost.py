"""The moves of a topic are found without reading the domain's others, whatever the statistics."""

import pytest
from sqlalchemy import text

from ppcfetch.ad_copy.postgres.event_store import read_topic_events
from ppcfetch.news_kinds import CopyChangeKind

pytestmark = pytest.mark.proof

PRICES = 2_000
SHOP, NEIGHBOUR = "tents.example", "boots.example"
EACH = range(1, PRICES + 1)
SHARED = [PRICES + 1] * PRICES

_ADD = text("""
INSERT INTO events (domain, kind, fetch_id, day, advertiser_id, is_news, move)
SELECT :domain, 'wording_changed', 1, date '2026-01-01', 'AR01', false, jsonb_build_object(
    'kind', CAST(:kind AS text), 'phrase_id', new, 'topic', new, 'old_topic', old
)
FROM unnest(CAST(:old AS integer[]), CAST(:new AS integer[])) AS moved (old, new)
""")
_BLOCKS = text("""
SELECT pg_stat_get_xact_blocks_fetched(indrelid) + sum(pg_stat_get_xact_blocks_fetched(indexrelid))
FROM pg_index WHERE indrelid = CAST('events' AS regclass) GROUP BY indrelid
""")


def add_moves(connection, kind, old, new, *, domain=SHOP):
    """Store moves from old topics to new ones."""
    values = {"domain": domain, "kind": kind, "old": list(old), "new": list(new)}
    connection.execute(_ADD, values)


@pytest.fixture(params=["force_custom_plan", "force_generic_plan"])
def planner(request, engine):
    """A transaction in which nothing else can gather statistics."""
    with engine.connect() as connection:
        connection.execute(text(f"SET LOCAL plan_cache_mode = {request.param}"))
        connection.execute(text("LOCK events IN SHARE UPDATE EXCLUSIVE MODE"))
        for domain in (SHOP, NEIGHBOUR):
            connection.execute(text("INSERT INTO domains (domain) VALUES (:it)"), {"it": domain})
        yield connection


@pytest.fixture(params=["none", "of other moves", "of other events"])
def stale(request, planner):
    """The same, with statistics that do not know the shop."""
    add_moves(planner, CopyChangeKind.PRICE_CUT, EACH, EACH, domain=NEIGHBOUR)
    if request.param == "of other events":
        planner.execute(text("UPDATE events SET move = NULL"))
    if request.param != "none":
        planner.execute(text("ANALYZE events"))
    return planner


@pytest.mark.ci_cases("of other moves-force_generic_plan")
def test_the_last_moves_of_thousands_of_topics_cost_a_few_blocks_each(stale):
    add_moves(stale, CopyChangeKind.PRICE_CUT, SHARED, EACH)
    before = stale.scalar(_BLOCKS)

    found = read_topic_events(stale, SHOP, EACH, with_revisable=True)

    assert sorted(one.change.topic for one in found) == list(EACH)
    assert stale.scalar(_BLOCKS) - before < 20 * PRICES
