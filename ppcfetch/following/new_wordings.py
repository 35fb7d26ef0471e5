"""Which wordings only new ads have, and when that can be known.

A wording is new only once the older active ads have been read: until then, any of them may say the
same. Of a large domain they never all are, so there it is enough that the most have been read that
are read unasked, and the news says so.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime

from sqlalchemy import Connection, text

from ppcfetch.archive.ad import AdFormat
from ppcfetch.archive.ad_codes import FORMAT_CODES, FORMATS
from ppcfetch.catalogue.same_wording import Question, read_older
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.wordings import SameAds, wordings
from ppcfetch.following.replaced import ENDED as ENDED  # noqa: PLC0414 - released here
from ppcfetch.following.replaced import TRIES as TRIES  # noqa: PLC0414 - released here
from ppcfetch.following.replaced import Wording as Wording  # noqa: PLC0414 - released here
from ppcfetch.following.replaced import read_replaced

_TEXT = FORMAT_CODES[AdFormat.TEXT]

_READY = text(f"""
SELECT asked.domain, CASE WHEN asked.active > unasked.most THEN unasked.most END AS read_ads
FROM unnest(
    CAST(:domains AS text[]), CAST(:bases AS bigint[]), CAST(:starts AS timestamptz[]),
    CAST(:quiet AS timestamptz[]), CAST(:active AS bigint[])
) AS asked (domain, base, start, quiet, active), (
    SELECT max(CAST(CAST(value AS json) ->> 'PPCFETCH_PREVIEWS' AS bigint)) AS most FROM facts
    WHERE name = 'settings of workers'
) unasked
WHERE CASE WHEN asked.active > unasked.most THEN EXISTS (
    SELECT FROM ad_content
    WHERE domain = asked.domain
        AND (wording IS NOT NULL OR state <> 'waiting' AND NOT to_transcribe)
    OFFSET greatest(unasked.most * 9 / 10 - 1, 0)
) ELSE (
    SELECT true FROM unnest(CAST(:formats AS smallint[])) AS wanted (format)
    CROSS JOIN LATERAL (
        SELECT FROM ads old
        WHERE format = wanted.format AND domain = asked.domain AND last_shown >= asked.quiet
            AND (first_fetch_id <= asked.base OR (first_shown >= asked.start) IS NOT true)
            AND NOT EXISTS (
                SELECT FROM ad_content
                WHERE domain = old.domain AND advertiser_id = old.advertiser_id
                    AND creative_id = old.creative_id AND (
                        wording IS NOT NULL
                        OR state <> 'waiting' AND NOT (to_transcribe AND old.format = {_TEXT})
                    )
                OFFSET 0
            )
        ORDER BY last_shown NULLS FIRST LIMIT 1
    ) unread
    LIMIT 1
) IS NULL END
""")

# A picture is going to be read again if a later version of the reader has read another one, or if
# it has no words and was not tried with a model that has read one of the new ads.
_IS_REREADING = text("""
SELECT EXISTS (
    SELECT FROM ad_content
    WHERE domain = :domain AND picture IS NOT NULL AND source IS DISTINCT FROM 'script'
        AND NOT to_transcribe AND (
            coalesce(tried_version, 0) < (
                SELECT max(tried_version) FROM ad_content
                WHERE domain = :domain AND read_by IS NOT NULL
            )
            OR source IS NULL AND NOT tried_models @> CAST(:models AS text[])
        )
)
""")


@dataclass(frozen=True, slots=True)
class NewAds:
    """The new ads of a domain, and what tells the older ones from them."""

    domain: str
    ads: Sequence[StoredAd]
    base: int
    """The check that knew the older ones."""
    start: datetime
    """Those first shown earlier are older too."""
    quiet: datetime
    """Those last shown then or later are active."""
    active: int

    def question(self, same: SameAds, after: datetime | None = None) -> Question:
        """Return the question for older ads with a wording."""
        return Question(same.ads[0], self.start, self.base, after)


@dataclass(frozen=True, slots=True)
class NewWordings:
    """What a domain's new ads say that no older one did, those with the most ads first."""

    wordings: Sequence[Wording] = ()
    read_ads: int | None = None
    """How many active ads are read, if the domain has more."""


def read_ready(connection: Connection, asked: Sequence[NewAds]) -> Mapping[str, int | None]:
    """Return the domains whose older ads have been read, with the `read_ads` of `NewWordings`."""
    values = {
        "domains": [one.domain for one in asked],
        "bases": [one.base for one in asked],
        "starts": [one.start for one in asked],
        "quiet": [one.quiet for one in asked],
        "active": [one.active for one in asked],
        "formats": sorted(FORMATS),
    }
    return {row.domain: row.read_ads for row in connection.execute(_READY, values)}


def is_rereading(connection: Connection, new: NewAds) -> bool:
    """Return whether equal pictures of the domain may still have been read differently."""
    readers = {one.content.read_by for one in new.ads}
    models = [reader.partition("/")[0] for reader in readers if reader]
    return bool(connection.scalar(_IS_REREADING, {"domain": new.domain, "models": models}))


def read_unsaid(
    connection: Connection, new: NewAds, told: Sequence[StoredAd] = ()
) -> Sequence[SameAds]:
    """Return the wordings of new ads that neither an older ad has, nor one that was `told`."""
    older = [*told, *read_older(connection, list(map(new.question, wordings(new.ads))))]
    are_old = set(map(id, older))
    every = wordings((*new.ads, *older))
    found = [same for same in every if are_old.isdisjoint(map(id, same.ads))]
    return sorted(found, key=lambda same: len(same.ads), reverse=True)


def read_new_wordings(connection: Connection, asked: Iterable[NewAds]) -> Mapping[str, NewWordings]:
    """Return the new wordings of those domains that have any, for programs that call this."""
    asked = [one for one in asked if not is_rereading(connection, one)]
    ready = read_ready(connection, asked)
    new = {one.domain: read_unsaid(connection, one) for one in asked if one.domain in ready}
    return {
        domain: NewWordings(list(map(Wording, new[domain], before)), ready[domain])
        for domain, before in read_replaced(connection, new).items()
        if before
    }
