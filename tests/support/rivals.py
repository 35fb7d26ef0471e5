"""Invented shops whose ads name prices. A quarter of the prices changed in the last four weeks."""

from datetime import UTC, datetime, timedelta
from random import Random
from string import ascii_lowercase

from ppcfetch.days import archive_today
from ppcfetch.text.folding import wording_key
from tests.contract.pages_rig import ad, fetched
from tests.support.site import ADA
from tests.support.wordings import judge_now

SHOPS = [f"shop{letter}.example" for letter in ascii_lowercase]
CLIENT = SHOPS[0]
_SYLLABLES = [consonant + vowel for consonant in "bdfgklmnprstvz" for vowel in "aeiou"]

_SAY = """
INSERT INTO ad_content (domain, advertiser_id, creative_id, state, source, headline, wording)
SELECT domain, advertiser_id, creative_id, 'read', 'script', headline, wording
FROM unnest(CAST(:ids AS text[]), CAST(:headlines AS text[]), CAST(:wordings AS text[]))
    AS said (creative_id, headline, wording)
JOIN ads USING (creative_id)
"""
_ANNOUNCE = """
UPDATE events SET is_news = true, position = id, known_at = day + interval '20 hours'
WHERE move IS NOT NULL
"""


def store_rivals(site, rivals, products_each):
    """Store `CLIENT` and its rivals, checked and read. Their changes of price are news."""
    now, day = datetime.now(UTC), timedelta(days=1)
    for place, domain in enumerate(SHOPS[: rivals + 1], 1):
        payer = {"advertiser_id": f"AR{place:020}", "advertiser_name": f"{domain[:5]} Ltd"}
        ads, headlines = [], []
        for headline, first, last in _invent_ads(products_each, Random(place)):
            days = {"first_shown": now - first * day, "last_shown": now - last * day}
            ads.append(ad(place * 10_000 + len(ads), **days, **payer))
            headlines.append(headline)
        fetched(site.engine, *ads, domain=domain)
        site.run(
            _SAY,
            ids=[stored.creative_id for stored in ads],
            headlines=headlines,
            wordings=[wording_key(headline, None) for headline in headlines],
        )
    judge_now(site.engine)
    site.run(_ANNOUNCE)


def store_rival_list(site, rivals):
    """Store a list of Ada's with `CLIENT` and its first rivals. Its ID is the number of rivals."""
    site.run(
        "INSERT INTO lists (id, user_id, name) VALUES (:list, :user, :name)",
        list=rivals,
        user=ADA.id,
        name=f"{rivals} rivals",
    )
    site.run(
        "INSERT INTO list_domains (list_id, domain, is_rival)"
        " SELECT :list, domain, domain <> :client FROM unnest(CAST(:shops AS text[])) AS domain",
        list=rivals,
        client=CLIENT,
        shops=SHOPS[: rivals + 1],
    )


def watch_shops(site, rivals):
    """Let Ada have watched `CLIENT` and its first rivals for a year, without opening her inbox."""
    site.run(
        "INSERT INTO watches (user_id, domain, created_at)"
        " SELECT :user, unnest(CAST(:shops AS text[])), now() - interval '1 year'",
        user=ADA.id,
        shops=SHOPS[: rivals + 1],
    )


def recent_week():
    """Return the query for the last seven days in which prices changed, whatever the weekday."""
    last = archive_today() - timedelta(days=4)
    return f"from={last - timedelta(days=6)}&to={last}"


def _invent_ads(products, draw):
    """Yield each ad's headline, and how many days ago it was first and last shown."""
    for number in range(products):
        name, price = "".join(draw.sample(_SYLLABLES, 4)).title(), draw.randrange(100, 5_000)
        first = draw.randrange(60, 300)
        if number % 4 == 0:
            changed = draw.randrange(4, 29)
            yield f"{name} Sofa From £{price}", first, changed + 1
            first, price = changed, price + price * draw.choice([-30, -20, -8, -3, 2, 15]) // 100
        yield f"{name} Sofa From £{price}", first, 0
