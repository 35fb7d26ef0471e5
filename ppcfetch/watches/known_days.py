"""Tell readers of a period's news how far its domains are known, and whose news may be missing.

Silence would read as "nothing happened", so the inbox, lists, reports, notifications, files and the
API all warn in the same words: "News about Oak since 11 January may be missing, because …". The day
is the domain's `known_until`; see `ad_volume.known_until`. Clients read these sentences, so they
quote no error.

Every domain's last days are unknown until its next check. That needs a warning only if checks have
failed, or if the day lies further back than the domain's schedule explains.
"""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from datetime import date
from itertools import islice
from string.templatelib import Template
from typing import Any

from babel.lists import format_list
from sqlalchemy import Connection, Row

from ppcfetch.ad_volume.known_until import KNOWN_UNTIL_SQL
from ppcfetch.ad_volume.thresholds import FORMAT_UNUSED
from ppcfetch.catalogue.extent import REASON_SQL, Extent, PartialReason
from ppcfetch.catalogue.titles import read_titles
from ppcfetch.days import archive_day_sql
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.followed import WANTED_DOMAINS_SQL
from ppcfetch.formatting import LOCALE, _, day_in_words, isolate_bidi, number, plural
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.watches.budget.share import stretch_factor_sql

MAX_WARNING_NAMES = 5
"""One sentence names this many domains, and counts the others."""
_MAX_PUNCTUAL_INTERVALS = 1.5
"""A punctual schedule is never half an interval behind, despite its jitter and the queue."""
_MIN_SLACK_DAYS = 2
"""A daily check can be this many dates behind. A domain without a schedule gets as many."""

_FAILING, _LATE = "failing", "late"
_CAUSES = {
    _FAILING: _("our later attempts to read the ads in Google’s archive have failed"),
    _LATE: _("we have not read all the ads in Google’s archive since then"),
    **{reason.value: Extent(reason).cause for reason in PartialReason},
}


@dataclass(frozen=True, slots=True)
class NewsWarning:
    """Domains whose news of a period may be missing for the same reason."""

    cause: str
    """A clause such as "no check is complete yet"."""
    has_unknown_days: bool
    """False if the days are known, but lack the older ads with which they must be compared."""
    domains: Mapping[str, date | None]
    """Each domain's `known_until`, in alphabetical order."""
    today: date

    @property
    def named(self) -> list[DomainName]:
        """The domains that a sentence about all of them names."""
        return [DomainName(name) for name in islice(self.domains, MAX_WARNING_NAMES)]

    def describe(self, domain: str, title: str) -> str:
        """Return the warning about one of the domains, under its display name."""
        return self._sentence({domain: title}, more=0)

    def describe_all(self, titles: Mapping[DomainName, str] | None = None) -> str:
        """Return the warning about all the domains. `titles` may give display names to `named`."""
        by_name = {
            domain.name: titles[domain] if titles else domain.unicode for domain in self.named
        }
        return self._sentence(by_name, more=len(self.domains) - len(by_name))

    def describe_unnamed(self) -> str:
        """Return the warning for a reader who may not learn the domains' names."""
        earliest = min(self.domains, key=lambda name: self.domains[name] or date.min)
        return self.describe(earliest, plural(len(self.domains), "{} domain", "{} domains"))

    def _sentence(self, titles: Mapping[str, str], *, more: int) -> str:
        days = set(self.domains.values()) if more else {self.domains[name] for name in titles}
        names = []
        for name, title in titles.items():
            known_until = self.domains[name]
            if self.has_unknown_days and known_until and len(days) > 1:
                day = day_in_words(known_until, self.today)
                names.append(_("{} (since {})").format(isolate_bidi(title), day))
            else:
                names.append(isolate_bidi(title))
        if more:
            names.append(_("{} more").format(number(more)))
        subject = format_list(names, locale=LOCALE)

        known_until = next(iter(days))
        if known_until is None and self.cause != _CAUSES[PartialReason.UNFINISHED]:
            template = _(
                "Offers of {} cannot be compared and other news may be missing, because {}."
            )
            return template.format(subject, self.cause)
        if self.has_unknown_days and known_until and len(days) == 1:
            subject = _("{} since {}").format(subject, day_in_words(known_until, self.today))
        return _("News about {} may be missing, because {}.").format(subject, self.cause)


@dataclass(frozen=True, slots=True)
class KnownDays:
    """How much of a period is known about some domains."""

    until: date | None = None
    """The earliest `known_until` among them; None if none of them has one."""
    warnings: Sequence[NewsWarning] = ()

    @property
    def with_unknown_days(self) -> set[str]:
        """The domains whose checks fail, or are later than their schedule explains."""
        about_days = [warning for warning in self.warnings if warning.has_unknown_days]
        return {name for warning in about_days for name in warning.domains}


@dataclass(frozen=True, slots=True)
class NewsLimits:
    """`KnownDays` as a page shows them."""

    known_until: date | None = None
    warnings: Sequence[str] = ()


def read_news_limits(
    connection: Connection, domains: Collection[str], first_day: date, last_day: date
) -> NewsLimits:
    """Return the day until which all the domains are known, and the sentences of their warnings."""
    return _describe(connection, read_known_days(connection, domains, first_day, last_day))


def read_news_limits_of_list(
    connection: Connection, list_id: int, first_day: date, last_day: date
) -> NewsLimits:
    """Return `read_news_limits` for all domains of a list."""
    names = t"SELECT domain FROM list_domains WHERE list_id = {list_id}"
    return _describe(connection, _read_known_days(connection, names, first_day, last_day))


def read_known_days(
    connection: Connection, domains: Collection[str], first_day: date, last_day: date
) -> KnownDays:
    """Return how far some domains are known, and whose news of a period may be missing."""
    if not domains:
        return KnownDays()
    names = t"SELECT unnest(string_to_array({' '.join(domains)}, ' '))"
    return _read_known_days(connection, names, first_day, last_day)


def _describe(connection: Connection, known: KnownDays) -> NewsLimits:
    named = [domain for warning in known.warnings for domain in warning.named]
    titles = read_titles(connection, named)
    return NewsLimits(known.until, [warning.describe_all(titles) for warning in known.warnings])


def _read_known_days(
    connection: Connection, names_sql: Template, first_day: date, last_day: date
) -> KnownDays:
    rows = _read_domain_states(connection, names_sql, first_day, last_day)
    if not rows:
        return KnownDays()
    today = rows[0].today
    maybe_late = [name for row in rows if row.cause == _LATE for name in row.domains.split()]
    slack_days = _read_slack_days(connection, maybe_late) if maybe_late else {}

    groups = defaultdict[tuple[bool, bool, str], dict[str, date | None]](dict)
    for row in rows:
        if row.cause is None:
            continue
        names = row.domains.split()
        if row.cause == _LATE:
            age = (today - row.known_until).days
            names = [name for name in names if age > slack_days.get(name, _MIN_SLACK_DAYS)]
        if names:
            key = row.known_until is not None, row.has_unknown_days, row.cause
            groups[key].update(dict.fromkeys(names, row.known_until))
    warnings = [
        NewsWarning(_CAUSES[cause], has_unknown_days, dict(sorted(days.items())), today)
        for (_is_known, has_unknown_days, cause), days in sorted(groups.items())
    ]
    return KnownDays(
        min((row.known_until for row in rows if row.known_until), default=None), warnings
    )


def _read_domain_states(
    connection: Connection, names_sql: Template, first_day: date, last_day: date
) -> Sequence[Row[Any]]:
    today = t"(SELECT {archive_day_sql(t'now()')})"
    # One row per group of domains with the same day and the same cause for a warning, if any.
    query = t"""
        SELECT known_until, cause, has_unknown_days, {today} AS today,
            string_agg(name, ' ') FILTER (WHERE cause IS NOT NULL) AS domains
        FROM (
            SELECT name, known_until, unknown_because IS NOT NULL AS has_unknown_days,
                coalesce(unknown_because, incomparable_because) AS cause
            FROM (
                SELECT name, {KNOWN_UNTIL_SQL} AS known_until,
                    {_unknown_because_sql(last_day, today)} AS unknown_because,
                    -- Older ads may be missing from the longest span with which a day of the
                    -- period is compared.
                    CASE WHEN {archive_day_sql(t"gap_before")} + {FORMAT_UNUSED:literal}
                        > {first_day} THEN {REASON_SQL} END AS incomparable_because
                FROM ({names_sql}) requested (name)
                LEFT JOIN domains ON domains.domain = name
                LEFT JOIN domain_activity ON domain_activity.domain = name
                OFFSET 0
            ) states
        ) causes
        GROUP BY known_until, cause, has_unknown_days
    """
    return run_sql(connection, query).all()


def _unknown_because_sql(last_day: date, today: Template) -> Template:
    """Return SQL for why a period's last days are unknown. 'late' still needs the schedule."""
    return t"""CASE
        WHEN domains.checked_at IS NULL THEN {PartialReason.UNFINISHED}
        WHEN {KNOWN_UNTIL_SQL} > {last_day} THEN NULL
        WHEN domains.gap_after IS NOT NULL THEN {REASON_SQL}
        -- A worker counts the ads some seconds after the first check that has read them all.
        WHEN {KNOWN_UNTIL_SQL} IS NULL THEN NULL
        -- The first two conditions spare most domains the look-up of their checks.
        WHEN (attempted_at <> domains.checked_at OR complete_fetch_id <> domain_activity.fetch_id)
            AND EXISTS (
                SELECT FROM fetches
                WHERE fetches.domain = domains.domain AND fetches.id > domain_activity.fetch_id
                    AND (is_doubted OR EXISTS (SELECT FROM incomplete_checks WHERE id = fetches.id))
                    AND NOT EXISTS (
                        SELECT FROM complete_checks later
                        WHERE later.domain = fetches.domain AND later.id > fetches.id
                            AND NOT later.is_doubted
                    )
                OFFSET 0
            ) THEN {_FAILING:literal}
        WHEN {KNOWN_UNTIL_SQL} < least({last_day}, {today} - {_MIN_SLACK_DAYS:literal})
            THEN {_LATE:literal}
    END"""


def _read_slack_days(connection: Connection, domains: Sequence[str]) -> dict[str, int]:
    """Return for how many dates each scheduled domain may go unchecked while all is well."""
    watch_interval = t"""(
        SELECT interval '1 hour' * nullif(coalesce(
            max(CAST(CAST(value AS json) ->> 'PPCFETCH_SCHEDULE_HOURS' AS float8)), 24
        ), 0)
        FROM facts WHERE name = 'settings of workers'
    )"""
    # A budget may stretch an interval. The shortest one decides when a domain is checked.
    query = t"""
        SELECT days, string_agg(domain, ' ') AS domains FROM (
            SELECT domain, CAST(ceil({_MAX_PUNCTUAL_INTERVALS:literal} * min(
                date_part('epoch', coalesce(every, {watch_interval})) / 86400
                * {stretch_factor_sql(t"user_id", t"every", t"domain")}
            )) AS integer) AS days
            FROM ({WANTED_DOMAINS_SQL}) wanted
            WHERE domain = ANY(string_to_array({" ".join(domains)}, ' '))
            GROUP BY domain
        ) schedules
        WHERE days > {_MIN_SLACK_DAYS:literal} GROUP BY days
    """
    return {name: row.days for row in run_sql(connection, query) for name in row.domains.split()}
