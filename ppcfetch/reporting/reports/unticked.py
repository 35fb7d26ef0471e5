"""Keep what an author has unticked out of a report's charts, quotations and newest ads too."""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.activity.acts import FALLS, days_of_ads
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.days import archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.reporting.reports.changes import Change, Changes, keys_of_offers
from ppcfetch.reporting.reports.current_offers import CurrentOffer, Shop, keys_of_topics
from ppcfetch.tracking.events.event import Event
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
        return [
            one
            for one in ads
            if not (one.ad.creative_id in hidden or self._is_quoted(one) or self._is_launched(one))
        ]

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

    def _is_launched(self, stored: StoredAd) -> bool:
        began = stored.ad.first_shown and archive_day(stored.ad.first_shown)
        return any(
            first <= began <= last and self.hides_act(act)
            for act in self.acts
            if began and act.act and act.domain == stored.domain and act.kind not in FALLS
            for first, last in [days_of_ads(act.kind, act.day, act.act)]
        )
