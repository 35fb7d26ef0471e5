"""Alerts and watched advertisers when accounts are deleted, names hidden and words changed."""

from concurrent.futures import ThreadPoolExecutor

import pytest
from sqlalchemy import text

from ppcfetch.accounts.users import EmailAddress
from ppcfetch.brand_alerts.ads import MAX_BATCH_COMPARISONS, match_queued
from ppcfetch.brand_alerts.maintenance import update_alerts
from ppcfetch.brand_alerts.suspects import update_suspects
from ppcfetch.errors import MessageNotSent
from ppcfetch.infrastructure.audit import AuditAction, OperatorAction
from ppcfetch.infrastructure.clock import SystemClock
from ppcfetch.notifications.delivery import NotificationSender, send_notification
from ppcfetch.notifications.due import queue_due
from ppcfetch.operations.hidden_names import hide_name
from ppcfetch.queue.outcome import outcome_for_error
from ppcfetch.queue.postgres.kinds import JobStepStore
from ppcfetch.wiring.kinds import KINDS
from tests.contract.over_time.test_brand_alerts import PAGE, Owner
from tests.contract.over_time.year.installation import DAY
from tests.contract.over_time.year.model import id_of
from tests.support.archives.emulated import LoneRun
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

JANE = "Jane Bluebird"


@pytest.fixture
def ada(product):
    product.begin()
    return Owner(product)


def hide(product, name):
    action = OperatorAction("root", AuditAction.HIDE_NAME)
    hide_name(product.postgres.engine, id_of(name), action, hidden=True)


def test_an_account_is_deleted_while_a_sweep_works_on_its_alert(product, ada):
    ada.save()
    waiting = (
        "SELECT FROM pg_stat_activity"
        " WHERE datname = current_database() AND wait_event = 'transactionid'"
    )
    with ThreadPoolExecutor() as pool, product.engine.begin() as sweep:
        sweep.execute(text("SELECT FROM brand_alerts FOR NO KEY UPDATE"))
        deleted = pool.submit(product.site.services.delete_user, EmailAddress.parse(ada.email))
        wait_until(lambda: deleted.done() or product.run(waiting), describe="the deletion waits")
        assert update_suspects(sweep, None) == 1
    deleted.result()
    assert product.run("SELECT FROM brand_alerts UNION SELECT FROM suggestion_requests") == []


def test_a_name_that_only_a_finding_still_has_can_be_hidden(product, ada):
    ada.save()
    for suggested in ([JANE], []):
        product.update_alerts()
        product.suggest(suggested, [])
        product.wait(2)
    assert ada.findings() == {JANE: 0}

    hide(product, JANE)

    assert "Jane" not in ada.get(PAGE).text + str(product.run("SELECT * FROM brand_findings"))


def test_a_waiting_message_forgets_a_hidden_name_that_only_its_notes_have(product, ada):
    ada.ad(JANE, "Tents")
    ada.post(f"/advertisers/{id_of(JANE)}/watch")
    ada.ad("Summit", "Bluebird")
    ada.save()
    product.update_alerts()
    product.wait(0.01)
    product.run("UPDATE subscriptions SET rhythm = 'daily', next_at = now()")  # these have notes
    queue_due(product.engine)
    lease = product.lease(product.run("SELECT id FROM jobs WHERE kind = 'message'")[0].id)
    run = LoneRun(lease.job)
    run.lease = lease
    steps = JobStepStore(product.engine, SystemClock(), KINDS)
    next(
        send_notification(run, database=product.engine, steps=steps, outlet=NotificationSender(""))
    )
    retry = outcome_for_error(MessageNotSent("busy"), run.lease.job, max_attempts=8, jitter=1)
    product.jobs.settle([(run.lease, retry)])
    assert JANE in str([job.checkpoint for job in product.run("SELECT * FROM jobs")])

    hide(product, JANE)

    assert JANE not in str([job.checkpoint for job in product.run("SELECT * FROM jobs")])


def test_changing_words_piles_up_no_searches_and_the_last_words_get_their_turn(product, ada):
    def queued():
        update_alerts(product.engine, DAY)
        return len(product.run("SELECT FROM jobs WHERE state = 'queued'"))

    counts = []
    for turn in range(5):
        ada.post(f"{PAGE}/settings", words=", ".join(f"tent{turn} no{n}" for n in range(10)))
        counts.append(queued())
    assert counts == [30, 60, 90, 100, 100]

    product.suggest([], [])
    product.wait(0.05)
    assert queued() == 30


@pytest.mark.soak
def test_many_words_make_the_batches_of_new_ads_smaller(product, ada):
    ada.save()
    for _ in range(3):
        ada.ad("Summit", "Bluebird")
    product.run(
        "INSERT INTO brand_alerts (user_id, domain, words, searches)"
        " VALUES (:user, 'many.example', :words, '{}')",
        user=ada.id,
        words=["tent"] * (MAX_BATCH_COMPARISONS // 2),
    )
    with product.engine.begin() as sweep:
        assert [match_queued(sweep) for _ in range(3)] == [2, 1, 0]
    assert len(product.run("SELECT FROM brand_ads")) == 3
