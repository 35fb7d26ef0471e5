"""A user's lists, watches and brand alerts, as `ppcfetch.accounts` exports and deletes them."""

from string.templatelib import Template

from sqlalchemy import Connection

from ppcfetch.guests import may_browse_sql
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.verdicts.store import personal_verdicts_sql

LAST_VISITS = t"SELECT user_id, last_at FROM visits"
LIST_OWNERS = t"SELECT id AS list_id, user_id FROM lists"


def own_data(user_id: int) -> dict[str, Template]:
    """Return the queries for a user's personal data export, by section name."""
    return {
        "watches": t"SELECT * FROM watches WHERE user_id = {user_id} ORDER BY domain",
        "lists": t"""
            SELECT lists.*, ARRAY(
                SELECT domain FROM list_domains WHERE list_id = lists.id ORDER BY domain
            ) AS domains, ARRAY(
                SELECT domain FROM list_domains WHERE list_id = lists.id AND is_rival
                ORDER BY domain
            ) AS rivals, ARRAY(
                SELECT domain FROM removed_list_domains WHERE list_id = lists.id ORDER BY domain
            ) AS removed_domains
            FROM lists WHERE user_id = {user_id} ORDER BY id
        """,
        "report_presets": t"""
            SELECT report_presets.* FROM report_presets JOIN lists ON lists.id = list_id
            WHERE user_id = {user_id} ORDER BY list_id, domain
        """,
        "report_rivals": t"""
            SELECT report_rivals.* FROM report_rivals JOIN lists ON lists.id = list_id
            WHERE user_id = {user_id} ORDER BY list_id, client
        """,
        "watch_notices": t"""
            SELECT domain, kind, since, running_ads, reason FROM watch_notices
            WHERE user_id = {user_id} ORDER BY domain, kind
        """,
        "watch_agreements": t"""
            SELECT domain, agreed_at, searches_left FROM watch_agreements
            WHERE user_id = {user_id} ORDER BY domain
        """,
        "list_watches": t"SELECT * FROM list_watches WHERE user_id = {user_id} ORDER BY list_id",
        "visits": t"SELECT * FROM visits WHERE user_id = {user_id}",
        "brand_alerts": t"""
            SELECT domain, words, changed_at FROM brand_alerts WHERE user_id = {user_id}
        """,
        "brand_findings": t"""
            SELECT domain, target, found_at, review, ARRAY(
                SELECT creative_id FROM brand_ads
                WHERE alert_id = alert.id AND advertiser_id = target
            ) AS ads
            FROM brand_alerts alert JOIN brand_findings ON alert_id = alert.id
            -- Findings come from the ads of every domain, so a guest gets none.
            WHERE user_id = {user_id} AND {may_browse_sql(user_id)} ORDER BY domain, target
        """,
        "verdicts": personal_verdicts_sql(user_id),
    }


def lock_alerts(connection: Connection, email: str) -> None:
    """Lock a user's brand alerts. Call this before locking the account for deletion.

    A transaction that holds an alert's lock may still insert rows that refer to the user.
    """
    owner = t"SELECT id FROM users WHERE email = {email} FOR NO KEY UPDATE"
    user_id = run_sql(connection, owner).scalar()
    run_sql(
        connection, t"SELECT FROM brand_alerts WHERE user_id = {user_id} ORDER BY id FOR UPDATE"
    )


def transfer_shared_lists(connection: Connection, user_id: int) -> None:
    """Give each of a user's shared lists to the oldest account that watches or subscribes to it."""
    # Notes on saved ads were visible only to a list's editors, so the new owner must not inherit
    # them.
    delete_saved_ads = t"""
        DELETE FROM saved_ads USING lists WHERE lists.id = list_id AND lists.user_id = {user_id}
    """
    run_sql(connection, delete_saved_ads)

    # Gives each shared list a new owner (`heir`), preferring enabled accounts. If the heir already
    # has a list of that name, a suffix is added. It is random, so that nobody can block the
    # deletion of an account by taking the name beforehand.
    transfer = t"""
        UPDATE lists SET user_id = heir.user_id, name = CASE
            WHEN EXISTS (
                SELECT FROM lists own WHERE own.user_id = heir.user_id AND own.name = lists.name
            )
            THEN left(lists.name, 90) || ' (' || left(CAST(gen_random_uuid() AS text), 6) || ')'
            ELSE lists.name
        END
        FROM (
            SELECT DISTINCT ON (list_id) list_id, user_id FROM (
                SELECT list_id, user_id FROM list_watches
                UNION ALL SELECT list_id, user_id FROM subscriptions
            ) used JOIN users ON users.id = user_id
            WHERE user_id <> {user_id} ORDER BY list_id, disabled_at IS NOT NULL, user_id
        ) heir
        WHERE lists.id = heir.list_id AND lists.user_id = {user_id} AND lists.shared
    """
    run_sql(connection, transfer)
