"""What news costs on a domain with many old wordings, beside one with none."""

from dataclasses import replace
from statistics import median
from time import perf_counter

from lxml import html

from ppcfetch.text.folding import wording_key
from tests.contract.over_time.conftest import product  # noqa: F401 - a fixture
from tests.contract.over_time.year.installation import DEFAULTS, Person
from tests.contract.over_time.year.model import Ad

OLD, PAGE, LOOKS = 20_000, 500, 40
LIMIT = 1.5
LETTERS = str.maketrans("0123456789", "abcdefghkm")

_SAY = """
INSERT INTO ad_content (domain, advertiser_id, creative_id, state, source, headline, wording)
SELECT domain, advertiser_id, creative_id, 'read', 'script', headline, wording
FROM unnest(CAST(:ids AS text[]), CAST(:headlines AS text[]), CAST(:wordings AS text[]))
    AS said (creative_id, headline, wording)
JOIN ads USING (creative_id)
"""


def check(installation, domain, ads):
    installation.postgres.ask(domain)
    lease = installation.lease(installation.running()[domain].job_id)
    for start in range(0, len(ads), PAGE):
        job = installation.write(lease, ads[start : start + PAGE], is_last=start + PAGE >= len(ads))
        lease = replace(lease, job=job)


def say(installation, ads, headlines=None):
    """By default, every other headline differs only in a number, and the rest only in a word."""
    numbers = [ad.number for ad in ads]
    words = [str(number).translate(LETTERS if number % 2 else {}) for number in numbers]
    headlines = headlines or [f"Winter offer {word}" for word in words]
    installation.run(
        _SAY,
        ids=[f"CR{ad.number:04}" for ad in ads],
        headlines=headlines,
        wordings=[wording_key(one, None) for one in headlines],
    )


def test_old_wordings_cost_nothing(product):  # noqa: F811
    product.begin(DEFAULTS)
    paths = []
    for first, old in ((0, 0), (100, OLD)):
        name = f"shop-{first}.example"
        running = [Ad(first + number, "Summit", -400, 0) for number in range(20)]
        ended = [Ad(1000 + one, "Summit", -400, -1 - one % 365) for one in range(old)]
        new = [Ad(first + 50 + number, "Summit", 0, 0) for number in range(10)]
        check(product, name, running + ended)
        check(product, name, new + running + ended)
        say(product, running + ended + new)
        product.judge_wordings()
        person = Person(product.site, f"reader-{first}", operator=False)
        person.post(f"/domains/{name}/watch")
        [feed] = html.fromstring(person.get("/").text).xpath("//a[text()='JSON']/@href")
        page = html.fromstring(person.get(f"/domains/{name}").text)
        [public] = page.xpath("//link[@type='application/atom+xml']/@href")
        paths.append((person, ("/", feed, public)))
    product.run("DELETE FROM brand_queue")
    product.run("ANALYZE")

    ratios = []
    for place, title in enumerate(("inbox", "own feed", "public feed")):
        spans = [[], []]
        for _ in range(LOOKS):
            for times, (person, own) in zip(spans, paths, strict=True):
                begun = perf_counter()
                response = person.get(own[place])
                times.append((perf_counter() - begun) * 1000)
                assert "Winter offer" in response.text
        none, many = map(median, spans)
        print(f"\nnews, {title}: {many / none:.2f} times ({none:.0f} to {many:.0f} ms)")
        ratios.append(many / none)
    assert max(ratios) < LIMIT
