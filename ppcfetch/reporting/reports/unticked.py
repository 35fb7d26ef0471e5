"""Keep what an author has unticked out of a report's charts, quotations and newest ads too."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.activity.acts import FALLS, days_of_ads
from ppcfetch.archive.ad import AdFormat
from ppcfetch.catalogue.read_ads import format_codes
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.wordings import are_alike, headline_key
from ppcfetch.days import start_of
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.reporting.reports.changes import Change, Changes, keys_of_offers
from ppcfetch.reporting.reports.current_offers import CurrentOffer, Shop, keys_of_topics
from ppcfetch.reporting.reports.period import DAY
from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.phrases.keys import key_of
from ppcfetch.tracking.phrases.phrase import GAP, JOINT
from ppcfetch.words import plain

_OFFERS = text("""
SELECT domain, creative_id, replaced_on IS NULL AS is_current, offer.*
FROM unnest(CAST(:domains AS text[]), CAST(:advertisers AS text[]), CAST(:creatives AS text[]))
    AS asked (domain, advertiser_id, creative_id)
JOIN ad_versions USING (domain, advertiser_id, creative_id)
CROSS JOIN unnest(offer_phrase_ids) AS phrase_id
CROSS JOIN LATERAL (
    SELECT text, topic, former_topics FROM phrases
    WHERE domain = asked.domain AND id = phrase_id OFFSET 0
) offer
""")

_FACE = "headline, description, picture_text, picture, look"

_UNTICKED_ADS = text(f"""
SELECT asked.domain, asked.creative_id, said.*
FROM unnest(CAST(:domains AS text[]), CAST(:creatives AS text[])) AS asked (domain, creative_id)
CROSS JOIN LATERAL (
    SELECT {_FACE}, jsonb_path_query_array(earlier, '$[*].headline') AS earlier_headlines
    FROM ad_content WHERE creative_id = asked.creative_id AND domain = asked.domain OFFSET 0
) said
ORDER BY asked.creative_id
""")

_LAUNCHED_ADS = text(f"""
SELECT DISTINCT said.* FROM ads CROSS JOIN LATERAL (
    SELECT {_FACE}, CAST('[]' AS jsonb) AS earlier_headlines FROM ad_content
    WHERE (domain, advertiser_id, creative_id) = (ads.domain, ads.advertiser_id, ads.creative_id)
    OFFSET 0
) said
WHERE domain = :domain AND format = ANY(CAST(:formats AS smallint[]))
    AND first_shown >= :start AND first_shown < :end
""")


def key_of_ad(stored: StoredAd) -> str:
    """Return the name of an ad for an author who unticks it."""
    return f"{stored.domain.name}/{stored.ad.creative_id}"


def read_repeats(
    connection: Connection, ads: Sequence[StoredAd], unticked: Collection[str]
) -> Mapping[str, str]:
    """Return the keys of the ads that repeat an unticked ad, each with the key of that ad."""
    shown = {one.domain.name for one in ads}
    asked = [(domain, rest) for domain, _, rest in (key.partition("/") for key in unticked)]
    asked = [one for one in asked if one[0] in shown]
    values = {"domains": [one[0] for one in asked], "creatives": [one[1] for one in asked]}
    rows = connection.execute(_UNTICKED_ADS, values) if asked else ()
    return {
        key_of_ad(one): f"{row.domain}/{row.creative_id}"
        for row in rows
        for one in ads
        if one.domain.name == row.domain and key_of_ad(one) not in unticked and _repeats(one, row)
    }


def _repeats(stored: StoredAd, other: Row[Any]) -> bool:
    """Return whether an ad has the words or the picture of another. All text ads look alike."""
    content, words = stored.content, stored.content.words
    said = words.headline or words.description or content.picture_text
    known = [other.headline or other.description, other.picture_text, *other.earlier_headlines]
    if said and headline_key(said) in map(headline_key, filter(None, known)):
        return True
    if content.picture and content.picture.hash == other.picture:
        return True
    if stored.ad.format is AdFormat.TEXT or content.look is None or other.look is None:
        return False
    return are_alike(content.look, other.look)


@dataclass(frozen=True)
class Unticked:
    """The keys that a report leaves out, with all rows and acts that those keys may name."""

    keys: Collection[str]
    changes: Sequence[Changes]
    acts: Sequence[Event] = ()

    def hides_act(self, act: Event) -> bool:
        """Return whether the row of a launch, a stop or the like is left out."""
        key = f"{act.domain.name}/event{act.id}"
        return key in self.keys or any(
            key in row.former_keys for row in self._rows.get(act.domain, ())
        )

    def sift(self, connection: Connection, ads: Sequence[StoredAd]) -> Sequence[StoredAd]:
        """Return the ads that show no offer, message or launch that is left out."""
        if not self.keys:
            return ads
        keys = [(one.domain.name, one.ad.advertiser_id, one.ad.creative_id) for one in ads]
        hidden = {one.creative_id for one in self._read_offers(connection, keys) if one.is_current}
        hidden.update(one.ad.creative_id for one in self._read_launched(connection, ads))
        return [one for one in ads if not (one.ad.creative_id in hidden or self._is_quoted(one))]

    def shorten_quotes(self, connection: Connection, shops: Sequence[Shop]) -> Sequence[Shop]:
        """Return shops whose offers quote no other offer that is left out.

        Without its price, "Sofas From £599 - Free Delivery" becomes "… - Free Delivery".
        """
        offers = (one.offer for shop in shops for one in shop.offers)
        ads = {(one.domain.name, one.advertiser_id, one.creative_id) for one in offers}
        hidden = {(one.creative_id, plain(one.text)) for one in self._read_offers(connection, ads)}

        def shorten(current: CurrentOffer) -> CurrentOffer:
            offer = current.offer
            if GAP in offer.headline and any(ad == offer.creative_id for ad, _text in hidden):
                return replace(current, offer=replace(offer, headline=f"…{JOINT}{offer.phrase}"))
            parts = (
                "…" if part != offer.phrase and (offer.creative_id, part) in hidden else part
                for part in offer.headline.split(JOINT)
            )
            return replace(current, offer=replace(offer, headline=JOINT.join(parts)))

        return [replace(shop, offers=tuple(map(shorten, shop.offers))) for shop in shops]

    def _read_offers(
        self, connection: Connection, ads: Collection[tuple[str, str, str]]
    ) -> list[Row[Any]]:
        """Return the offers that are left out, in all versions of some ads."""
        if not (self.keys and ads):
            return []
        domains, advertisers, creatives = map(list, zip(*ads, strict=True))
        values = {"domains": domains, "advertisers": advertisers, "creatives": creatives}
        keys = keys_of_offers(self.changes, self.keys).union(self.keys)
        return [
            one
            for one in connection.execute(_OFFERS, values)
            if keys.intersection(keys_of_topics(one.domain, (one.topic, *one.former_topics)))
        ]

    @cached_property
    def _rows(self) -> dict[DomainName, list[Change]]:
        return {
            own.domain: [
                row
                for top in (*own.listed, *own.further)
                for row in (top, *top.under)
                if any(key in self.keys for key in (row.key, *row.former_keys))
                or (own.key_of_further in self.keys and row in own.further)
            ]
            for own in self.changes
        }

    def _is_quoted(self, stored: StoredAd) -> bool:
        words = stored.content.words
        said = key_of(f"{words.headline or ''} {words.description or ''}")
        moves = [row for row in self._rows.get(stored.domain, ()) if row.topics]
        return any(key_of(one) in said for row in moves for one in (row.words, row.was) if one)

    def _read_launched(self, connection: Connection, ads: Sequence[StoredAd]) -> list[StoredAd]:
        """Return the ads of launches that are left out, and later ads that repeat one of those."""
        found = []
        for act in self.acts:
            if act.act and act.kind not in FALLS and self.hides_act(act):
                first, last = days_of_ads(act.kind, act.day, act.act)
                start, end = start_of(first), start_of(last + DAY)
                values = {"domain": act.domain.name, "start": start, "end": end}
                rows = connection.execute(_LAUNCHED_ADS, values | {"formats": format_codes(None)})
                launched = rows.all()
                found += [
                    one
                    for one in ads
                    if one.domain == act.domain and (began := one.ad.first_shown) and began >= start
                    if began < end or any(_repeats(one, row) for row in launched)
                ]
        return found
