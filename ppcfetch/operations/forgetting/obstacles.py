"""Find out who still needs a domain that an operator wants to forget.

Each *obstacle* is one sentence for the operator, such as "ann@agency.example watches it". It names
the user who can remove the obstacle, but never a private list, whose name may be a client's. A
disabled user cannot sign in to do that, so the sentence then ends with a command for the operator.
"""

import shlex
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow
from ppcfetch.evidence.kept import MARKS_SQL
from ppcfetch.followed import ALL_LISTS_SQL, ALL_WATCHES_SQL, list_entry_sql
from ppcfetch.formatting import plural, sanitise_text
from ppcfetch.infrastructure.database.sql import run_sql

_USER_SQL = t"""
users.email || CASE WHEN users.disabled_at IS NULL THEN '' ELSE ' (disabled)' END
"""
_DISABLED_EMAIL_SQL = t"CASE WHEN users.disabled_at IS NOT NULL THEN users.email END"


def require_unneeded(connection: Connection, domain: DomainName) -> None:
    """Make sure that nobody needs a domain. Raises: NotAllowedNow, which lists all obstacles."""
    obstacles = [
        *_describe_lists(connection, domain.name),
        *_describe_watches(connection, domain.name),
        *_describe_brand_alerts(connection, domain.name),
        *_describe_saved_ads(connection, domain.name),
        *_describe_evidence(connection, domain.name),
        *_describe_sent_links(connection, domain.name),
        *_describe_active_check(connection, domain.name),
    ]
    if obstacles:
        heading = f"{domain.unicode} is still needed, so nothing was deleted:"
        raise NotAllowedNow("\n  ".join([heading, *obstacles]))


def _describe_lists(connection: Connection, domain: str) -> list[str]:
    lists = t"""
    SELECT lists.name, lists.is_private, {_USER_SQL} AS owner,
        {_DISABLED_EMAIL_SQL} AS disabled_email
    FROM ({ALL_LISTS_SQL}) lists JOIN users ON users.id = lists.user_id
    WHERE EXISTS ({list_entry_sql(t"lists.id", t"{domain}")})
    ORDER BY lists.id
    """
    rows = run_sql(connection, lists)
    return [_with_remedy(f"It is on {_describe_list(row)}.", row.disabled_email) for row in rows]


def _describe_watches(connection: Connection, domain: str) -> list[str]:
    watchers = t"""
    SELECT {_USER_SQL} AS watcher, {_DISABLED_EMAIL_SQL} AS disabled_email
    FROM ({ALL_WATCHES_SQL}) watched JOIN users ON users.id = watched.user_id
    WHERE watched.domain = {domain}
    ORDER BY users.email
    """
    rows = run_sql(connection, watchers)
    return [_with_remedy(f"{row.watcher} watches it.", row.disabled_email) for row in rows]


def _describe_brand_alerts(connection: Connection, domain: str) -> list[str]:
    alerts = t"""
    SELECT {_USER_SQL} AS owner, brand_alerts.domain = {domain} AS is_brand,
        {_DISABLED_EMAIL_SQL} AS disabled_email
    FROM brand_alerts JOIN users ON users.id = brand_alerts.user_id
    WHERE brand_alerts.domain = {domain} OR brand_alerts.id IN (
        SELECT alert_id FROM brand_findings WHERE target = {domain} AND check_every IS NOT NULL
    )
    ORDER BY brand_alerts.id
    """
    obstacles = []
    for alert in run_sql(connection, alerts):
        if alert.is_brand:
            sentence = f"{alert.owner} has a brand alert for it."
        else:
            sentence = f"A brand alert of {alert.owner} has found it, and keeps checking it."
        obstacles.append(_with_remedy(sentence, alert.disabled_email))
    return obstacles


def _describe_saved_ads(connection: Connection, domain: str) -> list[str]:
    lists = t"""
    SELECT lists.name, lists.is_private, {_USER_SQL} AS owner, count(*) AS ads,
        {_DISABLED_EMAIL_SQL} AS disabled_email
    FROM saved_ads
    JOIN ({ALL_LISTS_SQL}) lists ON lists.id = saved_ads.list_id
    JOIN users ON users.id = lists.user_id
    WHERE saved_ads.domain = {domain}
    GROUP BY lists.id, lists.name, lists.is_private, users.id
    ORDER BY lists.id
    """
    obstacles = []
    for row in run_sql(connection, lists):
        saved = plural(row.ads, "{} of its ads is saved", "{} of its ads are saved")
        obstacles.append(_with_remedy(f"{saved} to {_describe_list(row)}.", row.disabled_email))
    return obstacles


def _describe_evidence(connection: Connection, domain: str) -> list[str]:
    """Describe the verdicts "somebody else", whose evidence is built from the stored ads."""
    marks = t"""
    SELECT marks.advertiser_id, coalesce({_USER_SQL}, 'A deleted user') AS author
    FROM ({MARKS_SQL}) marks
    LEFT JOIN users ON users.id = marks.set_by
    -- Evidence has an advertiser's ads to every domain, for whichever domain it was marked.
    WHERE marks.domain = {domain} OR marks.advertiser_id IN (
        SELECT advertiser_id FROM domain_advertisers WHERE domain = {domain}
    )
    GROUP BY 1, 2
    ORDER BY 1, 2
    """
    return [
        f"{mark.author} keeps evidence against its advertiser {mark.advertiser_id}."
        f" To give that up: ppcfetch unmark {mark.advertiser_id}"
        for mark in run_sql(connection, marks)
    ]


def _describe_sent_links(connection: Connection, domain: str) -> list[str]:
    """Describe the links to reports that cover a domain, even if it has left their list.

    Such a report hides a removed rival's advertisers, and needs the rival's data to recognise them.
    A report also needs the domain's ads in which an advertiser that it names uses the brand.
    """
    brand_users = t"""
    SELECT advertiser_id
    FROM domain_advertisers
    JOIN brand_ads USING (advertiser_id)
    JOIN brand_alerts ON brand_alerts.id = brand_ads.alert_id
    WHERE domain_advertisers.domain = {domain} AND brand_alerts.domain = reports.client AND (
        SELECT bool_or(ads.domain = {domain}) FROM ads
        WHERE advertiser_id = brand_ads.advertiser_id AND creative_id = brand_ads.creative_id
    ) IS NOT false  -- It is NULL if the command has just deleted the ad.
    """
    authors = t"""
    SELECT {_USER_SQL} AS author, count(*) AS links, {_DISABLED_EMAIL_SQL} AS disabled_email
    FROM reports JOIN users ON users.id = reports.user_id
    WHERE {domain} = ANY(reports.client || reports.rivals || reports.findings)
        OR reports.findings && ARRAY({brand_users})
    GROUP BY users.id
    ORDER BY users.email
    """
    obstacles = []
    for row in run_sql(connection, authors):
        links = plural(row.links, "{} link to a report", "{} links to reports")
        sentence = f"{row.author} has shared {links} about it."
        obstacles.append(_with_remedy(sentence, row.disabled_email))
    return obstacles


def _describe_active_check(connection: Connection, domain: str) -> list[str]:
    active_check = t"""
    SELECT fetches.job_id, {_USER_SQL} AS requester
    FROM fetches LEFT JOIN users ON users.id = fetches.asked_by
    WHERE fetches.domain = {domain} AND fetches.state = 'active'
    """
    check = run_sql(connection, active_check).one_or_none()
    if check is None:
        return []
    subject = "A check"
    if check.requester:
        subject = f"A check that {check.requester} requested"
    return [f"{subject} is in progress. To stop it: ppcfetch cancel {check.job_id}"]


def _with_remedy(obstacle: str, disabled_email: str | None) -> str:
    """Add the command that removes an obstacle, if the obstacle's user is disabled."""
    if disabled_email is None:
        return obstacle
    return f"{obstacle} To delete that account: ppcfetch user delete {shlex.quote(disabled_email)}"


def _describe_list(row: Row[Any]) -> str:
    if row.is_private:
        return f"a private list of {row.owner}"
    return f"the list “{sanitise_text(row.name)}” of {row.owner}"
