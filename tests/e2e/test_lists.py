"""The whole job of a list: paste domains, watch the table fill, take the file away."""

import csv
from pathlib import Path

import pytest
from bs4 import BeautifulSoup

from tests.e2e.deployment import Deployment
from tests.e2e.loopback import ask
from tests.e2e.visitor import PASSWORD
from tests.support.servers.mail import mailbox
from tests.support.tiers import sample
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof


def rows_of(page: BeautifulSoup) -> dict[str, list[str]]:
    """Return the numbers in each row of a list's page: running ads and all ads."""
    return {
        row.select("th")[0].get_text(): [cell.get_text() for cell in row.select(".num")[1:3]]
        for row in page.select("tbody tr")
    }


def read(deployment: Deployment) -> int:
    """Count the domains that were read to their end."""
    count: int = deployment.one("SELECT count(checked_at) FROM domains")
    return count


def made_by_a_program(site: str, key: str, size: int) -> list[tuple[str, int, int]]:
    """Return the rows of the same list, created with nothing but a key."""
    question = {"name": "The same", "domains": [f"ads-{ads}.example" for ads in range(size)]}
    bearer = {"Authorization": f"Bearer {key}"}
    answer = ask(f"{site}/api/v1/lists", method="POST", json=question, headers=bearer)
    assert answer.is_success, answer.text
    return [(row["domain"], row["running_ads"], row["ads"]) for row in answer.json()["rows"]]


@pytest.mark.soak
def test_pasted_domains_fill_a_table_that_can_be_taken_away(
    deployment: Deployment, tmp_path: Path
) -> None:
    import duckdb  # late, like pandas: each test process would need a second for them
    import pandas as pd

    ann, size, pages = deployment.visitor(), sample(101, soak=200), 2
    text = "; ".join(f"https://www.ads-{ads}.example/shop" for ads in range(size))

    address = ann.create_list("Shops", text)
    first = ann.get(address)
    deployment.ask("ads-1.example")  # a person's request moves it to the other pool
    deployment.start_worker("interactive")
    deployment.wait_for_end("ads-1.example")
    middle = ann.get(address)
    deployment.start_worker("bulk")
    wait_until(lambda: read(deployment) == size, describe="all is read", timeout=240)
    table: dict[str, list[str]] = {}
    for number in range(pages):
        table |= rows_of(ann.get(f"{address}?page={number + 1}"))
    file = tmp_path / "shops.csv"
    file.write_bytes(ann.client.get(f"{address}/domains.csv").content)

    assert f"0 of {size} domains checked." in first.get_text()
    assert middle.select("progress")[0]["value"] == "1"
    assert {name: ads for name, (_, ads) in table.items()} == {
        f"ads-{ads}.example": str(ads) for ads in range(size)
    }
    with file.open(encoding="utf-8-sig", newline="") as lines:
        plain = [(row["domain"], row["running_ads"], row["ads"]) for row in csv.DictReader(lines)]
    columns = ["domain", "running_ads", "ads"]
    frame = pd.read_csv(file)[columns].itertuples(index=False)
    rows = duckdb.read_csv(str(file)).select(*columns).fetchall()
    listed = made_by_a_program(deployment.site, ann.create_key(), size)
    # The page gives a count that has just fallen as a minimum, because Google lists ads late.
    shown = {name: [count.removeprefix("at least "), ads] for name, (count, ads) in table.items()}
    for opened in (plain, frame, rows, listed):
        assert {domain: [str(running), str(ads)] for domain, running, ads in opened} == shown


def test_table_file_and_first_message_name_the_new_advertiser_of_the_demo_domain(deployment):
    domain = "bluebird-outdoor.example"
    ann = deployment.visitor()
    with mailbox() as box:
        deployment.settings |= {
            "PPCFETCH_MAIL_URL": f"smtp://127.0.0.1:{box.port}",
            "PPCFETCH_SITE_URL": deployment.site,
            "PPCFETCH_MAIL_FROM": "ads@agency.example",
        }
        deployment.start_site()
        ann.client.base_url = deployment.site
        ann.log_in(deployment.one("SELECT email FROM users"), PASSWORD)  # it has another port now
        address = ann.create_list("Clients", domain)
        deployment.start_worker("bulk")
        deployment.wait_for_end(domain)
        ann.subscribe(list_id=address.rpartition("/")[2])
        deployment.one("UPDATE subscriptions SET next_at = now() RETURNING id")
        wait_until(lambda: box.mails, describe="the first message has arrived")

    newcomer = ann.get(f"/domains/{domain}").select_one(".news [href*='advertiser='] bdi").text
    assert "Summit" in newcomer
    assert newcomer in ann.get(address).select_one("tbody").text
    assert newcomer in ann.client.get(f"{address}/domains.csv").text
    assert f"] {newcomer} runs " in box.mails[0]["Subject"]
    assert newcomer in " ".join(box.mails[0].get_body("plain").get_content().split())
