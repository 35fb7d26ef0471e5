"""Read whose accounts advertisers are. Whatever shows or sends that asks here."""

from collections.abc import Collection, Mapping
from dataclasses import replace
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.days import RECORDS_BEGIN
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.reading import planned_once
from ppcfetch.infrastructure.database.rows import as_named_tuples
from ppcfetch.verdicts.names import likeness
from ppcfetch.verdicts.rule import ESTABLISHED, YEAR, Account, Record, Verdict, speaks_for_owner
from ppcfetch.verdicts.store import Key, read_flagged, read_given_verdicts, read_said

_RECORDS = planned_once("""
WITH asked AS (
    SELECT * FROM unnest(CAST(:domains AS text[]), CAST(:ids AS text[])) AS one (domain, id)
), whole AS MATERIALIZED (
    SELECT *, (SELECT created_at FROM domains WHERE domain = each.domain) AS tracked_since
    FROM (SELECT DISTINCT domain FROM asked) each CROSS JOIN LATERAL (
        SELECT CAST(sum(ads) AS bigint) AS all_ads,
            min(first_shown) FILTER (WHERE last_shown - first_shown >= :established)
                AS established_since,
            bool_or(first_shown IS NULL AND ads > 0) AS has_undated
        FROM domain_advertisers WHERE domain = each.domain
    ) counted
)
SELECT asked.domain, asked.id, all_ads, established_since, has_undated, tracked_since, held.*,
    (SELECT name FROM advertisers WHERE advertiser_id = asked.id) AS name
FROM asked JOIN whole USING (domain)
LEFT JOIN LATERAL (
    SELECT ads, first_shown, last_shown, came_later FROM domain_advertisers
    WHERE domain = asked.domain AND advertiser_id = asked.id LIMIT 1
) held ON true
""")

# The counters of all advertisers together have an empty ID.
_LATE_ADS = planned_once("""
SELECT asked.domain, asked.id, late.*
FROM unnest(CAST(:domains AS text[]), CAST(:ids AS text[]), CAST(:days AS date[]))
    AS asked (domain, id, day)
CROSS JOIN LATERAL (
    SELECT CAST(coalesce(sum(started) FILTER (WHERE advertiser_id <> ''), 0) AS bigint) AS ads,
        CAST(coalesce(sum(started) FILTER (WHERE advertiser_id = ''), 0) AS bigint) AS all_ads
    FROM ad_days
    WHERE domain = asked.domain AND advertiser_id IN (asked.id, '') AND day > asked.day
) late
""")


def read_accounts(
    connection: Connection, keys: Collection[Key], viewer: int | None
) -> Mapping[Key, Account]:
    """Return advertisers of domains as a person sees them; None is a visitor."""
    return seen_by(connection, read_records(connection, keys), viewer)


def read_verdicts_and_owners(
    connection: Connection,
    keys: Collection[Key],
    viewer: int | None,
    said_only: Collection[Key] = (),
) -> tuple[Mapping[Key, Verdict | None], Collection[Key]]:
    """Return the verdicts, and the advertisers that speak for their domain's owner.

    This is quicker than `read_accounts` for reviewed advertisers. No evidence is read for those
    that are `said_only`.
    """
    given = read_given_verdicts(connection, keys, viewer)
    records = read_records(connection, {*keys}.difference(given, said_only))
    verdicts = given | {key: Account(record).verdict for key, record in records.items()}
    shares = {key: record.share for key, record in records.items()}
    return verdicts, {
        key for key, one in verdicts.items() if speaks_for_owner(one, shares.get(key, 0))
    }


def seen_by(
    connection: Connection, records: Mapping[Key, Record], viewer: int | None
) -> Mapping[Key, Account]:
    """Return the same from records that are at hand."""
    if not records:
        return {}
    domains = {domain for domain, _advertiser in records}
    said = read_said(connection, domains, viewer)
    flagged = frozenset[Key]() if viewer is None else read_flagged(connection, domains, viewer)
    return {key: Account(one, said.get(key), key in flagged) for key, one in records.items()}


def read_records(connection: Connection, keys: Collection[Key]) -> Mapping[Key, Record]:
    """Return the evidence alone, which is the same for everybody."""
    if not keys:
        return {}
    found = connection.execute(_RECORDS, {**_arrays(keys), "established": ESTABLISHED})
    rows = {(row.domain, row.id): row for row in as_named_tuples(found.all())}
    records = {key: _record(row) for key, row in rows.items()}
    if main := [key for key, record in records.items() if record.may_be_main]:
        days = [(rows[key].last_shown - YEAR / 2).date() for key in main]
        for late in connection.execute(_LATE_ADS, {**_arrays(main), "days": days}):
            key = late.domain, late.id
            early = (rows[key].ads - late.ads) / max(1, rows[key].all_ads - late.all_ads)
            records[key] = replace(records[key], early_share=early)
    return records


def _arrays(keys: Collection[Key]) -> dict[str, list[str]]:
    return {"domains": [key[0] for key in keys], "ids": [key[1] for key in keys]}


def _record(row: Row[Any]) -> Record:
    # A payer without any first date may have been there from the start.
    is_beside_undated = row.has_undated and row.first_shown is not None
    return Record(
        likeness=likeness(row.name, DomainName(row.domain)),
        share=(row.ads or 0) / (row.all_ads or 1),
        first_shown=row.first_shown,
        last_shown=row.last_shown,
        established_since=RECORDS_BEGIN if is_beside_undated else row.established_since,
        tracked_since=row.tracked_since,
        came_later=bool(row.came_later),
    )
