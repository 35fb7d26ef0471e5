"""Delete a domain and everything that was derived from its ads, while the site keeps running.

All rows go in one transaction. Visitors see the whole domain until it commits, and a command that
is killed has deleted nothing. The transaction has two parts:

1. It deletes the ads. That is slow for a large domain, but nobody has to wait for it, because only
   a check of this domain writes to those rows.
2. It locks the domain and deletes the rest. Workers may hold some of these locks in another order.
   So this part gives way after half a second of waiting, before PostgreSQL would look for a
   deadlock, and then starts again.
"""

import time
from datetime import timedelta

from psycopg.errors import DeadlockDetected, LockNotAvailable
from sqlalchemy import Connection, Engine, exc

from ppcfetch.ad_content.window import lock_advertisers
from ppcfetch.brand_alerts.ads import update_findings_after_deletion
from ppcfetch.checks.lifecycle.postgres.forgotten import AUDIT_TARGET_PREFIX
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import DatabaseUnavailable, NotAllowedNow
from ppcfetch.infrastructure.audit import OperatorAction
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.operations.forgetting.obstacles import require_unneeded
from ppcfetch.operations.forgetting.tables import DOMAIN_COLUMNS
from ppcfetch.operations.retention import delete_unused_advertisers

LOCKS_TIMEOUT = timedelta(minutes=2)
"""How long each part of the transaction waits for others, before the command gives up."""
_RETRY_DELAY_SECONDS = 0.5


def require_right_to_forget(connection: Connection) -> None:
    """Refuse the restricted logins of the site and the workers. Raises: NotAllowedNow."""
    if not run_sql(connection, t"SELECT has_table_privilege('events', 'DELETE')").scalar():
        raise NotAllowedNow(
            "this database login may not delete a domain. Repeat the command with the login that"
            " owns the tables in PPCFETCH_DATABASE_URL, as for `ppcfetch db upgrade`"
        )


def forget_domain(
    engine: Engine, domain: DomainName, action: OperatorAction, timeout: timedelta = LOCKS_TIMEOUT
) -> None:
    """Delete a domain, stored or not, and audit that. `engine` must allow long statements.

    Raises: NotAllowedNow if somebody needs the domain; DatabaseUnavailable.
    """
    with translate_db_errors(), engine.begin() as connection:
        # Otherwise the server would finish the statement of a killed command, and keep its locks.
        run_sql(connection, t"SET LOCAL client_connection_check_interval = '1s'")
        _set_lock_timeout(connection, timeout)
        require_unneeded(connection, domain)
        deleted_ads = _delete_ads(connection, domain.name)

        _set_lock_timeout(connection, timedelta(seconds=0.5))
        deadline = time.monotonic() + timeout.total_seconds()
        while (advertiser_ids := _try_deleting_rest(connection, domain, deleted_ads)) is None:
            if time.monotonic() > deadline:
                raise DatabaseUnavailable(
                    f"other work keeps {domain.unicode} locked, so nothing was deleted; try again"
                )
            time.sleep(_RETRY_DELAY_SECONDS)
        action.record(connection, AUDIT_TARGET_PREFIX + domain.name)

    # This locks a whole table, so it has a short transaction of its own. If the command is killed
    # before it, the workers' maintenance deletes these advertisers.
    with translate_db_errors(), engine.begin() as connection:
        _set_lock_timeout(connection, timeout)
        delete_unused_advertisers(connection, advertiser_ids)


def _set_lock_timeout(connection: Connection, timeout: timedelta) -> None:
    milliseconds = round(timeout.total_seconds() * 1000)
    run_sql(connection, t"SET LOCAL lock_timeout = {milliseconds:literal}")


def _delete_ads(connection: Connection, domain: str) -> int:
    """Delete a domain's ads and their counts by day. Return the number of ads."""
    run_sql(connection, t"DELETE FROM ad_days WHERE domain = {domain}")
    return run_sql(connection, t"DELETE FROM ads WHERE domain = {domain}").rowcount


def _try_deleting_rest(
    connection: Connection, domain: DomainName, deleted_ads: int
) -> list[str] | None:
    """Run the second part, and return the domain's advertisers; None if it had to give way."""
    try:
        with connection.begin_nested():
            return _delete_rest(connection, domain, deleted_ads)
    except exc.DBAPIError as error:
        if isinstance(error.orig, LockNotAvailable | DeadlockDetected):
            return None
        raise


def _delete_rest(connection: Connection, domain: DomainName, deleted_ads: int) -> list[str]:
    name = domain.name
    require_unneeded(connection, domain)  # A check that has begun meanwhile would hold the locks.

    # A domain that is not stored gets a row too, so that a first check has something to wait for.
    add_domain = t"""
    INSERT INTO domains (domain, title) VALUES ({name}, {domain.title}) ON CONFLICT DO NOTHING
    """
    run_sql(connection, add_domain)
    # This lock keeps new checks out, and whatever calls `lock_against_forgetting`. A check may have
    # come and gone while the ads were being deleted.
    counted_ads = t"SELECT ads FROM domains WHERE domain = {name} FOR UPDATE"
    if run_sql(connection, counted_ads).scalar() != deleted_ads:
        _delete_ads(connection, name)

    advertisers = t"SELECT advertiser_id FROM domain_advertisers WHERE domain = {name}"
    advertiser_ids = list(run_sql(connection, advertisers).scalars())
    lock_advertisers(connection, advertiser_ids)
    require_unneeded(connection, domain)  # The last chance: the next steps delete what it reads.

    _remove_from_users_records(connection, name)
    _delete_jobs(connection, name, advertiser_ids)
    _delete_content(connection, name, advertiser_ids)
    for table, column in DOMAIN_COLUMNS:
        run_sql(connection, t"DELETE FROM {table:identifier} WHERE {column:identifier} = {name}")
    return advertiser_ids


def _delete_jobs(connection: Connection, domain: str, advertiser_ids: list[str]) -> None:
    """Delete the jobs about a domain and its ads. A worker that runs one can no longer write."""
    deleted_jobs = t"""
    DELETE FROM jobs
    WHERE subject = {domain}
        -- The details of an ad that no other domain has.
        OR (kind = 'details' AND task ->> 'advertiser' = ANY({advertiser_ids}) AND NOT EXISTS (
            SELECT FROM ads
            WHERE advertiser_id = jobs.task ->> 'advertiser' AND creative_id = jobs.subject
        ))
    RETURNING id
    """
    job_ids = list(run_sql(connection, deleted_jobs).scalars())
    for table in ("page_log", "preview_claims"):
        run_sql(connection, t"DELETE FROM {table:identifier} WHERE job_id = ANY({job_ids})")


def _delete_content(connection: Connection, domain: str, advertiser_ids: list[str]) -> None:
    """Delete the words, details and pictures of a domain's ads, unless other ads share them."""
    deleted_content = t"DELETE FROM ad_content WHERE domain = {domain} RETURNING picture"
    pictures = set(run_sql(connection, deleted_content).scalars())

    # These tables have one row for an ad, under however many domains the ad is stored.
    ad_is_gone = t"""
    orphan.advertiser_id = ANY({advertiser_ids}) AND NOT EXISTS (
        SELECT FROM ads
        WHERE advertiser_id = orphan.advertiser_id AND creative_id = orphan.creative_id
        OFFSET 0  -- Forces a lookup per row, instead of a scan of all ads.
    )
    """
    run_sql(connection, t"DELETE FROM ad_details orphan WHERE {ad_is_gone}")
    deleted_hits = t"""
    WITH deleted AS (DELETE FROM brand_ads orphan WHERE {ad_is_gone} RETURNING *)
    SELECT alert_id, array_agg(DISTINCT advertiser_id) FROM deleted GROUP BY 1 ORDER BY 1
    """
    for alert_id, advertisers in run_sql(connection, deleted_hits).all():
        update_findings_after_deletion(connection, alert_id, advertisers)
    deleted_earlier = t"DELETE FROM earlier_pictures orphan WHERE {ad_is_gone} RETURNING picture"
    pictures.update(run_sql(connection, deleted_earlier).scalars())

    hashes = [picture for picture in pictures if picture is not None]
    unused_pictures = t"""
    DELETE FROM pictures WHERE hash = ANY({hashes})
        AND NOT EXISTS (SELECT FROM ad_content WHERE picture = pictures.hash)
        AND NOT EXISTS (SELECT FROM earlier_pictures WHERE picture = pictures.hash)
        AND NOT EXISTS (SELECT FROM report_pictures WHERE picture = pictures.hash)
    """
    run_sql(connection, unused_pictures)


def _remove_from_users_records(connection: Connection, domain: str) -> None:
    """Take a domain out of the rows that users still need for other domains."""
    # A user's review stays. Without it, the alert would report the domain again.
    findings = t"""
    DELETE FROM brand_findings WHERE target = {domain} AND review IS NULL AND check_every IS NULL
    """
    run_sql(connection, findings)

    suggestions = t"""
    UPDATE suggestions SET domains = array_remove(domains, {domain}) WHERE {domain} = ANY(domains)
    """
    run_sql(connection, suggestions)

    subscriptions = t"""
    UPDATE subscriptions SET skipped_domains = array_remove(skipped_domains, {domain})
    WHERE {domain} = ANY(skipped_domains)
    """
    run_sql(connection, subscriptions)

    report_rivals = t"""
    UPDATE report_rivals SET rivals = array_remove(rivals, {domain}) WHERE {domain} = ANY(rivals)
    """
    run_sql(connection, report_rivals)

    prefix = f"{domain}/"  # The key of a report's item is like "elm.example/event12".
    report_choices = t"""
    UPDATE report_choices SET rivals = array_remove(rivals, {domain}),
        unticked = ARRAY(SELECT key FROM unnest(unticked) key WHERE NOT starts_with(key, {prefix}))
    WHERE {domain} = ANY(rivals)
        OR EXISTS (SELECT FROM unnest(unticked) key WHERE starts_with(key, {prefix}))
    """
    run_sql(connection, report_choices)
