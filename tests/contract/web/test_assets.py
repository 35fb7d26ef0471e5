"""Files and pages stay small, and contain nothing that the security policy blocks."""

import gzip
import re
from collections.abc import Callable
from pathlib import Path
from random import Random

import pytest

import web
from ppcfetch.archive.ad import AdFormat, TotalRange
from ppcfetch.checks.lifecycle.check import CheckState
from tests.support.routes import PAGES, store_examples
from tests.support.site import ADA, ADDRESS, DOMAIN, NOW, Site, a_fetch, an_ad, token_in
from web.http.responses import MIN_COMPRESSED_BYTES

FOLDER = Path(web.__file__).parent
TEMPLATES = sorted((FOLDER / "templates").rglob("*.html"))
KILOBYTE = 1024
ACCEPTS = {"Accept-Encoding": "gzip"}
FORBIDDEN = re.compile(
    r"\s(style|on[a-z]+)\s*=|hx-on|js:|javascript:|<(style|iframe|object|embed|base)\b"
    r"|<script(?![^>]*\ssrc=)|//|\|\s*safe|Markup\(|autoescape"
)


def packed(*names: str) -> int:
    return sum(len(gzip.compress((FOLDER / "static" / name).read_bytes(), 9)) for name in names)


WORDS = [
    "alpine",
    "boots",
    "camping",
    "dry",
    "fast",
    "forest",
    "free",
    "gloves",
    "hiking",
    "jackets",
    "light",
    "outdoor",
    "price",
    "rain",
    "river",
    "sale",
    "shoes",
    "storm",
    "strong",
    "summit",
    "tents",
    "trail",
    "valley",
    "warm",
    "waterproof",
    "wide",
    "winter",
    "wool",
]


def store_a_full_page(site: Site) -> None:
    """Store a domain whose page is as large as it gets."""
    running = a_fetch(CheckState.ACTIVE, id=60, asked_at=NOW)
    ads = [
        an_ad(
            number % 29,
            advertiser_id=f"AR{number % 50:020}",
            creative_id=f"CR{number * 7919:020}",
            advertiser_name=f"Advertiser {number % 50 * 7919} Ltd",
            format=list(AdFormat)[number % 4],
        )
        for number in range(200)
    ]
    site.store(
        running,
        *(a_fetch(id=59 - n) for n in range(9)),
        ads=ads,
        count=2400,
        advertisers=900,
        total=TotalRange(200, 300),
    )
    drawn = Random(7)
    for number, ad in enumerate(ads):
        headline, description = (" ".join(drawn.choices(WORDS, k=8)) for _ in range(2))
        place = f"https://{DOMAIN}/{drawn.choice(WORDS)}/{number}"
        countries = drawn.sample(["AT", "CH", "DE", "GB", "IE", "US"], 3)
        words = {"headline": headline, "description": description, "display_url": place[8:]}
        site.say(ad, None, **words, landing_url=place, countries=countries)


@pytest.mark.soak
@pytest.mark.parametrize("store", [store_a_full_page, store_examples])
def test_every_page_stays_small(site: Site, store: Callable[[Site], None]) -> None:
    store(site)

    for browser in (site.visitor(), site.signed_in()):
        for page in PAGES:
            answer = browser.get(page.address, headers=ACCEPTS)
            assert len(answer.data) <= 20 * KILOBYTE, page.address


@pytest.mark.soak
def test_every_text_is_compressed_for_browsers_that_accept_it(site: Site) -> None:
    """Whoever is signed in. Small answers fit into the first packet anyway."""
    files = site.app.extensions["ppcfetch.assets"].values()
    store_examples(site)

    for browser in (site.visitor(), site.signed_in()):
        for address in (*files, *(page.address for page in PAGES)):
            plain = browser.get(address)
            packed = browser.get(address, headers=ACCEPTS)
            is_packed = packed.headers.get("Content-Encoding") == "gzip"
            assert is_packed or len(plain.data) < MIN_COMPRESSED_BYTES, address
            assert "Content-Encoding" not in plain.headers
            assert "Accept-Encoding" in plain.vary or not is_packed


@pytest.mark.proof
def test_a_compressed_page_never_contains_the_same_token_twice(site: Site) -> None:
    """Otherwise its length would reveal the token to anyone who can put guesses into the page."""
    browser = site.signed_in()
    tokens = [token_in(browser.get("/search?q=guess").text) for _ in range(20)]
    parts = [token[at : at + 6] for token in tokens for at in range(len(token) - 6)]

    sent = [browser.post(f"{ADDRESS}/watch", data={"csrf_token": token}) for token in tokens]

    assert {answer.status_code for answer in sent} == {303}
    assert {len(token) for token in tokens} == {len(tokens[0])}
    assert len(set(parts)) == len(parts)


@pytest.mark.proof
def test_a_page_about_a_person_repeats_nothing_from_its_address(site: Site) -> None:
    browser = site.signed_in()
    plain, guessing = (browser.get(f"/account{query}").text for query in ("", f"?x={ADA.email}"))

    assert plain.replace(token_in(plain), "") == guessing.replace(token_in(guessing), "")


@pytest.mark.proof
@pytest.mark.ci_cases("")
@pytest.mark.parametrize("part", ["", "?all=ads", "?all=wordings&shown=all", "?all=payers"])
def test_the_largest_domain_page_stays_small(site: Site, part: str) -> None:
    item = "<tr data-key" if "wordings" in part else '<li class="ad"'
    count = {"?all=ads": 60, "?all=wordings&shown=all": 60}.get(part, 9)
    store_a_full_page(site)
    page = site.signed_in().get(f"{ADDRESS}{part}")

    assert page.text.count(item) == count
    assert len(gzip.compress(page.data, 6)) <= 20 * KILOBYTE


def test_style_and_scripts_stay_small() -> None:
    assert packed("site.css") <= 6 * KILOBYTE
    assert packed("htmx.min.js", "site.js") <= 18 * KILOBYTE


@pytest.mark.parametrize("template", TEMPLATES, ids=lambda path: "/".join(path.parts[-2:]))
def test_templates_contain_nothing_that_the_policy_blocks_and_escape_everything(
    template: Path,
) -> None:
    text = re.sub(r"https?://www\.w3\.org", "", template.read_text())

    assert not FORBIDDEN.search(text)


def test_only_the_bar_summary_formatting_guides_and_stored_pages_create_markup() -> None:
    writers = {path.name for path in FOLDER.rglob("*.py") if "Markup(" in path.read_text()}

    assert writers == {
        "bar.py",
        "freshness.py",
        "formatting.py",
        "largest_advertiser.py",
        "markdown.py",
        "secret_links.py",
    }


def test_the_address_of_a_file_contains_a_hash_of_it(site: Site) -> None:
    page = site.visitor().get("/").text
    address = re.search(r'href="(/static/site\.[0-9a-f]{12}\.css)"', page)

    assert address is not None
    assert site.visitor().get(address[1]).data == (FOLDER / "static" / "site.css").read_bytes()
    assert site.visitor().get("/static/site.css").status_code == 404


def test_a_page_of_another_release_gets_our_file_which_no_cache_keeps(site: Site) -> None:
    response = site.visitor().get("/static/site.0123456789ab.css")

    assert response.data == (FOLDER / "static" / "site.css").read_bytes()
    assert response.headers["Cache-Control"] == "no-store"
    assert site.visitor().get("/static/other.0123456789ab.css").status_code == 404
