"""Two checks of one person pay for a search at the same moment."""

from sqlalchemy import text

from ppcfetch.archive.pace import PaceLimits
from ppcfetch.checks.billing.meter import Meter
from ppcfetch.errors import AllowanceUsed
from tests.contract.at_once import blocked
from tests.support.waiting import wait_until


def test_two_checks_cannot_both_take_a_person_s_last_search(postgres, threads):
    person = postgres.person(7)
    checks = [postgres.ask(domain, who=person).check for domain in ("oak.example", "elm.example")]
    jobs = [postgres.lease(check.job_id).job for check in checks]
    postgres.run(
        "INSERT INTO quota (source, searches_left, ends_at) VALUES ('serpapi', 9, now() + '1 day')"
    )
    meter = Meter(postgres.engine, PaceLimits(egresses=(), rates={}), per_day=1)

    def pay(job):
        with meter.charging(job):
            meter.pay(1)

    # Each payment gets as far as it can without the plan's row, and then both go on.
    with postgres.engine.begin() as connection:
        connection.execute(text("SELECT FROM quota FOR UPDATE"))
        payments = [threads.submit(pay, job) for job in jobs]
        wait_until(lambda: blocked(postgres) == 2, describe="both payments wait for the plan")

    refusals = [type(payment.exception()) for payment in payments if payment.exception()]
    assert refusals == [AllowanceUsed]
    assert postgres.run("SELECT searches FROM spending") == [(1,)]
