"""Revoke the secrets with which an intruder could go on reading after a password has changed.

Secret links to reports stay. They open frozen copies, which the user's clients already hold.
"""

from dataclasses import dataclass

from babel.lists import format_list
from sqlalchemy import Connection, text

from ppcfetch.formatting import LOCALE, _, plural
from ppcfetch.watches.visits import renew_feed_secret

_DELETE_API_KEYS = text("DELETE FROM api_keys WHERE user_id = :user")
_DELETE_CSV_LINKS = text("DELETE FROM offer_links WHERE user_id = :user")
# Notifications by e-mail go on, because they always go to the account's own address.
_PAUSE_WEBHOOKS = text("""
UPDATE subscriptions SET next_at = NULL
WHERE user_id = :user AND channel = 'webhook' AND next_at IS NOT NULL
""")


@dataclass(frozen=True, slots=True)
class RevokedSecrets:
    """How many of a user's secrets a new password has ended."""

    api_keys: int = 0
    csv_links: int = 0
    feeds: int = 0
    """1, or 0 for a user who has never opened the inbox and so has no feed."""
    webhooks: int = 0
    """Webhooks are only paused, so that their user can resume those that they know."""

    def describe(self) -> str:
        """Return sentences that say what has ended, or an empty text if nothing has."""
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
    user = {"user": user_id}
    return RevokedSecrets(
        api_keys=connection.execute(_DELETE_API_KEYS, user).rowcount,
        csv_links=connection.execute(_DELETE_CSV_LINKS, user).rowcount,
        feeds=int(renew_feed_secret(connection, user_id)),
        webhooks=connection.execute(_PAUSE_WEBHOOKS, user).rowcount,
    )
