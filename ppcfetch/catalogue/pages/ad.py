"""An ad's page: what it says, where it leads, and which other ads its advertiser has there."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime

from sqlalchemy import Connection, text

from ppcfetch.archive.ad import Advertiser
from ppcfetch.archive.details import AdDetails
from ppcfetch.catalogue.ads import newest_ads, one_ad
from ppcfetch.catalogue.backlog import read_transcriber
from ppcfetch.catalogue.profiles import read_profiles
from ppcfetch.catalogue.views import AdQuery, StoredAd
from ppcfetch.catalogue.wordings import SameAds, fold_ads
from ppcfetch.catalogue.words import public_error
from ppcfetch.infrastructure.database.reading import planned_once

LOOKED_AT = 60
"""Newest ads of the advertiser among which equal and other ones are looked for."""

_EXTRAS = ("display_url", "business", "call_to_action")

_CHECKS = planned_once("SELECT id, finished_at FROM fetches WHERE id = ANY(CAST(:ids AS bigint[]))")

_CONTENT = planned_once("""
SELECT earlier, asked_at, priority, to_transcribe AND picture IS NOT NULL AS lacks_words
FROM ad_content
WHERE domain = :domain AND advertiser_id = :advertiser AND creative_id = :creative
""")

DETAILS_FAILURE = """
SELECT coalesce(checkpoint ->> 'failure', error) FROM jobs
WHERE kind = 'details' AND (state = 'dead' OR checkpoint ? 'failure') AND subject = :creative
    AND finished_at > now() - interval '1 hour'
ORDER BY finished_at DESC LIMIT 1
"""
"""Why the details of an ad could not be read within the last hour. Meanwhile nobody asks again."""

_DETAILS = text(f"""
SELECT stored.details, EXISTS (
    SELECT FROM jobs
    WHERE kind = 'details' AND subject = :creative AND state IN ('queued', 'running')
        AND kind <> 'walk'
) AS is_active, CASE WHEN read_at < now() - interval '1 day' THEN read_at END AS old_at,
    ({DETAILS_FAILURE}) AS failure
FROM (VALUES (1)) one (row)
LEFT JOIN ad_details stored ON advertiser_id = :advertiser AND creative_id = :creative
""")  # noqa: S608 -- our own text


@dataclass(frozen=True, slots=True)
class EarlierWords:
    """What an ad said before."""

    headline: str | None
    description: str | None
    until: datetime
    """When we noticed that it says something else."""
    landing_url: str | None = None
    extras: str = ""
    """Its display URL, business, button and sitelinks."""


@dataclass(frozen=True, slots=True)
class AdPage:
    """What is stored about an ad."""

    sightings: Sequence[StoredAd]
    """The ad, once for each domain that the archive lists it under."""
    newest: StoredAd
    """Its latest sighting, which may be by a check of its advertiser."""
    checks: Mapping[int, datetime]
    """When the fetches of the sightings ended, as far as they are still stored."""
    earlier: Sequence[EarlierWords]
    """Oldest first."""
    same: SameAds
    """The ad with others of its advertiser that say the same."""
    looked_at: int
    """The advertiser's newest ads among which those were looked for."""
    others: Sequence[SameAds]
    """Other ads of its advertiser for the same domain, the most recently shown first."""
    details: AdDetails | None
    """What the archive's own page says; None if nobody has asked for it."""
    is_being_read: bool
    """Whether that page is being read."""
    old_details_at: datetime | None = None
    """When the details were read, if that is long enough ago to ask again."""
    lacks_words: bool = False
    """Whether its picture waits for a transcriber that is running."""
    awaits_content: bool = False
    """Whether its preview or the words in its picture are read next, because it was opened."""
    advertiser: Advertiser | None = None
    details_failure: str = ""
    """Why the details could not be read within the last hour."""


def read_ad(connection: Connection, advertiser_id: str, creative_id: str) -> AdPage:
    """Return an ad. Raises: NotFound."""
    sightings = one_ad(connection, advertiser_id, creative_id)
    newest = max(sightings, key=lambda stored: stored.last_fetch_id)
    ids = {one for found in sightings for one in (found.first_fetch_id, found.last_fetch_id)}
    key = {"advertiser": advertiser_id, "creative": creative_id, "domain": newest.domain.name}
    stored = connection.execute(_DETAILS, key).one()
    said = connection.execute(_CONTENT, key).one_or_none()
    lacks_words = bool(said and said.lacks_words and read_transcriber(connection))
    query = AdQuery(newest.domain, advertiser_id=advertiser_id)
    beside = newest_ads(connection, query, LOOKED_AT)
    same, *others = fold_ads(
        [newest, *(one for one in beside if one.ad.creative_id != creative_id)]
    )
    return AdPage(
        sightings=[one for one in sightings if not one.domain.advertiser_id],
        newest=newest,
        checks={
            row.id: row.finished_at
            for row in connection.execute(_CHECKS, {"ids": list(ids)})
            if row.finished_at
        },
        earlier=[
            EarlierWords(
                one["headline"],
                one["description"],
                datetime.fromisoformat(one["until"]),
                one.get("landing_url"),
                " · ".join(filter(None, [*map(one.get, _EXTRAS), *one.get("sitelinks", ())])),
            )
            for one in (said.earlier if said else ())
        ],
        same=same,
        looked_at=len(beside),
        others=others,
        details=None if stored.details is None else AdDetails.from_json(stored.details),
        is_being_read=stored.is_active,
        old_details_at=stored.old_at,
        details_failure=public_error(stored.failure).rstrip("."),
        lacks_words=lacks_words,
        awaits_content=bool(said and (said.asked_at or (lacks_words and said.priority == 0))),
        advertiser=read_profiles(connection, [advertiser_id]).get(advertiser_id),
    )
