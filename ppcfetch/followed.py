"""SQL fragments that say which domain lists a user may access, and which domains users follow.

Ada's agency works for shop.example, whose competitor is rival.example. She puts both in a list and
watches the list, so both are checked regularly and their news reaches her inbox. The scheduler, the
inbox and notifications embed these fragments, so that they agree on which domains those are.

| A domain is | if |
| --- | --- |
| watched | a user watches it directly, or watches a list that contains it |
| wanted | an enabled user's watch, scheduled list or brand alert needs regular checks of it |
| followed | its news is reported to the user; `_follows_sql` lists the ways |
| a rival | a watch or list marks it as a competitor; otherwise it is a *client* |

A brand alert reports other advertisers who use a domain's brand. The argument `user` is a user ID,
or SQL for one, such as `t"users.id"`.
"""

from string.templatelib import Template

from ppcfetch.domains.targets import is_domain_sql
from ppcfetch.guests import may_browse_sql
from ppcfetch.verdicts.team import is_in_team

# --- Lists, and who may access them ---


def _may_edit_list_sql(user: int | Template) -> Template:
    return t"(lists.user_id = {user} OR (lists.for_team AND {is_in_team(user)}))"


def editable_lists_sql(user: int | Template) -> Template:
    """Return a query of the lists that a user may edit. Only editors see notes and alerts."""
    return t"SELECT * FROM lists WHERE {_may_edit_list_sql(user)}"


def visible_lists_sql(user: int | Template) -> Template:
    """Return a query of the lists that a user may see. Treat other lists as nonexistent."""
    return t"SELECT * FROM lists WHERE {_may_edit_list_sql(user)} OR lists.shared"


def visible_list_entries_sql(user: int | Template) -> Template:
    """Return a query of the domains in each list that a user sees. Its rows can be locked."""
    return t"""
        SELECT list_id, domain, is_rival
        FROM ({visible_lists_sql(user)}) visible_lists
        JOIN list_domains ON list_domains.list_id = visible_lists.id
    """


ALL_LISTS_SQL = t"SELECT id, user_id, name, NOT (shared OR for_team) AS is_private FROM lists"
"""Every list, without any permission check. Only its owner may learn a private list's name."""


def list_domains_sql(list_id: int) -> Template:
    """Return a query of a list's domains, without any permission check."""
    return t"SELECT domain FROM list_domains WHERE list_id = {list_id}"


def list_entry_sql(list_id: int | Template, domain: Template) -> Template:
    """Return a query of a domain's entry in a list, without any permission check."""
    return t"""
        SELECT list_id, added_at FROM list_domains WHERE list_id = {list_id} AND domain = {domain}
    """


def is_list_client_sql(list_id: int | Template, domain: Template) -> Template:
    """Return the condition that a domain is a client of a list, without any permission check."""
    return t"EXISTS ({list_entry_sql(list_id, domain)} AND NOT is_rival)"


# --- Brand alerts ---

# The brand alerts that are not paused. A guest's alerts are paused; see `ppcfetch.guests`.
ACTIVE_ALERTS_SQL = t"""
SELECT id, user_id, domain, searches, created_at
FROM brand_alerts
WHERE {may_browse_sql(t"brand_alerts.user_id")}
"""

# The advertisers and look-alike domains that a brand alert has found, and checks regularly.
_MONITORED_FINDINGS_SQL = t"""
SELECT active_alerts.user_id, brand_findings.target AS domain, brand_findings.check_every
FROM brand_findings
JOIN ({ACTIVE_ALERTS_SQL}) active_alerts ON active_alerts.id = brand_findings.alert_id
WHERE brand_findings.check_every IS NOT NULL
"""


def alerts_including_paused_sql(user: int | Template) -> Template:
    """Return a query of the IDs of a user's brand alerts and the alerts of lists they may edit.

    Each brand gets one alert: the user's own if there is one, otherwise the oldest.
    """
    return t"""
        SELECT DISTINCT ON (domain) id
        FROM (
            SELECT own.id, own.domain, true AS is_own
            FROM brand_alerts own
            WHERE own.user_id = {user}
            UNION ALL
            SELECT attached.id, attached.domain, false AS is_own
            FROM ({editable_lists_sql(user)}) editable_lists
            JOIN list_alerts ON list_alerts.list_id = editable_lists.id
            JOIN brand_alerts attached ON attached.id = list_alerts.alert_id
        ) alerts
        ORDER BY domain, is_own DESC, id
    """


def user_alerts_sql(user: int | Template) -> Template:
    """Return a query of the IDs of a user's alerts, as above, but with no rows for a guest."""
    return t"SELECT id FROM ({alerts_including_paused_sql(user)}) kept WHERE {may_browse_sql(user)}"


# --- Watches ---

# Who watches which domain since when: one row per direct watch, and per watched list's domain.
WATCHED_SQL = t"""
-- Direct watches. The watch of an advertiser is paused while its user is a guest.
SELECT user_id, domain, created_at AS since, CAST(NULL AS bigint) AS list_id, is_rival
FROM watches
WHERE {is_domain_sql(t"watches.domain")} OR {may_browse_sql(t"watches.user_id")}
UNION ALL
-- Watches of lists that the watcher may still see.
SELECT list_watches.user_id, domain, greatest(list_watches.created_at, added_at) AS since,
    list_id, is_rival
FROM list_watches
JOIN LATERAL ({visible_lists_sql(t"list_watches.user_id")}) visible_lists
    ON visible_lists.id = list_watches.list_id
JOIN list_domains USING (list_id)
"""

ALL_WATCHES_SQL = t"SELECT user_id, domain FROM watches"
"""Every direct watch, including the paused ones that `WATCHED_SQL` leaves out."""


# --- The domains that are checked regularly ---

# One row per reason that an enabled user has to keep a domain up to date.
#
# `every` is the check interval. It is null for a watch, which uses the site's interval. `since` is
# when a direct watch or a scheduled list was created, and null for the other reasons.
WANTED_DOMAINS_SQL = t"""
SELECT reasons.*
FROM (
    -- Watches. The schedule of a list replaces a watch of that list by its owner.
    SELECT user_id, domain, CASE WHEN list_id IS NULL THEN since END AS since,
        CAST(NULL AS interval) AS every
    FROM ({WATCHED_SQL}) watched
    WHERE NOT EXISTS (
        SELECT FROM lists
        WHERE lists.id = watched.list_id
            AND lists.user_id = watched.user_id
            AND lists.refresh_every IS NOT NULL
    )
    UNION ALL
    -- Scheduled lists.
    SELECT user_id, domain, created_at AS since, refresh_every AS every
    FROM lists
    JOIN list_domains ON list_domains.list_id = lists.id
    WHERE refresh_every IS NOT NULL
    UNION ALL
    SELECT user_id, domain, NULL AS since, interval '1 day' AS every
    FROM ({ACTIVE_ALERTS_SQL}) active_alerts
    UNION ALL
    SELECT user_id, domain, NULL AS since, check_every AS every
    FROM ({_MONITORED_FINDINGS_SQL}) monitored_findings
) reasons
JOIN users ON users.id = reasons.user_id AND users.disabled_at IS NULL
"""


def wanted_domains_sql(user_id: int) -> Template:
    """Return a query of the domains that a user wants kept up to date. A domain may be repeated."""
    return t"SELECT domain FROM ({WANTED_DOMAINS_SQL}) wanted_by WHERE user_id = {user_id}"


def is_wanted_sql(domain: Template) -> Template:
    """Return the condition that at least one user wants a domain kept up to date."""
    return t"""EXISTS (
        SELECT FROM ({WANTED_DOMAINS_SQL}) wanted_by WHERE wanted_by.domain = {domain}
    )"""


# One row per reason that a user has to expect regular checks of a domain; `payer` is charged.
#
# The scheduler reads `WANTED_DOMAINS_SQL`, whereas this query tells whose checks are late. So it
# has a row for every reader of a list, and includes the lists of disabled owners. `since` is when
# the reason began to apply to the domain. `every` is the interval, or null for the site's interval.
EXPECTED_CHECKS_SQL = t"""
-- Watches, except of lists that the watcher owns.
SELECT user_id, user_id AS payer, domain, since, CAST(NULL AS interval) AS every
FROM ({WATCHED_SQL}) watched
WHERE NOT EXISTS (
    SELECT FROM lists WHERE lists.id = watched.list_id AND lists.user_id = watched.user_id
)
UNION ALL
-- Lists that their owner schedules or watches. The owner pays, and each reader expects the checks.
SELECT reader.id AS user_id, lists.user_id AS payer, domain,
    greatest(added_at, lists.created_at, scheduled_at, owner_watch.created_at) AS since,
    refresh_every AS every
FROM lists
LEFT JOIN list_watches owner_watch
    ON owner_watch.list_id = lists.id AND owner_watch.user_id = lists.user_id
JOIN users reader ON (
    {_may_edit_list_sql(t"reader.id")}
    OR (lists.shared AND (reader.id, lists.id) IN (SELECT user_id, list_id FROM subscriptions))
)
JOIN list_domains ON list_domains.list_id = lists.id
WHERE refresh_every IS NOT NULL OR owner_watch.list_id IS NOT NULL
UNION ALL
SELECT user_id, user_id AS payer, domain, created_at AS since, interval '1 day' AS every
FROM ({ACTIVE_ALERTS_SQL}) active_alerts
"""

# Each user's own and clients' domains, and the domains that the user's brand alerts check.
OWN_DOMAINS_SQL = t"""
SELECT user_id, domain FROM ({WATCHED_SQL}) watched WHERE NOT is_rival
UNION
SELECT user_id, domain FROM lists JOIN list_domains ON list_id = lists.id WHERE NOT is_rival
UNION
SELECT user_id, domain FROM ({ACTIVE_ALERTS_SQL}) active_alerts
UNION
SELECT user_id, domain FROM ({_MONITORED_FINDINGS_SQL}) monitored_findings
"""


# --- The domains whose news a user gets ---


def _follows_sql(user: int | Template) -> Template:
    """Return a query with one row for each way in which a user follows a domain, and since when.

    The ways are a watch, a brand alert, a subscription to a list, and a list that the user may
    edit. Such a list has rows with `is_followed` false unless its owner has it checked regularly.
    """
    # `OFFSET 0` stops PostgreSQL from inlining a subquery.
    editable_lists = t"""
        SELECT id, (
            refresh_every IS NOT NULL
            OR (for_team AND EXISTS (  -- a team's list that its owner watches
                SELECT FROM list_watches
                WHERE list_watches.list_id = editable.id AND list_watches.user_id = editable.user_id
            ))
        ) AS is_checked
        FROM ({editable_lists_sql(user)}) editable
        OFFSET 0
    """
    return t"""
        SELECT domain, since, is_rival, true AS is_followed
        FROM ({WATCHED_SQL}) watched
        WHERE watched.user_id = {user}
        UNION ALL
        SELECT domain, created_at AS since, false AS is_rival, true AS is_followed
        FROM ({ACTIVE_ALERTS_SQL}) active_alerts
        WHERE active_alerts.user_id = {user}
        UNION ALL
        SELECT domain, added_at AS since, is_rival, true AS is_followed
        FROM subscriptions subscribed  -- The alias lets `user` refer to an outer `subscriptions`.
        JOIN list_domains USING (list_id)
        WHERE subscribed.user_id = {user}
            AND subscribed.list_id IS NOT NULL
            AND EXISTS (  -- The user may still see the list.
                SELECT FROM ({visible_lists_sql(user)}) visible_lists
                WHERE visible_lists.id = subscribed.list_id
                OFFSET 0
            )
        UNION ALL
        SELECT domain, added_at AS since, is_rival, is_checked AS is_followed
        FROM ({editable_lists}) editable_lists
        JOIN list_domains ON list_domains.list_id = editable_lists.id
    """


def followed_domains_sql(user: int | Template, list_id: Template = t"NULL") -> Template:
    """Return a query of a list's domains or, without a list, of all domains that a user follows.

    The inbox, notifications, feeds, downloads and the API all report news about these domains. Each
    domain appears once; `since` is when it was added or first followed.
    """
    all_followed_domains = t"""
        SELECT domain, min(coalesce(since, '-infinity')) AS since
        FROM ({_follows_sql(user)}) follows
        WHERE {list_id} IS NULL AND is_followed
        GROUP BY domain
    """
    domains_of_list = t"""
        SELECT domain, coalesce(added_at, '-infinity') AS since
        FROM ({visible_lists_sql(user)}) visible_lists
        JOIN list_domains ON list_domains.list_id = visible_lists.id
        WHERE {list_id} IS NOT NULL AND visible_lists.id = {list_id}
    """
    # `list_id` may be a column, so PostgreSQL has to choose. Only one of the two queries has rows.
    return t"{all_followed_domains} UNION ALL {domains_of_list}"


def inbox_domains_sql(user: int | Template) -> Template:
    """Return a query of the domains that a user follows or has in an editable list.

    `is_client` is false if the domain is a rival wherever it appears. The user is then not asked to
    review its advertisers.
    """
    return t"""
        SELECT domain, bool_or(is_followed) AS is_followed, NOT bool_and(is_rival) AS is_client
        FROM ({_follows_sql(user)}) follows
        GROUP BY domain
    """


def client_domains_sql(user: int | Template) -> Template:
    """Return a query of the clients among `inbox_domains_sql`. A domain may be repeated."""
    return t"SELECT domain FROM ({_follows_sql(user)}) follows WHERE NOT is_rival"


def rival_domains_sql(user: int | Template) -> Template:
    """Return a query of the domains that are a rival in any of a user's lists or watches."""
    return t"SELECT domain FROM ({_follows_sql(user)}) follows WHERE is_rival"


# --- Whether anybody at all has an interest in a domain ---

IS_ANY_FOLLOWED = t"(EXISTS (SELECT FROM watches) OR EXISTS (SELECT FROM list_domains))"
"""Whether anybody watches a domain or has one in a list."""


def is_in_a_list_sql(domain: Template) -> Template:
    """Return the condition that a domain is in a list whose owner is not disabled."""
    return t"""EXISTS (
        SELECT FROM list_domains
        JOIN lists ON lists.id = list_domains.list_id
        JOIN users ON users.id = lists.user_id
        WHERE list_domains.domain = {domain} AND users.disabled_at IS NULL
    )"""


def is_in_list_watch_or_alert_sql(domain: Template) -> Template:
    """Return the condition that a domain is in any list, watch or alert.

    Unlike `is_wanted_sql`, this also counts unchecked lists, paused watches and disabled users.
    """
    return t"""(
        EXISTS (SELECT FROM watches WHERE watches.domain = {domain})
        OR EXISTS (SELECT FROM list_domains WHERE list_domains.domain = {domain})
        OR EXISTS (SELECT FROM brand_alerts WHERE brand_alerts.domain = {domain})
        OR EXISTS (SELECT FROM brand_findings WHERE target = {domain} AND check_every IS NOT NULL)
    )"""
