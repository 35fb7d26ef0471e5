"""Colleagues edit the team's lists and share verdicts. Other accounts change nothing for them."""

import pytest
from bs4 import BeautifulSoup

from ppcfetch.accounts.administration import change_user, delete_user
from ppcfetch.accounts.users import EmailAddress
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.inbox.followed import read_domains
from ppcfetch.infrastructure.audit import AuditAction, OperatorAction
from ppcfetch.verdicts import Verdict
from ppcfetch.verdicts.accounts import read_accounts
from tests.support.routes import store_list
from tests.support.site import ADA, ADDRESS, BOB, DOMAIN, OPERATOR, PASSWORD, a_fetch, an_ad, send
from tests.support.suspects import RESELLER, store_suspects

pytestmark = pytest.mark.proof

AGENCY = f"AR{5:020}"
ELSEWHERE = DomainName("tern.example")
PERIOD = {"client": DOMAIN.name, "from": "2026-11-01", "to": "2026-11-30"}


def change(site, user, action):
    change_user(site.engine, EmailAddress(user.email), OperatorAction("root", action))


def post(site, user, path, **fields):
    return send(site.signed_in(user), path, "/account", accept_losses="yes", **fields)


def say(site, user, verdict, domain=DOMAIN):
    post(site, user, "/decisions", only=f"{verdict} payer/{domain}/{AGENCY}")


def verdict_for(site, user, domain=DOMAIN):
    with site.engine.connect() as connection:
        [account] = read_accounts(connection, [(domain.name, AGENCY)], user and user.id).values()
    return account.verdict


@pytest.fixture
def shop(site):
    """Ada's closed list with one domain that an agency pays for."""
    for number, domain in enumerate((DOMAIN, ELSEWHERE)):
        ads = [an_ad(2, advertiser_id=AGENCY, advertiser_name="Nine Rivers")]
        site.store(a_fetch(id=50 + number, domain=domain), ads=ads, count=1)
    store_list(site, DOMAIN.name)
    return site


@pytest.fixture
def team(shop):
    """Ada and Bob are colleagues, and her list is open to the team."""
    for user in (ADA, BOB):
        change(shop, user, AuditAction.MAKE_COLLEAGUE)
    assert post(shop, ADA, "/lists/5/team", team="yes").status_code == 303
    return shop


def test_an_operator_makes_a_colleague_who_gets_no_console_and_no_closed_list(shop):
    operator, person = shop.signed_in(OPERATOR), f"/ops/people/{BOB.id}"

    refused = send(operator, person, change="make colleague", current="wrong")
    send(operator, person, change="make colleague", current=PASSWORD)

    assert "password is incorrect" in refused.text
    assert shop.run("SELECT id FROM users WHERE colleague") == [(BOB.id,)]
    assert shop.signed_in(BOB).get("/ops/people").status_code in {403, 404}
    assert shop.signed_in(BOB).get("/lists/5").status_code == 404
    assert operator.get("/lists/5").status_code == 404


def test_an_ordinary_account_cannot_open_its_list_to_the_team(shop):
    refused = post(shop, ADA, "/lists/5/team", team="yes")

    assert "Only colleagues and operators" in refused.text
    assert shop.signed_in(OPERATOR).get("/lists/5").status_code == 404


def test_a_colleague_edits_but_only_the_owner_shares_or_deletes(team):
    post(team, BOB, "/lists/5/add", rivals=ELSEWHERE.name)
    post(team, BOB, "/lists/5/change", name="Tents", refresh="weekly")
    refused = [
        post(team, BOB, "/lists/5/change", shared="yes"),
        post(team, BOB, "/lists/5/team", team="no"),
        post(team, BOB, "/lists/5/delete"),
    ]

    kept = team.services.lists.get(5, ADA.id)
    assert (kept.name, kept.rivals, kept.shared, kept.for_team) == ("Tents", 1, False, True)
    assert all("Only the owner" in one.text for one in refused)
    assert "Your team’s lists" in team.signed_in(BOB).get("/lists").text
    log = BeautifulSoup(team.signed_in(OPERATOR).get("/ops/audit").text, "lxml")
    [added] = [row.text for row in log.select("tr") if "added tern.example" in row.text]
    assert BOB.email in added


def test_the_latest_verdict_counts_for_the_team_on_its_domains_only(team):
    for domain in (DOMAIN, ELSEWHERE):
        say(team, ADA, "partner", domain)
        say(team, BOB, "other", domain)

    people = (ADA, BOB, OPERATOR, None)
    assert [verdict_for(team, one) for one in people] == [*[Verdict.OTHER] * 3, None]
    assert [verdict_for(team, one, ELSEWHERE) for one in people[:3]] == ["partner", "other", None]
    assert "Set by a colleague" in team.signed_in(ADA).get(f"{ADDRESS}?all=payers").text
    assert "Nine Rivers" not in team.signed_in(OPERATOR).get("/lists/5/review").text
    assert "Remove my verdict" in team.signed_in(ADA).get(f"{ADDRESS}?all=payers").text

    say(team, ADA, "partner")
    assert verdict_for(team, BOB) is Verdict.PARTNER, "saying the same again is the latest"


@pytest.mark.quick
def test_verdicts_count_from_before_joining_but_not_from_after_leaving(shop):
    say(shop, BOB, "partner")
    change(shop, ADA, AuditAction.MAKE_COLLEAGUE)
    post(shop, ADA, "/lists/5/team", team="yes")
    seen = [verdict_for(shop, ADA)]
    for action in (AuditAction.MAKE_COLLEAGUE, AuditAction.REMOVE_COLLEAGUE):
        change(shop, BOB, action)
        seen.append(verdict_for(shop, ADA))
    say(shop, ADA, "other")
    outside = verdict_for(shop, BOB)
    say(shop, BOB, "own")

    assert seen == [None, Verdict.PARTNER, Verdict.PARTNER]
    assert (outside, verdict_for(shop, ADA)) == (Verdict.PARTNER, Verdict.OTHER)


@pytest.mark.parametrize("how", ["removed", "closed"])
def test_losing_access_ends_links_subscriptions_and_alerts_for_good(team, how):
    site = team
    for user in (ADA, BOB):
        post(site, user, "/lists/5/report/links", **PERIOD)
        post(site, user, "/lists/5/watch")
        post(
            site, user, "/messages", list="5", channel="webhook", webhook="https://hooks.example/1"
        )
        site.run(
            "INSERT INTO brand_alerts (user_id, domain, words, searches)"
            " VALUES (:user, :domain, '{Bluebird}', '{}')",
            user=user.id,
            domain=DOMAIN.name,
        )
        post(site, user, "/lists/5/alerts", domain=DOMAIN.name, attach="")
    [(secret,)] = site.run("SELECT secret FROM reports WHERE user_id = :user", user=BOB.id)
    assert site.visitor().get(f"/reports/{secret}").status_code == 200
    assert f"Attached by {BOB.email}" in site.signed_in(ADA).get("/lists/5/edit").text
    assert len(site.run("SELECT FROM subscriptions WHERE list_id = 5")) == 2

    if how == "removed":
        change(site, BOB, AuditAction.REMOVE_COLLEAGUE)
    else:
        post(site, ADA, "/lists/5/team", team="no")
    assert site.signed_in(BOB).get("/lists/5").status_code == 404
    change(site, BOB, AuditAction.MAKE_COLLEAGUE)
    post(site, ADA, "/lists/5/team", team="yes")

    assert site.visitor().get(f"/reports/{secret}").status_code == 404
    attached = "list_alerts JOIN brand_alerts ON id = alert_id"
    for rows in ("reports", "subscriptions", "list_watches", attached):
        assert site.run(f"SELECT user_id FROM {rows}") == [(ADA.id,)], rows  # noqa: S608


def test_only_the_team_sees_and_reviews_an_attached_alert(team):
    store_suspects(team)
    change(team, OPERATOR, AuditAction.REMOVE_OPERATOR)
    post(team, ADA, "/lists/5/change", shared="yes")
    bob, outsider = team.signed_in(BOB), team.signed_in(OPERATOR)
    case = f"/brands/{DOMAIN}/suspects/{RESELLER}"
    assert bob.get(case).status_code == 404

    post(team, ADA, "/lists/5/alerts", domain=DOMAIN.name, attach="")

    assert (bob.get(case).status_code, outsider.get(case).status_code) == (200, 404)
    assert f"row-{RESELLER}" in bob.get("/").text
    assert "A colleague’s alert" in bob.get(f"/brands/{DOMAIN}").text
    post(team, BOB, f"{case}/review", review="other")
    post(team, BOB, f"/brands/{DOMAIN}/delete")
    page = BeautifulSoup(team.signed_in(ADA).get(case).text, "lxml")
    assert page.find(id="review").text == "Somebody else"


def test_ending_public_sharing_keeps_the_links_of_colleagues(team):
    post(team, BOB, "/lists/5/report/links", **PERIOD)
    for shared in ("yes", "no"):
        post(team, ADA, "/lists/5/change", shared=shared)

    assert team.run("SELECT user_id FROM reports") == [(BOB.id,)]


@pytest.mark.parametrize("action", [AuditAction.REMOVE_COLLEAGUE, AuditAction.DISABLE_USER, None])
def test_the_team_keeps_the_list_of_an_owner_who_leaves(team, action):
    team.services.lists.create(BOB.id, "Shops")

    if action:
        change(team, ADA, action)
    else:
        delete_user(team.engine, EmailAddress(ADA.email))

    kept = team.services.lists.get(5, OPERATOR.id)
    assert (kept.user_id, kept.for_team, kept.name[:7]) == (BOB.id, True, "Shops (")
    if action is AuditAction.REMOVE_COLLEAGUE:
        assert team.signed_in(ADA).get("/lists/5").status_code == 404


def test_a_list_is_closed_when_the_last_member_leaves(team):
    change(team, OPERATOR, AuditAction.REMOVE_OPERATOR)
    for user in (BOB, ADA):
        change(team, user, AuditAction.REMOVE_COLLEAGUE)

    kept = team.services.lists.get(5, ADA.id)
    assert (kept.user_id, kept.for_team) == (ADA.id, False)


def test_the_team_watches_a_list_as_one_and_the_watch_outlasts_its_owner(team):
    def followers():
        read = team.services.catalogue.read
        return [one for one in (ADA, BOB, OPERATOR) if read(read_domains, one.id)]

    assert followers() == []
    post(team, BOB, "/lists/5/watch")
    assert followers() == [ADA, BOB, OPERATOR]
    assert "Unwatch all" in team.signed_in(OPERATOR).get("/lists/5").text

    change(team, ADA, AuditAction.REMOVE_COLLEAGUE)
    assert followers() == [BOB, OPERATOR]
    post(team, OPERATOR, "/lists/5/watch", watch="no")
    assert followers() == []


def test_a_watched_list_with_a_schedule_of_its_own_has_only_that_one(team):
    post(team, ADA, "/lists/5/watch")
    post(team, BOB, "/lists/5/change", refresh="weekly")

    for one in (ADA, BOB):
        page = team.signed_in(one).get("/lists/5").text
        assert "Checked about once a week." in page
        assert "once a day" not in page


@pytest.mark.parametrize("later", ["own", "unknown"])
def test_the_team_keeps_a_verdict_that_its_author_changes_after_leaving(team, later):
    say(team, BOB, "other")
    change(team, BOB, AuditAction.REMOVE_COLLEAGUE)

    say(team, BOB, later)

    assert verdict_for(team, ADA) is Verdict.OTHER
    assert verdict_for(team, BOB) == (None if later == "unknown" else later)
    say(team, ADA, "partner")
    assert verdict_for(team, OPERATOR) is Verdict.PARTNER


def addresses_for(site, user, query=""):
    page = BeautifulSoup(site.signed_in(user).get(f"/lists/5/edit{query}").text, "lxml")
    return page.select("[aria-labelledby=addresses] li")


def test_only_the_owner_sees_who_made_secret_addresses_and_revokes_them(team):
    post(team, BOB, "/lists/5/report/links", **PERIOD)
    post(team, BOB, "/lists/5/offers/address")
    [(report, csv)] = team.run(
        "SELECT reports.secret, offer_links.secret FROM reports, offer_links"
    )

    def statuses():
        paths = (f"/reports/{report}", f"/reports/{csv}/offers.csv")
        return [team.visitor().get(path).status_code for path in paths]

    def revoke(user, row):
        fields = {one["name"]: one["value"] for one in row.select("[name=kind], [name=key]")}
        post(team, user, "/lists/5/addresses/revoke", **fields)

    rows = addresses_for(team, ADA)
    assert [(BOB.email in row.text, bool(row.time)) for row in rows] == [(True, True)] * 2
    for path in ("/lists/5", "/lists/5/edit", "/lists/5/report"):
        page = team.signed_in(ADA).get(path).text
        assert (report in page, csv in page) == (False, False)
    assert addresses_for(team, OPERATOR) == []
    revoke(OPERATOR, rows[0])
    assert statuses() == [200, 200]
    revoke(ADA, rows[0])
    assert statuses() == [200, 404]
    revoke(ADA, rows[1])
    assert statuses() == [404, 404]


def test_an_owner_reaches_every_address_of_the_list_and_none_of_another(team):
    other = team.services.lists.create(BOB.id, "Private", [DOMAIN])
    team.run(
        "INSERT INTO reports (id, user_id, list_id, client, first_day, last_day)"
        " SELECT n, :bob, CASE WHEN n = 32 THEN :other ELSE 5 END, :client, now(), now()"
        " FROM generate_series(1, 32) n",
        bob=BOB.id,
        other=other,
        client=DOMAIN.name,
    )

    for key in ("32", "9" * 30):
        assert post(team, ADA, "/lists/5/addresses/revoke", kind="report", key=key).location

    assert [len(addresses_for(team, ADA, f"?page={page}")) for page in (1, 2)] == [30, 1]
    assert len(team.run("SELECT FROM reports")) == 32


def test_a_colleagues_checks_of_a_list_are_charged_to_its_owner(team):
    team.run("INSERT INTO list_domains VALUES (5, 'listed.example')")
    charged = "SELECT domain, asked_by FROM fetches WHERE state = 'active' ORDER BY 1"

    post(team, BOB, "/lists/5/add", domains="added.example")
    post(team, BOB, "/lists/5/check")

    assert team.run(charged) == [("added.example", ADA.id), ("listed.example", ADA.id)]
    post(team, BOB, "/lists/5/remove", domains="added.example")
    assert team.run(charged) == [("listed.example", ADA.id)]
    post(team, OPERATOR, "/lists/5/cancel")
    assert team.run(charged) == []


def test_a_colleague_is_told_that_the_owners_allowance_is_used_up(team):
    bob = team.variant(pages_per_day=1).signed_in(BOB)

    send(bob, "/lists/5/add", "/account", domains="added.example")

    assert "its owner’s allowance, which is used up" in bob.get("/lists/5").text
    assert "their daily allowance. The next check is possible on" in bob.get("/lists/5").text


def test_the_label_of_a_csv_address_says_that_it_serves_any_period(team):
    post(team, ADA, "/lists/5/add", rivals=ELSEWHERE.name)
    post(team, ADA, "/lists/5/offers/address")

    page = BeautifulSoup(team.signed_in(ADA).get("/lists/5").text, "lxml")

    assert "of any period" in page.select_one("#address label:has([readonly])").text


def test_a_colleague_learns_nothing_of_the_owners_private_lists_by_renaming(team):
    team.services.lists.create(ADA.id, "Pitch for Tern")

    refusals = [post(team, user, "/lists/5/change", name="Pitch for Tern") for user in (BOB, ADA)]

    assert "This list cannot have that name. Choose another." in refusals[0].text
    assert ["already have a list" in page.text for page in refusals] == [False, True]


ENDS_OF_SHARING = {
    "list closed": lambda site: post(site, ADA, "/lists/5/team", team="no"),
    "domain removed": lambda site: post(site, ADA, "/lists/5/remove", domains=DOMAIN.name),
    "list deleted": lambda site: post(site, ADA, "/lists/5/delete"),
    "owner left": lambda site: change(site, ADA, AuditAction.REMOVE_COLLEAGUE),
}


@pytest.mark.parametrize("end", ENDS_OF_SHARING)
def test_an_owner_keeps_the_teams_verdicts_on_the_domains_of_her_lists(team, end):
    if end != "list closed":
        team.services.lists.create(ADA.id, "Private", [DOMAIN])
    say(team, ADA, "other")
    say(team, BOB, "own")
    say(team, BOB, "partner", ELSEWHERE)

    ENDS_OF_SHARING[end](team)
    say(team, BOB, "unknown")

    assert verdict_for(team, ADA) is Verdict.OWN
    assert verdict_for(team, ADA, ELSEWHERE) is None
    assert verdict_for(team, None) is None


def test_closing_a_list_changes_no_public_verdict_and_says_so_first(team):
    change(team, ADA, AuditAction.MAKE_OPERATOR)
    say(team, ADA, "other")
    say(team, BOB, "own")

    question = send(team.signed_in(ADA), "/lists/5/team", "/account", team="no")
    assert "1 verdict of the team gives way" in question.text
    assert verdict_for(team, ADA) is Verdict.OWN
    post(team, ADA, "/lists/5/team", team="no")

    assert [verdict_for(team, user) for user in (ADA, None)] == [Verdict.OTHER] * 2


def test_disabling_a_colleague_says_which_links_and_channels_stop(team):
    subscription = {"list": "5", "channel": "webhook", "webhook": "https://hooks.example/1"}
    post(team, BOB, "/lists/5/report/links", **PERIOD)
    post(team, BOB, "/messages", **subscription)
    post(team, ADA, "/lists/5/change", shared="yes")
    operator, person = team.signed_in(OPERATOR), f"/ops/people/{BOB.id}"
    stopped = f"A chat or webhook that {BOB.email} subscribed gets no news of this list"

    def pages(user=ADA):
        return [team.signed_in(user).get(path).text for path in ("/lists/5", "/lists/5/edit")]

    assert not any(stopped in page or "It does not work" in page for page in pages())
    before = operator.get(person).text
    after = operator.get(send(operator, person, change="disable user").location).text

    for page in (before, after):
        assert "1 secret link to a report does not work while the account is disabled." in page
        assert "1 chat or webhook gets no news while the account is disabled." in page
    assert all(stopped in page for page in pages())
    assert "It does not work" in addresses_for(team, ADA)[0].text
    change(team, OPERATOR, AuditAction.REMOVE_OPERATOR)
    assert not any(BOB.email in page for page in pages(OPERATOR))
    post(team, ADA, "/messages", **subscription)
    assert not any(stopped in page for page in pages())
