"""SQL fragments for the domains and brand alerts that a subscription covers.

The enclosing statement must have a row of `subscriptions` in scope. A domain joins the subscription
when the user chooses its list (`chosen_at`) or adds the domain (`since`), whichever is later.
"""

from string.templatelib import Template

from ppcfetch.followed import followed_domains_sql, user_alerts_sql

COVERED_DOMAINS = followed_domains_sql(t"subscriptions.user_id", t"subscriptions.list_id")
"""A query of the subscription's domains. It is empty for a list that is no longer shared."""

IS_NEWLY_COVERED = t"greatest(wanted.since, subscriptions.chosen_at) >= subscriptions.told_until"
"""Whether `wanted` (from `COVERED_DOMAINS`) joined the subscription since the last notification."""


def is_in_scope_sql(domain: str | Template) -> Template:
    """Return the condition that a subscription has no list, or that its list has the domain."""
    return t"""(subscriptions.list_id IS NULL OR {domain}
        IN (SELECT domain FROM ({COVERED_DOMAINS}) listed))"""


COVERED_ALERTS = t"""
SELECT id, news_at, CASE WHEN is_known THEN subscriptions.told_until END AS told,
    CASE WHEN is_known THEN subscriptions.told_position END AS told_position
FROM brand_alerts, LATERAL (
    SELECT (greatest(subscriptions.chosen_at, (
        SELECT since FROM ({COVERED_DOMAINS}) listed
        WHERE subscriptions.list_id IS NOT NULL AND listed.domain = brand_alerts.domain
    )) >= subscriptions.told_until) IS NOT true AS is_known
) chosen
WHERE brand_alerts.id IN ({user_alerts_sql(t"subscriptions.user_id")})
    AND {is_in_scope_sql(t"brand_alerts.domain")}
"""
"""A query of the subscription's brand alerts, with the time and position up to which each was
reported. Both are NULL for an alert that is new to the subscription."""
