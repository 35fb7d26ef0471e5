"""A user's lists, watches and brand alerts, as `ppcfetch.accounts` exports and deletes them."""

from sqlalchemy import Connection, text

from ppcfetch.verdicts.store import OWN_VERDICTS

OWN_DATA = {
    "watches": "SELECT * FROM watches WHERE user_id = :user ORDER BY domain",
    "lists": """
        SELECT lists.*, ARRAY(
            SELECT domain FROM list_domains WHERE list_id = lists.id ORDER BY domain
        ) AS domains, ARRAY(
            SELECT domain FROM list_domains WHERE list_id = lists.id AND is_rival ORDER BY domain
        ) AS rivals, ARRAY(
            SELECT domain FROM removed_list_domains WHERE list_id = lists.id ORDER BY domain
        ) AS removed_domains
        FROM lists WHERE user_id = :user ORDER BY id
    """,
    "report_presets": """
        SELECT report_presets.* FROM report_presets JOIN lists ON lists.id = list_id
        WHERE user_id = :user ORDER BY list_id, domain
    """,
    "watch_notices": """
        SELECT domain, kind, since, running_ads, reason FROM watch_notices
        WHERE user_id = :user ORDER BY domain, kind
    """,
    "watch_agreements": """
        SELECT domain, agreed_at, searches_left FROM watch_agreements
        WHERE user_id = :user ORDER BY domain
    """,
    "list_watches": "SELECT * FROM list_watches WHERE user_id = :user ORDER BY list_id",
    "visits": "SELECT * FROM visits WHERE user_id = :user",
    "brand_alerts": "SELECT domain, words, changed_at FROM brand_alerts WHERE user_id = :user",
    "brand_findings": """
        SELECT domain, target, found_at, review, ARRAY(
            SELECT creative_id FROM brand_ads WHERE alert_id = alert.id AND advertiser_id = target
        ) AS ads
        FROM brand_alerts alert JOIN brand_findings ON alert_id = alert.id
        WHERE user_id = :user ORDER BY domain, target
    """,
    "verdicts": OWN_VERDICTS,
}
"""The queries for a user's personal data export, by section name."""

LAST_VISITS = "SELECT user_id, last_at FROM visits"
"""Selects when each user last opened their inbox."""
LIST_OWNERS = "SELECT id AS list_id, user_id FROM lists"

# Gives each shared list a new owner (`heir`), preferring enabled accounts. If the heir already has
# a list of that name, a suffix is added. It is random, so that nobody can block the deletion of an
# account by taking the name beforehand.
_TRANSFER_SHARED_LISTS = text("""
UPDATE lists SET user_id = heir.user_id, name = CASE
    WHEN EXISTS (SELECT FROM lists own WHERE own.user_id = heir.user_id AND own.name = lists.name)
    THEN left(lists.name, 90) || ' (' || left(CAST(gen_random_uuid() AS text), 6) || ')'
    ELSE lists.name
END
FROM (
    SELECT DISTINCT ON (list_id) list_id, user_id FROM (
        SELECT list_id, user_id FROM list_watches
        UNION ALL SELECT list_id, user_id FROM subscriptions
    ) used JOIN users ON users.id = user_id
    WHERE user_id <> :user ORDER BY list_id, disabled_at IS NOT NULL, user_id
) heir
WHERE lists.id = heir.list_id AND lists.user_id = :user AND lists.shared
""")

# Notes on saved ads were visible only to a list's editors, so the new owner must not inherit them.
_DELETE_SAVED_ADS = text("""
DELETE FROM saved_ads USING lists WHERE lists.id = list_id AND lists.user_id = :user
""")

_LOCK_OWNER = text("SELECT id FROM users WHERE email = :email FOR NO KEY UPDATE")
_LOCK_ALERTS = text("SELECT FROM brand_alerts WHERE user_id = :user ORDER BY id FOR UPDATE")


def lock_alerts(connection: Connection, email: str) -> None:
    """Lock a user's brand alerts. Call this before locking the account for deletion.

    A transaction that holds an alert's lock may still insert rows that refer to the user.
    """
    connection.execute(_LOCK_ALERTS, {"user": connection.scalar(_LOCK_OWNER, {"email": email})})


def transfer_shared_lists(connection: Connection, user_id: int) -> None:
    """Give each of a user's shared lists to the oldest account that watches or subscribes to it."""
    connection.execute(_DELETE_SAVED_ADS, {"user": user_id})
    connection.execute(_TRANSFER_SHARED_LISTS, {"user": user_id})
