"""Forgotten passwords, API keys, a copy of one's data, and leaving."""

import json
import re
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

import pytest
from structlog.testing import capture_logs

from ppcfetch.accounts.own_data import SECRET_COLUMNS, section_queries
from ppcfetch.infrastructure.database.sql import join_sql, render_sql
from ppcfetch.infrastructure.mail import Mail
from tests.support.routes import KEY, LINK, store_examples
from tests.support.site import ADA, BOB, OPERATOR, PASSWORD, Site, send, token_in
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

NEW = "eleven quiet otters"


def test_a_forgotten_password_is_replaced_with_a_link_that_works_once(site: Site) -> None:
    mails: list[Mail] = []
    mailing = site.variant(replace(site.services, send_mail=mails.append))
    browser, elsewhere = mailing.visitor(), mailing.signed_in()

    send(browser, "/password", email=ADA.email)
    wait_until(lambda: mails, describe="the mail is sent")
    found = re.search(r"http://localhost(/password/\S+)", mails[0].text)
    assert found
    path = found[1]
    short = send(browser, path, password="short")
    assert (short.status_code, "at least 12" in short.text) == (422, True)
    assert send(browser, path, password=NEW).status_code == 303

    page = browser.get("/account").text
    assert ADA.email in page
    assert elsewhere.get("/account").status_code == 303
    again = mailing.visitor().get(path)
    assert (again.status_code, "has expired or was used" in again.text) == (410, True)
    assert send(mailing.visitor(), "/login", email=ADA.email, password=NEW).status_code == 303


def done(events: Sequence[Mapping[str, object]]) -> list[object]:
    return [event for event in events if str(event["event"]).startswith("password_link.")]


def test_asking_for_a_link_does_not_reveal_who_has_an_account(site: Site) -> None:
    mails: list[Mail] = []
    mailing = site.variant(replace(site.services, send_mail=mails.append))
    site.run("UPDATE users SET disabled_at = now() WHERE id = :id", id=BOB.id)

    answers = []
    with capture_logs() as events:
        for email in (ADA.email, BOB.email, "eve@mail.example"):
            browser = mailing.visitor()
            answer = send(browser, "/password", email=email)
            answers.append((answer.status_code, browser.get(answer.location).text))
        wait_until(lambda: len(done(events)) == 3, describe="all are decided")

    assert len({(status, re.sub(r'value="[^"]+"', "", text)) for status, text in answers}) == 1
    assert [mail.to for mail in mails] == [ADA.email]


def test_without_mail_people_are_told_to_ask_the_operators(site: Site) -> None:
    page = site.variant(contact="mailto:ads@shop.example").visitor().get("/password").text

    assert "Its operators can give you a link" in page
    assert "mailto:ads@shop.example" in page
    assert 'name="email"' not in page


def test_an_old_link_does_not_work(site: Site) -> None:
    store_examples(site)
    site.run("UPDATE password_links SET expires_at = now()")

    assert site.visitor().get(f"/password/{LINK}").status_code == 410


@pytest.mark.quick
def test_a_key_is_shown_once_and_can_be_deleted(site: Site) -> None:
    ada, bob = site.signed_in(), site.signed_in(BOB)

    sent = send(ada, "/account/keys", "/account", name="Reports <1>", may_request="1")
    assert (sent.status_code, sent.location) == (303, "/account"), "a reload sends no form"
    above_heading = ada.get("/account").text.partition("<h1>")[0]
    found = re.search(r"ppcfetch_[\w-]{43}", above_heading)
    assert found
    later = ada.get("/account").text
    [row] = site.run("SELECT * FROM api_keys")

    assert found[0] not in later
    assert row.prefix in later
    assert "Reports &lt;1&gt;" in later
    assert found[0] not in str(row)
    assert site.services.keys.owner(found[0])
    send(bob, f"/account/keys/{row.id}/delete", "/account", accept_losses="yes")
    assert site.services.keys.owner(found[0])
    assert "Reports" not in send(bob, f"/account/keys/{row.id}/delete", "/account").text
    question = send(ada, f"/account/keys/{row.id}/delete", "/account")
    assert "Reports &lt;1&gt;" in question.text
    assert site.services.keys.owner(found[0])
    send(ada, f"/account/keys/{row.id}/delete", "/account", accept_losses="yes")
    assert "The API key is deleted" in ada.get("/account").text
    assert site.services.keys.owner(found[0]) is None


@pytest.mark.parametrize("name", ["", " ", "x" * 61, "a\u202eb"])
def test_a_key_needs_a_name_that_people_can_read(site: Site, name: str) -> None:
    answer = send(site.signed_in(), "/account/keys", "/account", name=name)

    assert (answer.status_code, "Give the key a name" in answer.text) == (422, True)


def test_people_can_download_everything_about_them_but_no_secret(site: Site) -> None:
    store_examples(site)

    found = json.loads(site.signed_in().get("/account/data.json").text)

    assert found["account"][0]["email"] == ADA.email
    assert found["watches"][0]["domain"] == "bluebird-outdoor.example"
    assert found["requested_checks"][0]["domain"] == "busy.example"
    assert found["api_keys"][0]["name"] == "example"
    assert not {name for rows in found.values() for row in rows for name in row} & set(
        SECRET_COLUMNS
    )


def test_every_table_about_people_is_in_their_data(site: Site) -> None:
    about_people = site.run("""
        SELECT conrelid::regclass::text AS name FROM pg_constraint
        WHERE confrelid = 'users'::regclass AND contype = 'f'
    """)

    queries, _values = render_sql(join_sql(t" ", section_queries(7).values()))
    read = " ".join(queries.split())
    assert [table.name for table in about_people if f"FROM {table.name} " not in f"{read} "] == []


def test_leaving_needs_the_password_and_keeps_what_others_use(site: Site) -> None:
    store_examples(site)
    site.run("INSERT INTO lists (id, user_id, name, shared) VALUES (1, 7, 'ours', true)")
    site.run("INSERT INTO lists (id, user_id, name) VALUES (2, 7, 'mine'), (3, 8, 'ours')")
    site.run("INSERT INTO list_watches (user_id, list_id) VALUES (7, 1), (8, 1)")
    ada = site.signed_in()
    data = {"csrf_token": token_in(ada.get("/account").text), "current": "wrong"}

    refused = ada.post("/account/delete", data=data)
    answer = ada.post("/account/delete", data=data | {"current": PASSWORD})

    assert "Your current password is incorrect." in refused.text
    assert "Your account was deleted." in ada.get(answer.location).text
    assert ada.get("/account").status_code == 303
    assert site.services.keys.owner(KEY) is None
    kept = site.run("SELECT id, user_id, name LIKE 'ours (%)' FROM lists ORDER BY id")
    assert [tuple(row) for row in kept] == [(1, BOB.id, True), (3, BOB.id, False)]
    assert site.run("SELECT state FROM fetches WHERE state <> 'done'") == [("cancelled",)]


@pytest.mark.parametrize(
    ("other", "may_leave"),
    [
        ("operator = false", False),
        ("operator = true, disabled_at = now()", False),
        ("operator = true, password_hash = 'invited'", False),
        ("operator = true", True),
    ],
)
def test_an_operator_leaves_only_if_another_one_can_sign_in(site, other, may_leave):
    site.run(f"UPDATE users SET {other} WHERE id = :id", id=BOB.id)  # noqa: S608

    answer = send(site.signed_in(OPERATOR), "/account/delete", "/account", current=PASSWORD)

    assert ("You are the only operator." in answer.text) is not may_leave
    assert len(site.run("SELECT FROM users")) == 3 - may_leave


def test_of_two_operators_who_leave_together_one_stays(site):
    site.run("UPDATE users SET operator = true WHERE id = :id", id=BOB.id)

    def leave(user):
        return send(site.signed_in(user), "/account/delete", "/account", current=PASSWORD)

    waiting = "SELECT FROM pg_locks WHERE NOT granted"
    with ThreadPoolExecutor(2) as pool, site.engine.begin() as holder:
        holder.exec_driver_sql("SELECT FROM users FOR NO KEY UPDATE")
        answers = pool.map(leave, (BOB, OPERATOR))
        wait_until(lambda: len(site.run(waiting)) == 2, describe="both wait for a lock")
    statuses = sorted(answer.status_code for answer in answers)

    assert (statuses, len(site.run("SELECT FROM users WHERE operator"))) == ([303, 422], 1)
