"""How long records are kept, and deleting older ones in batches. Pictures have a place, not a time.

docs/operations.md lists the retention time of every table. The last fetch and the last complete one
of a domain with ads stay for ever, because its page shows them. Ads may name a fetch that has been
deleted: the numbers still tell older from newer, and `fetch_times` says when it ended.
"""

import time
from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from functools import partial

from sqlalchemy import Engine, TextClause, text

from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.reporting.evidence.kept import KEPT_PICTURES
from ppcfetch.tracking.scope import is_kept, is_wanted
from ppcfetch.tracking.suggestions.forgetting import prune_suggestions


@dataclass(frozen=True, slots=True)
class RetentionPolicy:
    """How long records are kept after their end."""

    fetches: timedelta
    """Also of the audit, and of domains without any ads."""
    jobs: timedelta
    page_log: timedelta
    batch: int = 1000
    """The most rows of one kind that are looked at or deleted at once."""
    picture_bytes: int = 2**30
    """Disk space for pictures that are no evidence. Those of lists and watched domains go last."""


_PAGE_LOG = text("""
DELETE FROM page_log WHERE (job_id, page) IN (
    SELECT job_id, page FROM page_log
    WHERE written_at < statement_timestamp() - CAST(:age AS interval)
    ORDER BY written_at LIMIT :count
)
""")

_SPENDING = text("""
DELETE FROM spending WHERE id IN (
    SELECT id FROM spending WHERE sent_at < statement_timestamp() - interval '100 days'
    ORDER BY sent_at LIMIT :count
)
""")

_SESSIONS = text("""
DELETE FROM sessions WHERE token_hash IN (
    SELECT token_hash FROM sessions
    WHERE expires_at <= statement_timestamp() - CAST(:age AS interval)
    ORDER BY expires_at LIMIT :count
)
""")

_PASSWORD_LINKS = text("""
DELETE FROM password_links WHERE token_hash IN (
    SELECT token_hash FROM password_links WHERE expires_at <= statement_timestamp() LIMIT :count
)
""")

# Dead jobs stay as long as their fetch, if they have one, so that they can be retried. So does the
# job of a check that can be continued.
_JOBS = text("""
WITH old AS (
    SELECT id FROM jobs WHERE id IN (
        SELECT id FROM jobs
        WHERE state IN ('done', 'cancelled')
            AND finished_at < statement_timestamp() - CAST(:age AS interval)
            AND (id IN (SELECT job_id FROM stopped_checks)) IS NOT true
        ORDER BY finished_at, id LIMIT :count
    )
    ORDER BY id
    FOR UPDATE
)
DELETE FROM jobs USING old WHERE jobs.id = old.id
""")

_DEAD_JOBS = text("""
DELETE FROM jobs WHERE state = 'dead' AND id IN (
    SELECT id FROM jobs
    WHERE state = 'dead' AND finished_at < statement_timestamp() - CAST(:age AS interval)
        AND NOT EXISTS (SELECT FROM fetches WHERE fetches.job_id = jobs.id)
    ORDER BY id LIMIT :count
    FOR UPDATE
)
""")

# A domain that people follow keeps one older complete fetch, to tell what was new in the next.
# The checks that broke off since the last complete one tell how long the list has been short.
_OLD_FETCHES = text(f"""
SELECT fetches.id, fetches.domain, fetches.finished_at,
    NOT (fetches.broke_off AND fetches.id > coalesce(domains.complete_fetch_id, 0))
    AND fetches.id IS DISTINCT FROM domains.complete_fetch_id AND EXISTS (
        SELECT FROM fetches AS later
        WHERE later.domain = fetches.domain AND later.id > fetches.id AND (
            fetches.state <> 'done' OR NOT {is_kept("fetches.domain")} OR EXISTS (
                SELECT FROM complete_checks WHERE id = later.id
                    AND finished_at < statement_timestamp() - CAST(:age AS interval)
            )
        )
    ) OR domains.ads = 0
        AND domains.attempted_at < statement_timestamp() - CAST(:age AS interval)
        AND NOT {is_kept("fetches.domain")}
    AS ripe
FROM fetches JOIN domains ON domains.domain = fetches.domain
WHERE fetches.state <> 'active'
    AND fetches.finished_at < statement_timestamp() - CAST(:age AS interval)
    AND (fetches.finished_at, fetches.id) > (:at, :id)
ORDER BY fetches.finished_at, fetches.id LIMIT :count
""")  # noqa: S608 -- our own text

# Jobs first, as everybody: a retry that was quicker has made its job active, and keeps both.
_JOBS_OF_FETCHES = text("""
WITH old AS (
    SELECT id FROM jobs
    WHERE id IN (SELECT job_id FROM fetches WHERE id = ANY(CAST(:ids AS bigint[])))
        AND state NOT IN ('queued', 'running')
    ORDER BY id
    FOR UPDATE
)
DELETE FROM jobs USING old WHERE jobs.id = old.id
""")

# Nobody can add a fetch to a locked domain.
_LOCK_DOMAINS = text("""
SELECT domain FROM domains WHERE domain = ANY(CAST(:domains AS text[])) AND ads = 0
ORDER BY domain
FOR UPDATE SKIP LOCKED
""")

_FETCHES = text("""
WITH deleted AS (
    DELETE FROM fetches WHERE id = ANY(CAST(:ids AS bigint[])) AND state <> 'active'
        AND NOT EXISTS (SELECT FROM jobs WHERE jobs.id = fetches.job_id)
    RETURNING id, finished_at, found
), noted AS (
    INSERT INTO fetch_times SELECT id, finished_at FROM deleted WHERE found > 0
    ON CONFLICT DO NOTHING
)
SELECT id FROM deleted
""")

_DOMAINS = text("""
DELETE FROM domains WHERE domain = ANY(CAST(:domains AS text[]))
    AND NOT EXISTS (SELECT FROM fetches WHERE fetches.domain = domains.domain)
""")

# In the order of their numbers, which is also that of their times, so that no index is needed.
_AUDIT = text("""
DELETE FROM audit WHERE id IN (
    SELECT id FROM (SELECT id, at FROM audit ORDER BY id LIMIT :count) oldest
    WHERE at < statement_timestamp() - CAST(:age AS interval)
)
""")

# Pictures of the last hour go after all others: somebody may be looking at them, or their words are
# not read yet. Those of a whole day could fill the space, and push out all of watched domains.
# A hundredth more is freed, so that not every sweep has to sort all pictures.
# Evidence does not count, since it could leave no room for any other picture.
_PICTURES = text(f"""
WITH evidence AS MATERIALIZED ({KEPT_PICTURES}), ordinary AS NOT MATERIALIZED (
    SELECT * FROM pictures WHERE NOT EXISTS (SELECT FROM evidence WHERE picture = hash)
), used AS MATERIALIZED (
    SELECT coalesce(sum(octet_length(body)), 0) - :bytes AS excess FROM ordinary
), oldest AS MATERIALIZED (
    SELECT hash, octet_length(body) AS bytes, sum(octet_length(body)) OVER (
        ORDER BY stored_at > now() - interval '1 hour', is_wanted NULLS FIRST, stored_at, hash
    ) AS freed
    FROM ordinary LEFT JOIN (
        SELECT picture, bool_or(is_wanted) AS is_wanted
        FROM ad_content JOIN (
            SELECT domain, {is_wanted("domains.domain")} AS is_wanted FROM domains
            WHERE {is_kept("domains.domain")}
            OFFSET 0
        ) listed USING (domain)
        WHERE picture IS NOT NULL GROUP BY picture
    ) kept ON kept.picture = ordinary.hash
    WHERE (SELECT excess FROM used) > 0
    ORDER BY freed LIMIT :count
)
DELETE FROM pictures USING used, oldest
WHERE pictures.hash = oldest.hash AND (freed - bytes < excess OR freed <= excess + :bytes / 100)
""")  # noqa: S608 -- our own names

# A picture that showed a hidden name belongs to no ad any more, and must not wait until space runs
# out. A new picture is stored a moment before its ad gets it.
_HIDDEN_PICTURES = text("""
DELETE FROM pictures WHERE EXISTS (SELECT FROM hidden_names) AND hash IN (
    SELECT hash FROM pictures
    WHERE stored_at < now() - interval '1 hour'
        AND NOT EXISTS (SELECT FROM ad_content WHERE picture = hash)
        AND NOT EXISTS (SELECT FROM earlier_pictures WHERE picture = hash)
        AND NOT EXISTS (SELECT FROM report_pictures WHERE picture = hash)
    LIMIT :count FOR UPDATE SKIP LOCKED
)
""")

# Left by ads that have been seen again on a later day. Pages that are being saved come first.
_EMPTY_DAYS = text("""
DELETE FROM ad_days WHERE (domain, advertiser_id, day, format) IN (
    SELECT domain, advertiser_id, day, format FROM ad_days
    WHERE started = 0 AND ended = 0 ORDER BY domain LIMIT :count
    FOR UPDATE SKIP LOCKED
)
""")

_NEXT_ADVERTISERS = text("""
SELECT advertiser_id, NOT hidden AND NOT EXISTS (
    SELECT FROM domain_advertisers AS d WHERE d.advertiser_id = advertisers.advertiser_id
) AND NOT EXISTS (SELECT FROM domains WHERE domain = advertiser_id) AS unused
FROM advertisers WHERE advertiser_id > :after ORDER BY advertiser_id LIMIT :count
""")

# Waits for pages that are being saved: one of them may just bring the first ad of an advertiser.
_LOCK_ADVERTISERS = text("LOCK TABLE advertisers IN SHARE ROW EXCLUSIVE MODE")

_ADVERTISERS = text("""
DELETE FROM advertisers
WHERE advertiser_id = ANY(CAST(:ids AS text[])) AND NOT hidden AND NOT EXISTS (
    SELECT FROM domain_advertisers AS d WHERE d.advertiser_id = advertisers.advertiser_id
) AND NOT EXISTS (SELECT FROM domains WHERE domain = advertiser_id)
""")

_BEGINNING = (datetime.min.replace(tzinfo=UTC), 0)


class Pruner:
    """Deletes what is older than its retention time.

    Fetches and advertisers are looked through batch by batch, each time after the last one, so that
    a million that stay cost no more than a thousand.
    """

    def __init__(self, engine: Engine, keeping: RetentionPolicy, *, skip: int = 0) -> None:
        """After a call that finds nothing to delete, the next `skip` calls do nothing."""
        self._skip, self._skips_left = skip, 0
        self._engine = engine
        self._keeping = keeping
        self._after_fetch = _BEGINNING
        self._after_advertiser = ""

    def prune(self, length: timedelta) -> int:
        """Delete batches for this long, at least one of each kind; return how many rows.

        Rows that go with another one, such as the jobs of a fetch, are not counted.
        """
        if self._skips_left:
            self._skips_left -= 1
            return 0
        end = time.monotonic() + length.total_seconds()
        keeping = self._keeping
        kinds: list[Callable[[], int]] = [
            partial(self._delete, _PAGE_LOG, age=keeping.page_log),
            partial(self._delete, _JOBS, age=keeping.jobs),
            partial(self._delete, _DEAD_JOBS, age=keeping.jobs),
            self._prune_fetches,
            partial(self._delete, _SESSIONS, age=timedelta(0)),
            partial(self._delete, _PASSWORD_LINKS),
            partial(self._delete, _AUDIT, age=keeping.fetches),
            partial(self._delete, _SPENDING),
            partial(self._delete, _HIDDEN_PICTURES),
            partial(self._delete, _PICTURES, bytes=keeping.picture_bytes),
            partial(self._delete, _EMPTY_DAYS),
            self._prune_advertisers,
            partial(prune_suggestions, self._engine, keeping.batch),
        ]
        total = 0
        while kinds:
            counts = [(kind, kind()) for kind in kinds]
            total += sum(count for _, count in counts)
            # A batch without anything to delete is enough for this time.
            kinds = [kind for kind, count in counts if count and time.monotonic() < end]
        self._skips_left = 0 if total else self._skip
        return total

    def _delete(self, statement: TextClause, **values: object) -> int:
        with translated(), self._engine.begin() as connection:
            values["count"] = self._keeping.batch
            return connection.execute(statement, values).rowcount

    def _prune_fetches(self) -> int:
        at, after = self._after_fetch
        age, count = self._keeping.fetches, self._keeping.batch
        with translated(), self._engine.begin() as connection:
            values = {"age": age, "at": at, "id": after, "count": count}
            rows = connection.execute(_OLD_FETCHES, values).all()
            is_full = len(rows) == count
            self._after_fetch = (rows[-1].finished_at, rows[-1].id) if is_full else _BEGINNING
            ripe = [row for row in rows if row.ripe]
            if not ripe:
                return 0
            ids, domains = {"ids": [row.id for row in ripe]}, {row.domain for row in ripe}
            connection.execute(_JOBS_OF_FETCHES, ids)
            locked = connection.scalars(_LOCK_DOMAINS, {"domains": sorted(domains)}).all()
            deleted = len(connection.execute(_FETCHES, ids).all())
            return deleted + connection.execute(_DOMAINS, {"domains": locked}).rowcount

    def _prune_advertisers(self) -> int:
        values = {"after": self._after_advertiser, "count": self._keeping.batch}
        with translated(), self._engine.begin() as connection:
            rows = connection.execute(_NEXT_ADVERTISERS, values).all()
            is_full = len(rows) == self._keeping.batch
            self._after_advertiser = rows[-1].advertiser_id if is_full else ""
            unused = [row.advertiser_id for row in rows if row.unused]
            if not unused:
                return 0
            connection.execute(_LOCK_ADVERTISERS)
            return connection.execute(_ADVERTISERS, {"ids": unused}).rowcount
