"""A list's rows are clients or rivals, and only a client's advertisers are to decide."""

import pytest
from bs4 import BeautifulSoup

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.lists.roles import read_roles
from tests.support.routes import store_list
from tests.support.site import ADA, BOB, a_fetch, an_ad, send

pytestmark = pytest.mark.proof

CLIENT, RIVAL = "shop.example", "tern.example"


@pytest.fixture
def ada(site):
    """Ada on a site where one stranger pays for the client and another for the rival."""
    for number, name in enumerate((CLIENT, RIVAL)):
        ad = an_ad(number, advertiser_id=f"AR{number:020}", advertiser_name=f"Payer of {name}")
        site.store(a_fetch(id=50 + number, domain=DomainName(name)), ads=[ad], count=1)
    return site.signed_in(ADA)


def page_of(browser, path):
    return BeautifulSoup(browser.get(path).text, "lxml")


def to_decide(browser, path="/"):
    return sorted(one.text.split()[-1] for one in page_of(browser, path).select("#decisions h3"))


def roles_of(site, list_id):
    roles = site.services.catalogue.read(read_roles, list_id)
    return [one.name for one in roles.clients], [one.name for one in roles.rivals]


def test_the_form_takes_clients_and_rivals_and_asks_only_about_clients(site, ada):
    pasted = {"name": "Shop", "domains": f"https://www.{CLIENT}/a", "rivals": f"{RIVAL}, {CLIENT}"}
    preview = BeautifulSoup(send(ada, "/lists/preview", "/lists/new", **pasted).text, "lxml")
    fields = {one["name"]: one.text for one in preview.select("textarea")}

    address = send(ada, "/lists", "/lists/new", name="Shop", **fields).location

    assert fields == {"domains": CLIENT, "rivals": RIVAL}
    assert to_decide(ada) == to_decide(ada, f"{address}/review") == [CLIENT]
    assert to_decide(ada, f"{address}/review?q={RIVAL}") == [RIVAL], "unless she asks for it"
    table = page_of(ada, address).select("table.sorted a[href*='review?q=']")
    assert [one["href"].rpartition("=")[2] for one in table] == [CLIENT]


def test_adding_a_rival_again_keeps_its_role_until_it_is_changed(site, ada):
    store_list(site, CLIENT)

    send(ada, "/lists/5/add", "/lists/5/edit", rivals=RIVAL)
    send(ada, "/lists/5/add", "/lists/5/edit", domains=RIVAL)
    kept = roles_of(site, 5)
    send(ada, "/lists/5/roles", "/lists/5/edit", domains=f"{RIVAL} no.example", role="client")

    assert (kept, roles_of(site, 5)) == (([CLIENT], [RIVAL]), ([CLIENT, RIVAL], []))
    assert "1 is not in this list" in ada.get("/lists/5/edit").text
    assert send(ada, "/lists/5/roles", "/lists/5/edit", domains=RIVAL, role="x").status_code == 400


def press(browser, role):
    button = page_of(browser, "/").select_one(f"[name=role][value={role}]")
    form = button.find_parent("form")
    browser.post(
        form["action"], data={one["name"]: one["value"] for one in (*form("input"), button)}
    )


def test_a_watched_domain_becomes_a_rival_for_its_watcher_alone_and_back(site, ada):
    bob = site.signed_in(BOB)
    for browser in (ada, bob):
        send(browser, "/watch", "/account", domains=RIVAL)

    press(ada, "rival")

    assert "is a rival now" in ada.get("/").text
    assert (to_decide(ada), to_decide(bob)) == ([], [RIVAL])
    press(ada, "client")
    assert to_decide(ada) == [RIVAL]


def test_neither_a_card_nor_a_watch_changes_a_role_in_a_list(site, ada):
    store_list(site, CLIENT)
    send(ada, "/watch", "/account", domains=CLIENT)
    assert "rival" not in str(page_of(ada, "/").select_one(".to-decide"))

    press(ada, "rival")

    assert "stays a client" in ada.get("/").text
    assert (roles_of(site, 5), to_decide(ada)) == (([CLIENT], []), [CLIENT])


def test_adding_a_client_as_a_rival_keeps_its_role_and_the_preview_says_so(site, ada):
    store_list(site, CLIENT)
    fields = {"list": "5", "rivals": f"{CLIENT} {RIVAL}"}

    preview = send(ada, "/lists/preview", "/lists/new", **fields)
    send(ada, "/lists/5/add", "/lists/new", **fields)

    assert f"keeps its other role: {CLIENT}." in " ".join(preview.text.split())
    assert roles_of(site, 5) == ([CLIENT], [RIVAL])


@pytest.mark.ci_cases("Client,Competitor 1\\nshop.example,tern.example-rivals")
@pytest.mark.parametrize("field", ["domains", "rivals"])
@pytest.mark.parametrize(
    "table",
    [
        f"Website,Role\n{CLIENT},client\n{RIVAL},rival",
        f"Type;Client name;Domain\nCustomer;Shop;{CLIENT}\n COMPETITOR ;Tern;{RIVAL}",
        f"{CLIENT}\tclient\n{RIVAL}\tRivals\n{CLIENT}\trival",
        f"Client,Competitor 1\n{CLIENT},{RIVAL}",
        f"Client website,Kind\n{CLIENT},Ｋｕｎｄｅ\n{RIVAL},Wettbewerber",
    ],
)
def test_a_table_that_says_client_or_rival_is_honoured(ada, table, field):
    sent = send(ada, "/lists/preview", "/lists/new", **{field: table})

    preview = BeautifulSoup(sent.text, "lxml")
    fields = {one["name"]: one.text for one in preview.select("textarea")}
    assert fields == {"domains": CLIENT, "rivals": RIVAL}
    assert "The table calls" in preview.text


def test_a_role_that_is_not_understood_is_named(ada):
    table = f"Website,Role\n{CLIENT},client\n{RIVAL},rivel"

    preview = send(ada, "/lists/preview", "/lists/new", domains=table)

    assert "Check line 3: “rivel” is neither client nor rival." in preview.text


def test_watched_names_the_lists_that_are_checked_automatically(site, ada):
    def watched():
        section = page_of(ada, "/").select_one("[aria-labelledby=add]")
        return [one.text for one in section.select("li a")]

    store_list(site, CLIENT)
    assert watched() == []
    send(ada, "/lists/5/watch", "/account")
    assert watched() == ["Shops"]

    site.run(
        "INSERT INTO lists (user_id, name, refresh_every)"
        " SELECT :user, 'Weekly ' || n, '7 days' FROM generate_series(10, 19) n",
        user=ADA.id,
    )
    assert watched()[-2:] == ["Weekly 18", "Show more"]


@pytest.mark.ci_cases("answers5-asked_about5-/watch")
@pytest.mark.parametrize("path", [f"/domains/{RIVAL}/watch", "/watch"])
@pytest.mark.parametrize(
    ("answers", "asked_about"),
    [
        (["rival"], []),
        (["client"], [RIVAL]),
        ([None], [RIVAL]),
        (["rival", None], []),
        (["rival", "client"], [RIVAL]),
        (["client", "rival"], []),
    ],
)
def test_a_watch_has_the_role_that_was_last_answered(ada, path, answers, asked_about):
    for role in answers:
        send(ada, path, "/account", domains=RIVAL, **({"role": role} if role else {}))

    inbox = page_of(ada, "/")
    assert to_decide(ada) == asked_about
    assert bool(inbox.select("#inbox-count b")) == bool(asked_about)
    assert inbox.select_one("#watched li a").text == RIVAL
    assert not inbox.select(".warn")


@pytest.mark.parametrize("path", [f"/domains/{RIVAL}/watch", "/watch"])
def test_an_unknown_role_starts_no_watch(site, ada, path):
    answer = send(ada, path, "/account", domains=RIVAL, role="friend")

    assert answer.status_code == 400
    assert site.run("SELECT FROM watches") == []


@pytest.mark.quick
def test_a_domain_with_a_brand_alert_stays_a_client_and_the_page_says_so(site, ada):
    site.run(
        "INSERT INTO brand_alerts (user_id, domain, words, searches)"
        " VALUES (:user, :domain, '{Tern}', '{}')",
        user=ADA.id,
        domain=RIVAL,
    )

    send(ada, "/roles", "/account", domain=RIVAL, role="rival")

    assert "stays a client" in ada.get("/").text
    assert to_decide(ada) == [RIVAL]


def test_a_long_list_counts_the_rows_without_buttons(site, ada):
    store_list(site, *(f"shop-{number}.example" for number in range(31)))

    page = page_of(ada, "/lists/5/edit")

    assert len(page.select("button[name=role][value=rival].plain")) == 30
    assert "And 1 more" in page.text


def test_a_program_creates_a_list_with_rivals(site, ada):
    key = site.services.keys.create(ADA.id, "test", may_request=True)
    signed = {"headers": {"Authorization": f"Bearer {key}"}}
    asked = {"name": "Shop", "domains": [CLIENT], "rivals": [RIVAL, CLIENT]}

    made = site.visitor().post("/api/v1/lists", json=asked, **signed)
    wrong = site.visitor().post("/api/v1/lists", json=asked | {"rivals": ["a b"]}, **signed)

    roles = {row["domain"]: row["role"] for row in made.json["rows"]}
    assert roles == {CLIENT: "client", RIVAL: "rival"}
    assert (wrong.status_code, "rivals.0" in wrong.text) == (422, True)
