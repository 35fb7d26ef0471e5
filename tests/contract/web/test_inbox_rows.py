"""The inbox keeps its rows of rivals, and shows every change of them at once."""

from datetime import timedelta

import pytest
from sqlalchemy import Engine, event

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.events.activity import count_queued
from ppcfetch.verdicts import Verdict
from tests.contract.pages_rig import fetched
from tests.contract.web.test_offers import texts
from tests.contract.web.test_running_ads import LAUNCHER, batch, store_rivals
from tests.support.site import ADA, BOB

pytestmark = pytest.mark.proof

PAYER = f"AR{ord(LAUNCHER[0]):020}"


@pytest.fixture
def ada(site):
    store_rivals(site)
    site.services.watches.add(ADA.id, DomainName(LAUNCHER))
    return site.signed_in()


@pytest.mark.soak
def test_unchanged_rows_are_read_once(ada):
    sent = []

    def note(_connection, _cursor, statement, *_rest):
        sent.append(statement)

    event.listen(Engine, "before_cursor_execute", note)
    try:
        first, second = (texts(ada, "/", ".timelines > li") for _ in range(2))
    finally:
        event.remove(Engine, "before_cursor_execute", note)

    assert first == second != []
    assert sum("content IS NOT NULL AS has_content" in statement for statement in sent) == 1


@pytest.mark.soak
def test_the_rows_follow_new_words_and_a_new_count(site, ada):
    assert texts(ada, "/", ".tally b")[0] == "53"

    site.run("UPDATE ad_content SET headline = 'Desks' WHERE headline = 'Beds'")
    assert "Desks" in texts(ada, "/", ".newest li")

    fetched(site.engine, *batch(LAUNCHER, range(200, 207), 2), domain=LAUNCHER)
    count_queued(site.engine, timedelta(minutes=1))
    assert texts(ada, "/", ".tally b")[0] != "53"


def test_a_verdict_changes_the_rows_of_its_author_only(site, ada):
    bob = site.signed_in(BOB)
    site.services.watches.add(BOB.id, DomainName(LAUNCHER))
    newest = texts(ada, "/", ".newest li")
    assert texts(bob, "/", ".newest li") == newest != []

    site.services.verdicts.set(DomainName(LAUNCHER), PAYER, Verdict.OTHER, ADA.id)

    assert texts(ada, "/", ".newest li") == []
    assert texts(bob, "/", ".newest li") == newest
