"""What a subscription covers, as SQL for any statement that has a row of `subscriptions`."""

from ppcfetch.tracking.scope import alerts_of, followed_by

DOMAINS = followed_by("subscriptions.user_id", "subscriptions.list_id")
"""The domains of a subscription; a list that is no longer shared has none."""

IS_UNTOLD = "greatest(wanted.since, subscriptions.chosen_at) >= subscriptions.told_until"
"""Whether a domain has come into a subscription since its last message."""

HAS_EVENTS = "EXISTS (SELECT FROM events WHERE domain = domains.domain AND position > {after})"
"""Whether anything has happened to a row of `domains`. Not all of that need be worth telling."""


def covers_brand(domain: str) -> str:
    """Return the condition that a subscription includes its owner's alert for a domain."""
    return f"(subscriptions.list_id IS NULL OR {domain} IN (SELECT domain FROM ({DOMAINS}) listed))"  # noqa: S608 -- our own text


ALERTS = f"""
SELECT id, news_at, CASE WHEN is_known THEN subscriptions.told_until END AS told,
    CASE WHEN is_known THEN subscriptions.told_position END AS told_position
FROM brand_alerts, LATERAL (
    SELECT (greatest(subscriptions.chosen_at, (
        SELECT since FROM ({DOMAINS}) listed
        WHERE subscriptions.list_id IS NOT NULL AND listed.domain = brand_alerts.domain
    )) >= subscriptions.told_until) IS NOT true AS is_known
) chosen
WHERE brand_alerts.id IN ({alerts_of("subscriptions.user_id")})
    AND {covers_brand("brand_alerts.domain")}
"""  # noqa: S608 -- our own text
"""The brand alerts of a subscription, and how far each was told; null if it is new to it."""
