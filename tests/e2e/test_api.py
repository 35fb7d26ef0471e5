"""The API as a program on another machine uses it."""

import re
from pathlib import Path

import httpx
import pytest

from tests.e2e.deployment import Deployment

DOCS = Path(__file__).parents[2] / "docs/api.md"


def program_under(heading: str) -> str:
    found = re.search(rf"## {heading}\n.*?```python\n(.*?)```", DOCS.read_text("utf-8"), re.DOTALL)
    assert found
    return found[1]


@pytest.mark.proof
def test_the_program_in_the_documentation_checks_a_domain_and_prints_its_ads(
    deployment: Deployment,
) -> None:
    deployment.start_worker()
    key = deployment.visitor().create_key()
    program = program_under("Check a domain and read its ads")
    program = program.replace("bluebird-outdoor", "ads-230").replace("sleep(2)", "sleep(0.1)")

    process = deployment.start("program", "-c", program, SITE=deployment.site, KEY=key)

    assert process.wait() == 0, process.log.read_text("utf-8")
    printed = process.log.read_text("utf-8").splitlines()
    assert len(set(printed)) == 230 == len(deployment.stored("ads-230.example"))


@pytest.mark.proof
def test_the_weekly_program_in_the_documentation_prints_a_table_of_rivals(
    deployment: Deployment,
) -> None:
    for headline in ("Tents From $80", "Tents From $80", "Pegs From $2"):
        deployment.add_ad("oak.example", headline, days_ago=90)
    deployment.add_ad("oak.example", "Sale: 20% Off", days_ago=4)
    deployment.add_ad("elm.example", "Stoves From $25", days_ago=90)
    for _ in range(4):
        deployment.end_ad(deployment.add_ad("elm.example", "Made to Last", days_ago=90), days_ago=6)
    for domain in ("ads-0.example", "oak.example", "elm.example"):
        deployment.check(domain)
    key = deployment.visitor().create_key()
    created = httpx.post(
        f"{deployment.site}/api/v1/lists",
        json={
            "name": "Tents",
            "domains": ["ads-0.example"],
            "rivals": ["oak.example", "elm.example"],
        },
        headers={"Authorization": f"Bearer {key}"},
        trust_env=False,
    )
    settings = {"SITE": deployment.site, "KEY": key, "LIST": str(created.json()["id"])}

    program = program_under("Print a weekly table of rivals")
    process = deployment.start("program", "-c", program, **settings)

    assert process.wait() == 0, process.log.read_text("utf-8")
    assert [line.split("\t") for line in process.log.read_text("utf-8").splitlines()] == [
        ["Rival", "Running ads", "Before", "Main offers", "Changes"],
        ["elm.example", "at least 1", "5", "Stoves From $25", ""],
        ["oak.example", "4", "3", "Sale: 20% Off; Tents From $80", "new: Sale: 20% Off"],
    ]
