"""The sweep's steps for wordings and the past, in tests without a worker."""

from datetime import timedelta

from ppcfetch.ad_copy.postgres.wording_queue import process_wording_queue
from ppcfetch.events.activity import count_queued
from ppcfetch.events.past import backfill_events


def judge_now(engine):
    """Judge all queued ads without their backoff, since hardly any time passes in a test."""
    with engine.begin() as connection:
        connection.exec_driver_sql("UPDATE wording_queue SET retry_at = NULL")
        connection.exec_driver_sql("UPDATE event_queue SET retry_at = NULL")
    count_queued(engine, timedelta(days=1))
    backfill_events(engine, timedelta(days=1))
    process_wording_queue(engine, timedelta(days=1))
