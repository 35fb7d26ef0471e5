"""Revoke the secrets with which an intruder could go on reading after a password has changed.

After a restore, an operator can revoke those of all users.

Secret links to reports stay. They open frozen copies, which the user's clients already hold.
"""

from dataclasses import dataclass

from babel.lists import format_list
from sqlalchemy import Connection

from ppcfetch.formatting import LOCALE, _, plural
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.lists.domain_settings import LINK_COUNT_SQL
from ppcfetch.watches.visits import count_feeds, renew_feed_secret


@dataclass(frozen=True, slots=True)
class RevokedSecrets:
    """How many secrets have ended, or would end: one user's, or those of the whole site."""

    api_keys: int = 0
    csv_links: int = 0
    feeds: int = 0
    """A user has one feed, from the first visit to the inbox."""
    webhooks: int = 0
    """Webhooks are only paused, so that their user can resume those that they know."""

    def list_counts(self) -> str:
        """Return a list such as "2 API keys and 1 webhook", or an empty text if all are zero."""
        kinds = (
            (self.api_keys, "{} API key", "{} API keys"),
            (self.feeds, "{} feed URL", "{} feed URLs"),
            (self.csv_links, "{} CSV link", "{} CSV links"),
            (self.webhooks, "{} webhook", "{} webhooks"),
        )
        counts = [plural(count, one, many) for count, one, many in kinds if count]
        return format_list(counts, locale=LOCALE)

    def describe(self) -> str:
        """Return sentences that say what a new password has ended; empty if nothing."""
        revoked, sentences = [], []
        if self.api_keys:
            revoked.append(plural(self.api_keys, "{} API key", "{} API keys"))
        if self.csv_links:
            revoked.append(plural(self.csv_links, "{} CSV link", "{} CSV links"))
        if self.feeds:
            revoked.append(_("the news feed’s URL"))
        if revoked:
            sentence = _("The new password has revoked {}.")
            sentences.append(sentence.format(format_list(revoked, locale=LOCALE)))
        if self.webhooks:
            sentences.append(
                plural(
                    self.webhooks,
                    "{} webhook is paused, and can be resumed under Notifications.",
                    "{} webhooks are paused, and can be resumed under Notifications.",
                )
            )
        return " ".join(sentences)


def revoke_secrets(connection: Connection, user_id: int) -> RevokedSecrets:
    """Delete a user's API keys and CSV links, replace the feed's URL, and pause the webhooks."""
    delete_api_keys = t"DELETE FROM api_keys WHERE user_id = {user_id}"
    delete_csv_links = t"""
        DELETE FROM offer_links WHERE user_id = {user_id} RETURNING {LINK_COUNT_SQL}
    """
    # Notifications by e-mail go on, because they always go to the account's own address.
    pause_webhooks = t"""
        UPDATE subscriptions SET next_at = NULL
        WHERE user_id = {user_id} AND channel = 'webhook' AND next_at IS NOT NULL
    """
    return RevokedSecrets(
        api_keys=run_sql(connection, delete_api_keys).rowcount,
        csv_links=sum(run_sql(connection, delete_csv_links).scalars()),
        feeds=int(renew_feed_secret(connection, user_id)),
        webhooks=run_sql(connection, pause_webhooks).rowcount,
    )


def count_all_secrets(connection: Connection) -> RevokedSecrets:
    """Return what `revoke_all_secrets` would end."""
    query = t"""
        SELECT (SELECT count(*) FROM api_keys) AS api_keys,
            (SELECT CAST(coalesce(sum({LINK_COUNT_SQL}), 0) AS bigint) FROM offer_links)
                AS csv_links,
            (SELECT count(*) FROM subscriptions WHERE channel = 'webhook' AND next_at IS NOT NULL)
                AS webhooks
    """
    counts = run_sql(connection, query).mappings().one()
    return RevokedSecrets(**counts, feeds=count_feeds(connection))


def revoke_all_secrets(connection: Connection) -> RevokedSecrets:
    """Apply `revoke_secrets` to every user, and return the totals."""
    totals = count_all_secrets(connection)
    for user_id in run_sql(connection, t"SELECT id FROM users ORDER BY id").scalars().all():
        revoke_secrets(connection, user_id)
    return totals
