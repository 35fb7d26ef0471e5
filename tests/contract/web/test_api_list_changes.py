"""A script changes and deletes lists with the rights of the pages, and loses nothing unasked."""

import pytest
from sqlalchemy import Engine, event

from ppcfetch.errors import DatabaseUnavailable
from ppcfetch.lists.lists import MAX_DOMAINS
from tests.contract.web.test_announced_losses import CHOICES, DRAFT, LINK, TEAM
from tests.contract.web.test_competitor_report import SALE, link_of, save, store_month
from tests.contract.web.test_offers import CLIENT, GONE, RIVAL
from tests.contract.web.test_routes import everything
from tests.support.site import ADA, BOB, send
from tests.support.stored_once import store_once

pytestmark = pytest.mark.proof

LIST = "/api/v1/lists/5"
NEW, OTHER = "new.example", "other.example"
ALL_CHANGES = {"name": "Renamed", "watch": True, "add_clients": [NEW], "remove": [GONE]}


@pytest.fixture(autouse=True)
def _stored(site):
    store_once(site, store_month)
    site.run("UPDATE list_domains SET is_rival = domain <> :client", client=CLIENT)


def script(site, user=ADA, *, may_request=True):
    """Return a client that sends a key of the user."""
    key = site.services.keys.create(user.id, f"script {may_request}", may_request=may_request)
    client = site.visitor()
    client.environ_base["HTTP_AUTHORIZATION"] = f"Bearer {key}"
    return client


def roles_in(response):
    return {row["domain"]: row["role"] for row in response.json["rows"]}


def refusal(site, send_request, path=LIST, **request):
    """Send a request that must change nothing, and return its status and its reason."""
    before = everything(site) | {"api_keys": None}
    response = send_request(path, **request)
    assert everything(site) | {"api_keys": None} == before
    return response.status_code, response.json["detail"]


def test_one_request_makes_all_changes_and_checks_the_added_domains(site):
    ada = script(site)

    changed = ada.patch(LIST, json=ALL_CHANGES | {"add_rivals": [f"https://www.{OTHER}/", NEW]})

    assert (changed.status_code, changed.json) == (200, ada.get(LIST).json)
    assert (changed.json["name"], changed.json["is_watched"]) == ("Renamed", True)
    roles = roles_in(changed)
    assert (roles[NEW], roles[OTHER], roles[RIVAL]) == ("client", "rival", "rival")
    assert GONE not in roles
    checked = site.run("SELECT domain, asked_by FROM fetches WHERE state = 'active' ORDER BY 1")
    assert checked == [(NEW, ADA.id), (OTHER, ADA.id)]


def test_what_a_request_leaves_out_stays(site):
    ada = script(site)
    site.run("UPDATE lists SET shared = true, refresh_every = interval '7 days'")
    before = ada.patch(LIST, json={"watch": True}).json

    assert ada.patch(LIST, json={}).json == before
    assert ada.patch(LIST, json={"name": "Renamed"}).json == before | {"name": "Renamed"}
    assert site.run("SELECT refresh_every = interval '7 days' FROM lists") == [(True,)]
    assert ada.patch(LIST, json={"watch": False}).json["is_watched"] is False


def test_a_role_that_stays_and_a_domain_that_is_missing_are_named(site):
    changed = script(site).patch(LIST, json={"add_clients": [RIVAL], "remove": ["typo.example"]})

    assert roles_in(changed)[RIVAL] == "rival"
    assert changed.json["warning"] == (
        f"Already in the list with the other role, which stays: {RIVAL}."
        " Not in the list: typo.example."
    )


def test_a_used_allowance_adds_the_domains_without_checks_as_the_page_does(site):
    changed = script(site.variant(pages_per_day=1)).patch(LIST, json={"add_rivals": [NEW, OTHER]})

    assert {NEW, OTHER} <= roles_in(changed).keys()
    assert changed.json["warning"]
    assert len(site.run("SELECT id FROM fetches WHERE state = 'active'")) < 2


@pytest.mark.parametrize(
    ("fault", "status", "reason"),
    [
        ({"add_rivals": ["no domain"]}, 422, "add_rivals.0"),
        ({"add_rivals": [GONE]}, 422, f"both added and removed: {GONE}"),
        ({"shared": True}, 422, "shared"),
        ({"name": "Taken"}, 409, "already have a list named “Taken”"),
        ({"name": " "}, 409, "Give the list a name"),
    ],
)
def test_one_fault_undoes_all_changes(site, fault, status, reason):
    site.services.lists.create(ADA.id, "Taken")

    refused_with, detail = refusal(site, script(site).patch, json=ALL_CHANGES | fault)

    assert (refused_with, reason in detail) == (status, True), detail


def test_a_full_list_takes_a_domain_only_in_exchange(site):
    site.run(
        "INSERT INTO list_domains SELECT 5, 'shop' || n || '.example'"
        " FROM generate_series((SELECT count(*) + 1 FROM list_domains), :most) n",
        most=MAX_DOMAINS,
    )
    ada = script(site)

    status, detail = refusal(site, ada.patch, json=ALL_CHANGES | {"add_rivals": [OTHER]})

    assert (status, detail) == (409, "A list can have at most 10,000 domains.")
    assert ada.patch(LIST, json=ALL_CHANGES).json["domains"] == MAX_DOMAINS


def test_all_losses_of_a_change_are_named_until_it_is_confirmed(site):
    browser, ada = site.signed_in(), script(site)
    site.run("UPDATE users SET colleague = NOT operator")
    send(browser, "/lists/5/team", "/account", team="yes")
    ada.patch(LIST, json={"watch": True})
    link = link_of(browser, comment="Hold your prices.", without=[RIVAL])
    changes = {"name": "Renamed", "watch": False, "add_rivals": [NEW], "remove": [CLIENT]}

    for path in (LIST, f"{LIST}?confirm=false"):
        status, detail = refusal(site, ada.patch, path, json=changes)
        assert status == 409
        assert f"{LINK} {DRAFT} {CHOICES} {TEAM}" in detail
        assert "?confirm=true" in detail
    assert site.visitor().get(link).status_code == 200

    assert CLIENT not in roles_in(ada.patch(f"{LIST}?confirm=true", json=changes))
    assert site.visitor().get(link).status_code == 404


@pytest.mark.quick
def test_a_list_without_losses_is_deleted_at_once_and_its_checks_end(site):
    ada = script(site)
    ada.patch(LIST, json=ALL_CHANGES)

    deleted = ada.delete(LIST)

    assert (deleted.status_code, deleted.data) == (204, b"")
    assert ada.get(LIST).status_code == ada.delete(LIST).status_code == 404
    assert site.run("SELECT id FROM fetches WHERE state = 'active'") == []


@pytest.mark.parametrize(
    ("prepare", "loss"),
    [
        (lambda _site, browser: link_of(browser), LINK),
        (lambda _site, browser: link_of(browser, comment="Hold your prices."), DRAFT),
        (lambda _site, browser: save(browser, SALE, "Look"), "1 saved ad is lost"),
        (lambda site, _browser: subscribe(site), "1 subscription to the list ends"),
    ],
)
def test_deleting_a_list_names_its_losses_until_it_is_confirmed(site, prepare, loss):
    prepare(site, site.signed_in())
    ada = script(site)

    status, detail = refusal(site, ada.delete)

    assert (status, loss in detail) == (409, True), detail
    assert ada.delete(f"{LIST}?confirm=true").status_code == 204
    assert site.run("SELECT id FROM lists") == []


def subscribe(site):
    site.run(
        "INSERT INTO subscriptions"
        " (user_id, list_id, channel, address, rhythm, stop_token, next_at)"
        " VALUES (:ada, 5, 'mail', '', 'weekly', 'stop', now())",
        ada=ADA.id,
    )


def test_a_key_that_may_only_read_changes_nothing(site):
    reader, confirmed = script(site, may_request=False), f"{LIST}?confirm=true"

    assert refusal(site, reader.patch, confirmed, json={"watch": True})[0] == 403
    assert refusal(site, reader.delete, confirmed)[0] == 403
    assert refusal(site, site.signed_in().delete, confirmed)[0] == 401, "a cookie is no key"
    assert reader.get(LIST).status_code == 200


@pytest.mark.parametrize("is_colleague", [False, True])
def test_a_private_list_answers_like_one_that_does_not_exist(site, is_colleague):
    site.run(
        "UPDATE users SET colleague = :is_colleague AND NOT operator", is_colleague=is_colleague
    )
    bob, missing = script(site, BOB), (404, "there is no list 5")

    for changes in ({}, {"watch": True}, {"watch": False}, ALL_CHANGES):
        assert refusal(site, bob.patch, json=changes) == missing
    assert refusal(site, bob.delete, f"{LIST}?confirm=true") == missing
    assert bob.delete("/api/v1/lists/6").json["detail"] == "there is no list 6"


def test_a_stranger_may_only_watch_a_shared_list(site):
    site.run("UPDATE lists SET shared = true")
    link_of(site.signed_in())
    bob, denied = script(site, BOB), (409, "Only the person who made this list can change it.")

    for key, value in {**ALL_CHANGES, "add_rivals": [OTHER]}.items():
        if key != "watch":
            assert refusal(site, bob.patch, json={"watch": True, key: value}) == denied
    assert refusal(site, bob.delete) == denied
    assert bob.patch(LIST, json={"watch": True}).json["is_watched"] is True
    assert script(site).get(LIST).json["is_watched"] is False
    assert bob.patch(LIST, json={"watch": False}).json["is_watched"] is False


def test_a_colleague_edits_a_teams_list_at_its_owners_cost_but_cannot_delete_it(site):
    site.run("UPDATE users SET colleague = NOT operator")
    site.run("UPDATE lists SET for_team = true")
    bob = script(site, BOB)

    assert bob.patch(LIST, json=ALL_CHANGES).json["name"] == "Renamed"
    assert site.run("SELECT asked_by FROM fetches WHERE state = 'active'") == [(ADA.id,)]
    assert len(site.run("SELECT id FROM audit WHERE who = :bob", bob=f"user {BOB.id}")) == 4
    status, detail = refusal(site, bob.delete, f"{LIST}?confirm=true")
    assert (status, "Only the owner" in detail) == (409, True)


def test_a_failure_after_the_commit_does_not_deny_the_change(site):
    def fail_to_read_rows(_connection, _cursor, statement, *_rest):
        if "summary.strangers" in statement:
            raise DatabaseUnavailable("the statement took too long")

    ada = script(site)
    event.listen(Engine, "before_cursor_execute", fail_to_read_rows)
    try:
        failure = ada.patch(LIST, json={"name": "Renamed"})
    finally:
        event.remove(Engine, "before_cursor_execute", fail_to_read_rows)

    assert (failure.status_code, ada.get(LIST).json["name"]) == (503, "Renamed")
    assert "may already have been saved" in failure.json["detail"]
