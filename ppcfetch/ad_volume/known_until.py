"""Read `known_until`: the last day on which a trusted check has read all of a domain's running ads.

Suppose that Oak is checked on 11 January, and that its later checks fail or break off. Oak is then
known until 11 January, and no statement that something did *not* happen may reach further. What the
later checks did see, such as an edited price, still counts.

Even a known day is not final. A morning's check does not see the evening, and Google lists some ads
weeks late. So say what Google had listed by that day, and not what happened.

`events.activity` stores the day with each count of running ads, so that it always agrees with the
chart. Python reads it as `Activity.known_until` or `Extent.known_until`, and SQL with the fragments
below. `watches.known_days` decides when the day lies so far back that readers need a warning.
"""

from datetime import date
from string.templatelib import Template

KNOWN_UNTIL_SQL = t"""CASE
    -- Only a minimum can have a gap, so most rows are spared the parsing of their series.
    WHEN domain_activity.rules >= 2 AND NOT domain_activity.is_minimum
        THEN domain_activity.checked_on
    ELSE nullif(
        least(
            domain_activity.checked_on,
            CAST(domain_activity.series -> 'completeness' ->> 2 AS date)  -- `last_day`
        ),
        {date.min:literal}
    )
END"""
"""`Activity.known_until` for a row of `domain_activity`."""


def known_until_sql(domain: Template) -> Template:
    """Return SQL for the `known_until` of a domain, whose name is given as SQL."""
    return (
        t"(SELECT {KNOWN_UNTIL_SQL} FROM domain_activity WHERE domain_activity.domain = {domain})"
    )


def offers_known_until_sql(domain: Template) -> Template:
    """Return SQL for the day until which a domain's offers are known, or null if they are not.

    Words are read later than ads, so this can be earlier than `known_until`.
    """
    return t"""(
        SELECT least({KNOWN_UNTIL_SQL}, phrase_rules.all_read_on)
        FROM domain_activity JOIN phrase_rules ON phrase_rules.domain = domain_activity.domain
        WHERE domain_activity.domain = {domain}
            AND {KNOWN_UNTIL_SQL} IS NOT NULL AND phrase_rules.all_read_on IS NOT NULL
    )"""
