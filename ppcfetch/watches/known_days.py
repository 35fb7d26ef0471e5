"""Warn readers of a period's news if some of that news may be missing.

If a rival's checks have failed since 11 January, an empty inbox would read as "nothing happened".
So the inbox, lists, reports, notifications, files and the API all warn in the same words: "News
about Oak since 11 January may be missing, because …". Clients read these sentences, so they quote
no error.

That day is the domain's `known_until`; see `ad_volume.known_until`. The days after it are
*unknown*. Every domain has a few unknown days until its next check, so they need a warning only if
checks have failed, or if there are more of them than the domain's schedule explains. A period that
ended with too many unknown days keeps its warning when the checks recover.
"""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from datetime import date
from itertools import islice
from string.templatelib import Template
from typing import Any, NamedTuple

from babel.lists import format_list
from sqlalchemy import Connection, Row

from ppcfetch.ad_volume.known_until import (
    KNOWN_UNTIL_SQL,
    period_known_until_sql,
    predates_archive_sql,
)
from ppcfetch.ad_volume.thresholds import FORMAT_UNUSED
from ppcfetch.catalogue.extent import REASON_SQL, Extent, PartialReason
from ppcfetch.catalogue.failing import IS_FAILING_SQL
from ppcfetch.catalogue.titles import read_titles
from ppcfetch.days import ARCHIVE_LAG, archive_day_sql
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.followed import WANTED_DOMAINS_SQL
from ppcfetch.formatting import LOCALE, _, day_in_words, isolate_bidi, number, plural
from ppcfetch.infrastructure.database.cached_plans import MAX_ARRAY_LENGTH
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.watches.budget.share import stretch_factor_sql

MAX_WARNING_NAMES = 5
_MAX_PUNCTUAL_INTERVALS = 1.5
"""A punctual schedule is never half an interval behind, despite its jitter and the queue."""
_MIN_SLACK_DAYS = 2
"""With punctual daily checks, `known_until` can lie this many days before today. A domain without
a schedule is allowed the same."""

_FAILING = "failing"
_LATE = "late"
_UNREAD = "unread"
_EXPIRED = "expired"
_CAUSES = {
    _FAILING: _("our later attempts to read the ads in Google’s archive have failed"),
    _LATE: _("we have not read all the ads in Google’s archive since then"),
    _UNREAD: _("we did not read all the ads in Google’s archive towards the end of this period"),
    _EXPIRED: _("Google’s archive had dropped the ads of this period before our first check"),
    **{reason.value: Extent(reason).cause for reason in PartialReason},
}
_NO_COMPLETE_CHECK = _CAUSES[PartialReason.UNFINISHED]


@dataclass(frozen=True, slots=True)
class NewsWarning:
    """Domains whose news of a period may be missing for the same reason."""

    cause: str
    """A clause such as "no check is complete yet"."""
    has_unknown_days: bool
    """False if the days are known, but lack the older ads with which they must be compared."""
    domains: Mapping[str, date | None]
    """The day until which each domain's period is known, in alphabetical order."""
    today: date

    @property
    def is_final(self) -> bool:
        """Whether the period is past, and no later check can tell what is missing from it."""
        return self.cause in {_CAUSES[_UNREAD], _CAUSES[_EXPIRED]}

    @property
    def domains_to_name(self) -> list[DomainName]:
        """The domains that a sentence about all of them names."""
        return [DomainName(name) for name in islice(self.domains, MAX_WARNING_NAMES)]

    def describe(self, domain: str, title: str) -> str:
        """Return the warning about one of the domains, under its display name."""
        return self._sentence({domain: title}, more=0)

    def describe_all(self, titles: Mapping[DomainName, str] | None = None) -> str:
        """Return the warning about all the domains. `titles` has names for `domains_to_name`."""
        by_name = {}
        for domain in self.domains_to_name:
            by_name[domain.name] = titles[domain] if titles else domain.unicode
        return self._sentence(by_name, more=len(self.domains) - len(by_name))

    def describe_unnamed(self) -> str:
        """Return the warning for a reader who may not learn the domains' names."""
        earliest = min(self.domains, key=lambda name: self.domains[name] or date.min)
        return self.describe(earliest, plural(len(self.domains), "{} domain", "{} domains"))

    def _sentence(self, titles: Mapping[str, str], *, more: int) -> str:
        """Return the warning about the domains in `titles`, and `more` that are only counted."""
        days = {self.domains[name] for name in titles}
        if more:
            days = set(self.domains.values())
        # In one warning, either all domains have a `known_until` or none has.
        any_day = next(iter(days))

        if any_day is None and self.cause != _NO_COMPLETE_CHECK:
            template = _(
                "Offers of {} cannot be compared and other news may be missing, because {}."
            )
            return template.format(_list_names(titles, more), self.cause)

        if any_day is None or not self.has_unknown_days:
            subject = _list_names(titles, more)
        elif len(days) == 1:  # "Oak and Elm since 11 January"
            day = day_in_words(any_day, self.today)
            subject = _("{} since {}").format(_list_names(titles, more), day)
        else:  # "Oak (since 11 January) and Elm (since 14 January)"
            day_by_domain = {}
            for name in titles:
                if known_until := self.domains[name]:
                    day_by_domain[name] = day_in_words(known_until, self.today)
            subject = _list_names(titles, more, day_by_domain)
        return _("News about {} may be missing, because {}.").format(subject, self.cause)


def _list_names(
    titles: Mapping[str, str], more: int, day_by_domain: Mapping[str, str] | None = None
) -> str:
    """Join display names, as in "Oak, Elm and 3 more"."""
    names = []
    for domain, title in titles.items():
        name = isolate_bidi(title)
        if day_by_domain:
            name = _("{} (since {})").format(name, day_by_domain[domain])
        names.append(name)
    if more:
        names.append(_("{} more").format(number(more)))
    return format_list(names, locale=LOCALE)


@dataclass(frozen=True, slots=True)
class KnownDays:
    """How much of a period is known about some domains."""

    until: date | None = None
    """The earliest `known_until` among them; None if none of them has one."""
    warnings: Sequence[NewsWarning] = ()

    @property
    def with_unknown_days(self) -> set[str]:
        """The domains whose checks fail, or are later than their schedule explains."""
        names: set[str] = set()
        for warning in self.warnings:
            if warning.has_unknown_days:
                names.update(warning.domains)
        return names


@dataclass(frozen=True, slots=True)
class NewsLimits:
    """`KnownDays` ready for a page: each warning is a sentence with the domains' display names."""

    known_until: date | None = None
    warnings: Sequence[str] = ()


class _WarningKind(NamedTuple):
    """What the domains of one warning have in common. Warnings are sorted by these fields."""

    has_known_until: bool
    has_unknown_days: bool
    cause: str


def read_news_limits(
    connection: Connection, domains: Collection[str], first_day: date, last_day: date
) -> NewsLimits:
    """Return the day until which all the domains are known, and the sentences of their warnings."""
    known = read_known_days(connection, domains, first_day, last_day)
    named = [domain for warning in known.warnings for domain in warning.domains_to_name]
    titles = read_titles(connection, named)
    return NewsLimits(known.until, [warning.describe_all(titles) for warning in known.warnings])


def read_known_days(
    connection: Connection, domains: Collection[str], first_day: date, last_day: date
) -> KnownDays:
    """Return the day until which all the domains are known, and the warnings for a period."""
    if not domains:
        return KnownDays()
    rows = _read_domain_states(connection, domains, first_day, last_day)
    today = rows[0].today
    maybe_late = []
    for row in rows:
        if row.unknown_because in {_LATE, _UNREAD}:
            maybe_late += row.domains.split()
    slack_days = _read_slack_days(connection, maybe_late)

    domains_by_kind = defaultdict[_WarningKind, dict[str, date | None]](dict)
    for row in rows:
        if row.domains is None:
            continue
        names = row.domains.split()
        unknown_names = names if row.unknown_because else []
        if row.unknown_because in {_LATE, _UNREAD} and row.known_until:
            age = (today - row.known_until).days
            if row.unknown_because == _UNREAD:
                age = (last_day - row.known_until).days
            unknown_names = [name for name in names if age > slack_days.get(name, _MIN_SLACK_DAYS)]
        has_known_until = row.known_until is not None
        if unknown_names:
            kind = _WarningKind(has_known_until, has_unknown_days=True, cause=row.unknown_because)
            domains_by_kind[kind].update(dict.fromkeys(unknown_names, row.known_until))
        # A schedule explains unknown days, but not the older ads that are missing.
        if row.incomparable_because and (other_names := set(names).difference(unknown_names)):
            cause = row.incomparable_because
            kind = _WarningKind(has_known_until, has_unknown_days=False, cause=cause)
            domains_by_kind[kind].update(dict.fromkeys(other_names, row.known_until))

    warnings = []
    for kind in sorted(domains_by_kind):
        days = dict(sorted(domains_by_kind[kind].items()))
        warnings.append(NewsWarning(_CAUSES[kind.cause], kind.has_unknown_days, days, today))
    known_untils = [row.known_until for row in rows if row.known_until]
    return KnownDays(min(known_untils, default=None), warnings)


def _read_domain_states(
    connection: Connection, domains: Collection[str], first_day: date, last_day: date
) -> Sequence[Row[Any]]:
    """Return one row per group of domains with the same `known_until` and causes for a warning.

    `domains` has their names, separated by spaces. It is null if they need no warning.
    """
    today = t"(SELECT {archive_day_sql(t'now()')})"
    # News compares a day with earlier days. "A new ad format" looks back furthest, `FORMAT_UNUSED`
    # days. Ads from before `gap_before` may be missing, and spoil a comparison that reaches them.
    incomparable_because = t"""CASE
        WHEN {archive_day_sql(t"gap_before")} + {FORMAT_UNUSED:literal} > {first_day}
        THEN {REASON_SQL}
    END"""
    state_of_each_domain = t"""
        SELECT name,
            period.known_until,
            {_unknown_because_sql(last_day, today)} AS unknown_because,
            {incomparable_because} AS incomparable_because
        -- Thousands of names are quicker to send, and to receive, as one string than as an array.
        FROM unnest(string_to_array({" ".join(domains)}, ' ')) requested (name)
        LEFT JOIN domains ON domains.domain = name
        LEFT JOIN domain_activity ON domain_activity.domain = name
        CROSS JOIN LATERAL (
            SELECT {period_known_until_sql(first_day, last_day)} AS known_until OFFSET 0
        ) period
        OFFSET 0  -- Makes PostgreSQL compute each column once, however often it is used.
    """
    groups = t"""
        SELECT known_until, unknown_because, incomparable_because,
            {today} AS today,
            string_agg(name, ' ') FILTER (
                WHERE unknown_because IS NOT NULL OR incomparable_because IS NOT NULL
            ) AS domains
        FROM ({state_of_each_domain}) states
        GROUP BY known_until, unknown_because, incomparable_because
    """
    return run_sql(connection, groups, plan_once=len(domains) <= MAX_ARRAY_LENGTH).all()


def _unknown_because_sql(last_day: date, today: Template) -> Template:
    """Return SQL for why a period's last days are unknown: a key of `_CAUSES`, or null.

    The caller still has to compare a domain that is `_LATE` or `_UNREAD` with its schedule.
    """
    return t"""CASE
        -- No check has ever completed.
        WHEN domains.checked_at IS NULL THEN {PartialReason.UNFINISHED}
        WHEN {predates_archive_sql(last_day)} THEN {_EXPIRED:literal}
        -- A trusted check has followed the period, so the state of later checks does not matter.
        WHEN {KNOWN_UNTIL_SQL} > {last_day} THEN CASE
            WHEN (period.known_until + {ARCHIVE_LAG.days:literal} >= {last_day}) IS NOT true
            THEN {_UNREAD:literal}
        END
        -- The last complete check may have missed running ads.
        WHEN domains.gap_after IS NOT NULL THEN {REASON_SQL}
        -- A worker counts the ads some seconds after the first check that has read them all.
        WHEN {KNOWN_UNTIL_SQL} IS NULL THEN NULL
        WHEN {IS_FAILING_SQL} THEN {_FAILING:literal}
        -- More days are unknown than even punctual daily checks would leave.
        WHEN {KNOWN_UNTIL_SQL} < least({last_day}, {today} - {_MIN_SLACK_DAYS:literal})
            THEN {_LATE:literal}
    END"""


def _read_slack_days(connection: Connection, domains: Sequence[str]) -> dict[str, int]:
    """Return by domain how many unknown days its schedule explains, if above the minimum."""
    if not domains:
        return {}
    # Use the workers' interval, which they store in `facts`. It defaults to 24 hours; 0 is never.
    watch_interval = t"""(
        SELECT interval '1 hour' * nullif(coalesce(
            max(CAST(CAST(value AS json) ->> 'PPCFETCH_SCHEDULE_HOURS' AS float8)), 24
        ), 0)
        FROM facts WHERE name = 'settings of workers'
    )"""
    chosen_days = t"date_part('epoch', coalesce(every, {watch_interval})) / 86400"
    # A budget may stretch an interval. The shortest one decides when a domain is checked.
    stretch = stretch_factor_sql(t"user_id", t"every", t"domain")
    shortest_days = t"min({chosen_days} * {stretch})"
    domains_by_days = t"""
        SELECT days, string_agg(domain, ' ') AS domains
        FROM (
            SELECT domain,
                CAST(ceil({_MAX_PUNCTUAL_INTERVALS:literal} * {shortest_days}) AS integer) AS days
            FROM ({WANTED_DOMAINS_SQL}) wanted
            WHERE domain = ANY(string_to_array({" ".join(domains)}, ' '))
            GROUP BY domain
        ) schedules
        WHERE days > {_MIN_SLACK_DAYS:literal}
        GROUP BY days
    """
    slack_days: dict[str, int] = {}
    for row in run_sql(connection, domains_by_days):
        slack_days.update(dict.fromkeys(row.domains.split(), row.days))
    return slack_days
