"""Invitations and password links are deleted once nobody can use them."""

from datetime import timedelta

import pytest

from ppcfetch.accounts.account_mail import AccountMail
from ppcfetch.accounts.links import PasswordLinks
from ppcfetch.settings import load_settings
from ppcfetch.wiring.connections import pruner

MINUTE = timedelta(minutes=1)


def invite(postgres, name, *, days_ago=8, life=-MINUTE, operator=False):
    [(user,)] = postgres.run(
        "INSERT INTO users (email, password_hash, colleague, operator, created_at)"
        " VALUES (:name, 'invited', true, :operator, now() - :age) RETURNING id",
        name=name,
        operator=operator,
        age=timedelta(days=days_ago),
    )
    PasswordLinks(postgres.engine).create(user, life=life)


def kept(postgres):
    AccountMail(postgres.engine).work(None, "http://localhost")
    return {row.email for row in postgres.run("SELECT email FROM users")}


@pytest.mark.proof
def test_only_an_invitation_that_nobody_can_accept_is_deleted(postgres):
    for name in ("expired", "disabled", "accepted", "unsent", "owner"):
        invite(postgres, name)
    invite(postgres, "repeated", days_ago=1110, life=60 * MINUTE)
    invite(postgres, "recent", days_ago=6)
    postgres.run("UPDATE users SET disabled_at = now() WHERE email = 'disabled'")
    postgres.run("UPDATE users SET password_hash = 'x' WHERE email = 'accepted'")
    postgres.run("INSERT INTO account_mail (email, is_new) VALUES ('unsent', false)")
    postgres.run(
        "INSERT INTO lists (user_id, name) SELECT id, 'A' FROM users WHERE email = 'owner'"
    )

    assert kept(postgres) == {"disabled", "accepted", "unsent", "owner", "repeated", "recent"}


def test_an_invited_operator_stays_until_another_can_sign_in(postgres):
    invite(postgres, "first", operator=True)
    invite(postgres, "second", operator=True)

    assert kept(postgres) == {"first", "second"}
    postgres.run("UPDATE users SET password_hash = 'x' WHERE email = 'second'")
    assert kept(postgres) == {"second"}


def test_an_expired_password_link_is_deleted_although_nobody_asks_for_another(postgres):
    invite(postgres, "open", life=60 * MINUTE)
    invite(postgres, "expired")

    assert pruner(postgres.engine, load_settings()).prune(MINUTE) == 1
    assert postgres.run("SELECT email FROM password_links JOIN users ON id = user_id") == [
        ("open",)
    ]
