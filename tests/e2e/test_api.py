"""The API as a program on another machine uses it."""

import re
from pathlib import Path

import pytest

from tests.e2e.deployment import Deployment

pytestmark = pytest.mark.proof

DOCS = Path(__file__).parents[2] / "docs/api.md"


def program_under(heading: str) -> str:
    found = re.search(rf"## {heading}\n.*?```python\n(.*?)```", DOCS.read_text("utf-8"), re.DOTALL)
    assert found
    return found[1]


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
