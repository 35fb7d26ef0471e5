"""Shared SQL fragments: which domain lists a user may access, and which domains users follow.

The scheduler, the inbox and notifications embed these fragments, so that all apply the same rules.
A watched domain has its ads checked regularly. It is either a *client*, for whom the user works, or
a *rival*. A brand alert reports other advertisers who use a domain's brand.

The argument `user` is a user ID, or SQL for one, such as `t"users.id"`.
"""

from string.templatelib import Template

from ppcfetch.domains.targets import is_domain_sql
from ppcfetch.guests import may_browse_sql
from ppcfetch.verdicts.team import is_in_team

ACTIVE_ALERTS_SQL = t"""
SELECT id, user_id, domain, searches, created_at FROM brand_alerts
WHERE {may_browse_sql(t"brand_alerts.user_id")}
"""
"""The brand alerts that are not paused. A guest's alerts are paused; see `ppcfetch.guests`."""


def visible_lists_sql(user: int | Template) -> Template:
    """Return a query of the lists that a user may see. Treat other lists as nonexistent."""
    return t"{editable_lists_sql(user)} OR lists.shared"


def editable_lists_sql(user: int | Template) -> Template:
    """Return a query of the lists that a user may edit. Only editors see notes and alerts."""
    return t"""
    SELECT * FROM lists WHERE lists.user_id = {user} OR lists.for_team AND {is_in_team(user)}
    """


def user_alerts_sql(user: int | Template) -> Template:
    """Return `kept_alerts_sql` for a user who may browse, and an empty query for a guest."""
    return t"SELECT id FROM ({kept_alerts_sql(user)}) kept WHERE {may_browse_sql(user)}"


def kept_alerts_sql(user: int | Template) -> Template:
    """Return a query of the IDs of a user's brand alerts and the alerts of lists they may edit.

    Each brand gets one alert: the user's own if there is one, otherwise the oldest.
    """
    return t"""
    SELECT DISTINCT ON (domain) id FROM (
        SELECT own.id, own.domain, true AS is_own FROM brand_alerts own WHERE own.user_id = {user}
        UNION ALL
        SELECT attached.id, attached.domain, false
        FROM ({editable_lists_sql(user)}) edited
        JOIN list_alerts ON list_alerts.list_id = edited.id
        JOIN brand_alerts attached ON attached.id = list_alerts.alert_id
    ) alerts ORDER BY domain, is_own DESC, id
    """


WATCHED_SQL = t"""
SELECT user_id, domain, created_at AS since, CAST(NULL AS bigint) AS list_id, is_rival FROM watches
-- The watch of an advertiser is paused while its user is a guest.
WHERE {is_domain_sql(t"watches.domain")} OR {may_browse_sql(t"watches.user_id")}
UNION ALL
SELECT list_watches.user_id, domain, greatest(list_watches.created_at, added_at), list_id, is_rival
FROM list_watches
JOIN LATERAL ({visible_lists_sql(t"list_watches.user_id")}) seen ON seen.id = list_watches.list_id
JOIN list_domains USING (list_id)
"""
"""Who watches which domain since when: one row per direct watch, and per watched list's domain."""

ALL_WATCHES_SQL = t"SELECT user_id, domain FROM watches"
"""Every direct watch, including the paused ones that `WATCHED_SQL` leaves out."""

IS_ANY_FOLLOWED = t"(EXISTS (SELECT FROM watches) OR EXISTS (SELECT FROM list_domains))"
"""Whether anybody watches a domain or has one in a list."""

WANTED_DOMAINS_SQL = t"""
SELECT reasons.* FROM (
    SELECT user_id, domain, CASE WHEN list_id IS NULL THEN since END AS since,
        CAST(NULL AS interval) AS every
    FROM ({WATCHED_SQL}) watched
    WHERE NOT EXISTS (  -- The schedule of a list replaces a watch of that list by its owner.
        SELECT FROM lists WHERE id = list_id AND user_id = watched.user_id
            AND refresh_every IS NOT NULL
    )
    UNION ALL  -- Scheduled lists.
    SELECT user_id, domain, created_at, refresh_every
    FROM lists JOIN list_domains ON list_id = lists.id WHERE refresh_every IS NOT NULL
    UNION ALL
    SELECT user_id, domain, NULL, interval '1 day' FROM ({ACTIVE_ALERTS_SQL}) alert
    UNION ALL  -- Advertisers and look-alike domains that a brand alert has found and monitors.
    SELECT user_id, target, NULL, check_every
    FROM brand_findings JOIN ({ACTIVE_ALERTS_SQL}) alert ON id = alert_id
    WHERE check_every IS NOT NULL
) reasons JOIN users ON users.id = reasons.user_id AND users.disabled_at IS NULL
"""
"""One row per reason that an enabled user has to keep a domain up to date.

`every` is the check interval. It is null for a watch, which uses the site's interval."""

OWN_DOMAINS_SQL = t"""
SELECT user_id, domain FROM ({WATCHED_SQL}) watched WHERE NOT is_rival
UNION
SELECT user_id, domain FROM lists JOIN list_domains ON list_id = lists.id WHERE NOT is_rival
UNION
SELECT user_id, domain FROM ({ACTIVE_ALERTS_SQL}) alert
UNION
SELECT user_id, target FROM brand_findings JOIN ({ACTIVE_ALERTS_SQL}) alert ON id = alert_id
WHERE check_every IS NOT NULL
"""
"""Each user's own and clients' domains, and the domains that the user's brand alerts check."""

EXPECTED_CHECKS_SQL = t"""
-- Watches, except of lists that the watcher owns.
SELECT user_id, user_id AS payer, domain, since, CAST(NULL AS interval) AS every
FROM ({WATCHED_SQL}) watched
WHERE NOT EXISTS (SELECT FROM lists WHERE id = list_id AND lists.user_id = watched.user_id)
UNION ALL  -- Lists that their owner schedules or watches, for the owner, team and subscribers.
SELECT reader.id, lists.user_id, domain,
    greatest(added_at, lists.created_at, scheduled_at, own.created_at), refresh_every
FROM lists
LEFT JOIN list_watches own ON own.list_id = lists.id AND own.user_id = lists.user_id
JOIN users reader ON reader.id = lists.user_id OR for_team AND {is_in_team(t"reader.id")}
    OR shared AND (reader.id, lists.id) IN (SELECT user_id, list_id FROM subscriptions)
JOIN list_domains ON list_domains.list_id = lists.id
WHERE refresh_every IS NOT NULL OR own.list_id IS NOT NULL
UNION ALL
SELECT user_id, user_id, domain, created_at, interval '1 day' FROM ({ACTIVE_ALERTS_SQL}) alert
"""
"""One row per reason that a user has to expect regular checks of a domain; `payer` is charged.

Unlike `WANTED_DOMAINS_SQL`, this includes the lists of disabled owners."""


def _follows_sql(user: int | Template) -> Template:
    """Return a query with one row for each way in which a user follows a domain, and since when.

    `OFFSET 0` stops PostgreSQL from inlining a subquery.
    """
    return t"""
    SELECT domain, since, is_rival, true AS is_followed
    FROM ({WATCHED_SQL}) watched WHERE watched.user_id = {user}
    UNION ALL
    SELECT domain, created_at, false, true FROM ({ACTIVE_ALERTS_SQL}) alert
    WHERE alert.user_id = {user}
    UNION ALL  -- Subscriptions to lists that the user may still see.
    SELECT domain, added_at, is_rival, true
    FROM subscriptions chosen JOIN list_domains USING (list_id)
    WHERE chosen.user_id = {user} AND chosen.list_id IS NOT NULL
        AND EXISTS (SELECT FROM ({visible_lists_sql(user)}) seen
            WHERE id = chosen.list_id OFFSET 0)
    UNION ALL  -- Editable lists, which count as followed only if their owner has them checked.
    SELECT domain, added_at, is_rival, is_checked FROM (
        SELECT id, refresh_every IS NOT NULL OR for_team AND EXISTS (
            SELECT FROM list_watches WHERE list_id = edited.id AND user_id = edited.user_id
        ) AS is_checked
        FROM ({editable_lists_sql(user)}) edited OFFSET 0
    ) own JOIN list_domains ON list_domains.list_id = own.id
    """


def followed_domains_sql(user: int | Template, list_id: Template = t"NULL") -> Template:
    """Return a query of a list's domains or, without a list, of all domains that a user follows.

    The inbox, notifications, feeds, downloads and the API all report news about these domains. Each
    domain appears once; `since` is when it was added or first followed.
    """
    return t"""
    SELECT domain, min(coalesce(since, '-infinity')) AS since FROM ({_follows_sql(user)}) follows
    WHERE {list_id} IS NULL AND is_followed GROUP BY domain
    UNION ALL  -- Only one branch has rows, depending on whether a list is given.
    SELECT domain, coalesce(added_at, '-infinity')
    FROM ({visible_lists_sql(user)}) seen JOIN list_domains ON list_domains.list_id = seen.id
    WHERE {list_id} IS NOT NULL AND seen.id = {list_id}
    """


def inbox_domains_sql(user: int | Template) -> Template:
    """Return a query of the domains that a user follows or has in an editable list.

    `is_client` is false if the domain is a rival wherever it appears. The user is then not asked to
    review its advertisers.
    """
    return t"""
    SELECT domain, bool_or(is_followed) AS is_followed, NOT bool_and(is_rival) AS is_client
    FROM ({_follows_sql(user)}) follows GROUP BY domain
    """


def client_domains_sql(user: int | Template) -> Template:
    """Return a query of the clients among `inbox_domains_sql`. A domain may be repeated."""
    return t"SELECT domain FROM ({_follows_sql(user)}) follows WHERE NOT is_rival"


def rival_domains_sql(user: int | Template) -> Template:
    """Return a query of the domains that are a rival in any of a user's lists or watches."""
    return t"SELECT domain FROM ({_follows_sql(user)}) follows WHERE is_rival"


def listed_domains_sql(user: int | Template) -> Template:
    """Return a query of the domains in each list that a user sees. Its rows can be locked."""
    return t"""
    SELECT list_id, domain, is_rival
    FROM ({visible_lists_sql(user)}) seen JOIN list_domains ON list_id = seen.id
    """


ALL_LISTS_SQL = t"SELECT id, user_id, name, NOT (shared OR for_team) AS is_private FROM lists"
"""Every list, without any permission check. Only its owner may learn a private list's name."""


def list_entry_sql(list_id: int | Template, domain: Template) -> Template:
    """Return a query of a domain's entry in a list, without any permission check."""
    return t"""
    SELECT list_id, added_at FROM list_domains WHERE list_id = {list_id} AND domain = {domain}
    """


def wanted_domains_sql(user_id: int) -> Template:
    """Return a query of the domains that a user wants kept up to date. A domain may be repeated."""
    return t"SELECT domain FROM ({WANTED_DOMAINS_SQL}) wanted_by WHERE user_id = {user_id}"


def list_domains_sql(list_id: int) -> Template:
    """Return a query of a list's domains, without any permission check."""
    return t"SELECT domain FROM list_domains WHERE list_id = {list_id}"


def is_wanted_sql(domain: Template) -> Template:
    """Return the condition that at least one user wants a domain kept up to date."""
    return (
        t"EXISTS (SELECT FROM ({WANTED_DOMAINS_SQL}) wanted_by WHERE wanted_by.domain = {domain})"
    )


def is_in_a_list_sql(domain: Template) -> Template:
    """Return the condition that a domain is in a list whose owner is not disabled."""
    return t"""EXISTS (
        SELECT FROM list_domains JOIN lists ON lists.id = list_id JOIN users ON users.id = user_id
        WHERE list_domains.domain = {domain} AND disabled_at IS NULL
    )"""


def is_tracked_sql(domain: Template) -> Template:
    """Return the condition that a domain is in any list, watch or alert.

    This includes domains that `WANTED_DOMAINS_SQL` leaves out.
    """
    return t"""(
        EXISTS (SELECT FROM watches WHERE watches.domain = {domain})
        OR EXISTS (SELECT FROM list_domains WHERE list_domains.domain = {domain})
        OR EXISTS (SELECT FROM brand_alerts WHERE brand_alerts.domain = {domain})
        OR EXISTS (SELECT FROM brand_findings WHERE target = {domain} AND check_every IS NOT NULL)
    )"""
