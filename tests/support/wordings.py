"""The sweep's step for wordings, in tests without a worker."""

from datetime import timedelta

from ppcfetch.following.wording_queue import judge_wordings


def judge_now(engine):
    """Judge all queued ads without their backoff, since hardly any time passes in a test."""
    with engine.begin() as connection:
        connection.exec_driver_sql("UPDATE wording_queue SET retry_at = NULL")
    judge_wordings(engine, timedelta(days=1))
