"""Say why watches are late and who can mend that, or that the reason is unknown."""

import json
from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.archive.pace import read_pace
from ppcfetch.catalogue.titles import read_titles
from ppcfetch.catalogue.words import public_error
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import WaitReason
from ppcfetch.fetching.refresh.fetch import FetchState
from ppcfetch.fetching.refresh.postgres.budget import checks_left
from ppcfetch.fetching.refresh.postgres.hold import read_any_pause
from ppcfetch.fetching.refresh.postgres.spending import PAYER_LIMITS
from ppcfetch.pool import Pool
from ppcfetch.tracking.watches.lateness import Concern, WatchNotice
from ppcfetch.tracking.watches.standstills import read_standstills
from ppcfetch.tracking.watches.stoppages import who_can_fix
from ppcfetch.words import _, day, number, plain

_NAMED = 10
"""Domains that a stoppage names. The others are counted."""

_NOTE_HELD = text("""
INSERT INTO facts (name, value) VALUES ('held back', :held)
ON CONFLICT (name) DO UPDATE SET value = excluded.value WHERE facts.value <> excluded.value
""")

_SITE = text("""
SELECT (SELECT CAST(value AS jsonb) FROM facts WHERE name = 'held back') AS held,
    (SELECT CAST(value AS jsonb) FROM facts WHERE name = 'stretch') AS stretch,
    ARRAY(SELECT id FROM users WHERE disabled_at IS NOT NULL AND id = ANY(:payers)) AS disabled,
    EXISTS (
        SELECT FROM workers WHERE consumer LIKE 'bulk.%' AND expires_at > clock_timestamp()
    ) AS has_worker,
    EXISTS (SELECT FROM failed_chores WHERE chore = 'scheduled') OR EXISTS (
        SELECT FROM alarms WHERE began_at IS NOT NULL AND ended_at IS NULL
            AND name IN ('stuck_bulk', 'redis_away', 'disk_full')
    ) AS has_fault
""")

_UNEXPLAINED = text("""
SELECT user_id, domain, payer, since FROM watch_notices
WHERE kind = 'stopped' AND position IS NOT NULL AND reason IS NULL LIMIT 1000
""")

_NOTE_REASON = text("""
UPDATE watch_notices SET reason = :reason
WHERE user_id = :user AND domain = :domain AND kind = 'stopped'
""")

_LATEST_CHECKS = text("""
SELECT asked.domain, latest.state, latest.needs_consent, jobs.wait_reason,
    coalesce(latest.error, jobs.error) AS error
FROM unnest(CAST(:domains AS text[])) AS asked (domain)
LEFT JOIN LATERAL (
    SELECT * FROM fetches WHERE domain = asked.domain ORDER BY id DESC LIMIT 1
) latest ON true
LEFT JOIN jobs ON jobs.id = latest.job_id
""")


@dataclass(frozen=True, slots=True)
class Stoppage:
    """Watches that are late for the same reason."""

    titles: Mapping[DomainName, str]
    """The first few of the domains."""
    count: int
    since: datetime
    """None of the domains has been checked since, unless they are only slowed."""
    reason: str
    """With who can mend it."""
    kind: Concern = Concern.STOPPED

    @property
    def opening(self) -> str:
        """The words before the names."""
        if self.kind is Concern.SLOWED:
            return _("Checked less often than planned:")
        if self.kind is Concern.RESUMED:
            return _("Checked again, after a gap that began on {}:").format(day(self.since))
        return _("Not checked since {}:").format(day(self.since))

    @property
    def more(self) -> str:
        """The words after the names; empty if all are named."""
        others = self.count - len(self.titles)
        return _(" and {} more").format(number(others)) if others else ""


def note_held_back(connection: Connection, people: Collection[int], per_day: int | None) -> None:
    """Store who has used their share for now, and the daily allowance that the schedule keeps."""
    held = {"people": sorted(set(people)), "per_day": per_day}
    connection.execute(_NOTE_HELD, {"held": json.dumps(held)})


def explain_late(
    connection: Connection, user_id: int, late: Sequence[WatchNotice]
) -> Sequence[Stoppage]:
    """Return a person's late watches by reason, in the order of `late`."""
    if not late:
        return ()
    operator = who_can_fix(connection, user_id)
    groups = defaultdict[tuple[str, Concern], list[WatchNotice]](list)
    for one, (reason, needs_fix) in zip(late, _read_reasons(connection, late), strict=True):
        groups[f"{reason} {operator}" if needs_fix else reason, one.kind].append(one)
    titles = read_titles(
        connection, [one.domain for own in groups.values() for one in own[:_NAMED]]
    )
    return [
        Stoppage(
            {one.domain: titles[one.domain] for one in own[:_NAMED]},
            len(own),
            max(one.since for one in own),
            reason,
            kind,
        )
        for (reason, kind), own in groups.items()
    ]


def note_reasons(connection: Connection) -> None:
    """Store why each watch has stopped, for notifications that are sent after it has resumed."""
    rows = connection.execute(_UNEXPLAINED).all()
    late = [
        WatchNotice(DomainName(row.domain), Concern.STOPPED, row.payer, row.since) for row in rows
    ]
    if late:
        values = [
            {"user": row.user_id, "domain": row.domain, "reason": reason}
            for row, (reason, _needs_fix) in zip(rows, _read_reasons(connection, late), strict=True)
        ]
        connection.execute(_NOTE_REASON, values)


def _read_reasons(connection: Connection, late: Sequence[WatchNotice]) -> list[tuple[str, bool]]:
    """Return why each watch has missed its time, and whether somebody has to act."""
    payers = {one.payer for one in late}
    site = connection.execute(_SITE, {"payers": list(payers)}).one()
    for_all, standstills = _why_nothing_runs(connection, site), read_standstills(connection)
    limits = {payer: _why_payer_waits(connection, site, payer) for payer in payers}
    domains = {"domains": [one.domain.name for one in late]}
    checks = {row.domain: row for row in connection.execute(_LATEST_CHECKS, domains)}

    def explain(one: WatchNotice) -> tuple[str, bool]:
        check = checks[one.domain.name]
        if one.kind is Concern.RESUMED:
            return one.reason and _("The reason then: {}").format(one.reason), False
        if one.payer in site.disabled:
            return _("The account that its list is checked for is disabled."), True
        if one.kind is Concern.SLOWED and limits[one.payer]:
            return limits[one.payer], True
        if lasting := for_all or _why_check_stands(check):
            return lasting, True
        if past := next((each for each in standstills if each.explains(one.since)), None):
            return past.reason, False
        return _why_late(check, limits[one.payer]), True

    return list(map(explain, late))


def _why_nothing_runs(connection: Connection, site: Row[Any]) -> str:
    pace = read_pace(connection, is_automatic=True)
    if read_any_pause(connection, Pool.BULK):
        return _("Automatic checks are paused.")
    if not site.has_worker:
        return _("No worker is running.")
    if pace.continues_at:
        return pace.sentence
    return _("Checks are held up by a fault of this site.") if site.has_fault else ""


def _why_payer_waits(connection: Connection, site: Row[Any], payer: int) -> str:
    held = site.held or {}
    if checks_left(connection, payer, held.get("per_day")) == 0:
        return _("The watcher’s allowance for 24 hours is too small for all their watches.")
    if str(payer) in (site.stretch or {}) or payer in held.get("people", ()):
        return _("The watcher’s share of automatic checks allows no more, unless they watch less.")
    return ""


def _why_check_stands(check: Row[Any]) -> str:
    if check.needs_consent:
        return _(
            "Its check has stopped at a ceiling. The newest ads are still read, and the rest when"
            " it fits the watcher’s share and allowance, or with “Read all” on its page."
        )
    if check.state == FetchState.ACTIVE and check.wait_reason in PAYER_LIMITS:
        limit = PAYER_LIMITS[WaitReason(check.wait_reason)]
        return f"{_('Its check waits.')} {limit}"
    if check.state not in {FetchState.DONE, FetchState.CANCELLED} and check.error:
        error = plain(public_error(check.error), 200).rstrip(".")
        return _("The last attempt failed: {}.").format(error)
    return ""


def _why_late(check: Row[Any], for_payer: str) -> str:
    if check.state == FetchState.ACTIVE:
        return _("A check has been requested, and has not ended yet.")
    if check.state == FetchState.CANCELLED:
        return for_payer or _("Somebody has stopped the last check.")
    return for_payer or _("The reason is unknown.")
