"""Keep the news that an author has excluded from a client report out of its other sections too.

If the author unticks "Elm cut $80 to $60", no chart, quotation or sample ad may reveal that cut.
Rows, offers and ads are unticked by key, such as `elm.example/event12`; a row also answers to its
`former_keys`. A volume change is a launch, stop or the like, and a topic is an offer's ID.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.ad_copy.keys import ocr_key
from ppcfetch.ad_copy.phrase import QUOTE_ELLIPSIS, QUOTE_JOINER
from ppcfetch.ad_volume.volume_changes import FALL_KINDS, volume_change_dates
from ppcfetch.archive.ad import AdFormat
from ppcfetch.catalogue.read_ads import format_codes
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.wordings import headline_key, is_same_picture
from ppcfetch.days import start_of
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import sanitise_text
from ppcfetch.news.event import Event
from ppcfetch.reports.changes import RivalChange, RivalChanges, keys_of_offers
from ppcfetch.reports.current_offers import CurrentOffer, Shop, keys_of_topics
from ppcfetch.reports.period import DAY

# One row per offer in each version of the given ads. `OFFSET 0` forces look-ups by key.
_SELECT_AD_OFFERS = text("""
SELECT domain, creative_id, replaced_on IS NULL AS is_current, offer.*
FROM unnest(CAST(:domains AS text[]), CAST(:advertisers AS text[]), CAST(:creatives AS text[]))
    AS requested (domain, advertiser_id, creative_id)
JOIN ad_versions USING (domain, advertiser_id, creative_id)
CROSS JOIN unnest(offer_phrase_ids) AS phrase_id
CROSS JOIN LATERAL (
    SELECT text, topic, former_topics FROM phrases
    WHERE domain = requested.domain AND id = phrase_id OFFSET 0
) offer
""")

_CONTENT_COLUMNS = "headline, description, picture_text, picture, look"

_SELECT_AD_CONTENT = text(f"""
SELECT requested.domain, requested.creative_id, content.*
FROM unnest(CAST(:domains AS text[]), CAST(:creatives AS text[])) AS requested (domain, creative_id)
CROSS JOIN LATERAL (
    SELECT {_CONTENT_COLUMNS}, jsonb_path_query_array(earlier, '$[*].headline') AS earlier_headlines
    FROM ad_content WHERE creative_id = requested.creative_id AND domain = requested.domain OFFSET 0
) content
ORDER BY requested.creative_id
""")

_SELECT_LAUNCH_CONTENT = text(f"""
SELECT DISTINCT content.* FROM ads CROSS JOIN LATERAL (
    SELECT {_CONTENT_COLUMNS}, CAST('[]' AS jsonb) AS earlier_headlines FROM ad_content
    WHERE (domain, advertiser_id, creative_id) = (ads.domain, ads.advertiser_id, ads.creative_id)
    OFFSET 0
) content
WHERE domain = :domain AND format = ANY(CAST(:formats AS smallint[]))
    AND first_shown >= :start AND first_shown < :end
""")


def key_of_ad(stored: StoredAd) -> str:
    """Return the key under which an author unticks an ad."""
    return f"{stored.domain.name}/{stored.ad.creative_id}"


def read_repeats(
    connection: Connection, ads: Sequence[StoredAd], unticked: Collection[str]
) -> Mapping[str, str]:
    """Map the key of each ad that duplicates an unticked ad to the unticked ad's key."""
    domains = {ad.domain.name for ad in ads}
    parameters: dict[str, list[str]] = {"domains": [], "creatives": []}
    for key in unticked:
        domain, _slash, creative_id = key.partition("/")  # Other kinds of key match no ad.
        if domain in domains:
            parameters["domains"].append(domain)
            parameters["creatives"].append(creative_id)
    if not parameters["domains"]:
        return {}
    ticked_ads = [ad for ad in ads if key_of_ad(ad) not in unticked]
    repeats = {}
    for row in connection.execute(_SELECT_AD_CONTENT, parameters):
        for ad in ticked_ads:
            if ad.domain.name == row.domain and _is_duplicate(ad, row):
                repeats[key_of_ad(ad)] = f"{row.domain}/{row.creative_id}"
    return repeats


def _is_duplicate(stored: StoredAd, other: Row[Any]) -> bool:
    """Return whether two ads have the same text, or the same or a similar picture.

    Perceptual hashes (`look`) are not compared for text ads, whose screenshots all look alike.
    """
    content, words = stored.content, stored.content.words
    ad_text = words.headline or words.description or content.picture_text
    other_texts = [
        other.headline or other.description,
        other.picture_text,
        *other.earlier_headlines,
    ]
    if ad_text and headline_key(ad_text) in map(headline_key, filter(None, other_texts)):
        return True
    if content.picture and content.picture.hash == other.picture:
        return True
    if stored.ad.format is AdFormat.TEXT or content.look is None or other.look is None:
        return False
    return is_same_picture(content.look, other.look)


@dataclass(frozen=True)
class Unticked:
    """A filter for a report: the excluded keys, and the rows and events that they may refer to."""

    keys: Collection[str]
    changes: Sequence[RivalChanges]
    volume_changes: Sequence[Event] = ()
    quotes: Mapping[DomainName, Collection[str]] = field(default_factory=dict)
    """By rival: the texts that name the client, and that the author has not ticked."""

    def hides_event(self, event: Event) -> bool:
        """Return whether the row of a launch, a stop or the like is left out."""
        key = f"{event.domain.name}/event{event.id}"
        hidden_rows = self._hidden_rows.get(event.domain, ())
        return key in self.keys or any(key in row.former_keys for row in hidden_rows)

    def filter_ads(self, connection: Connection, ads: Sequence[StoredAd]) -> Sequence[StoredAd]:
        """Return the ads that show no excluded offer or phrase, and are in no excluded launch."""
        ads = [stored for stored in ads if not self._names_client(stored)]
        if not self.keys:
            return ads
        keys = [
            (stored.domain.name, stored.ad.advertiser_id, stored.ad.creative_id) for stored in ads
        ]
        hidden = {
            row.creative_id for row in self._read_hidden_offers(connection, keys) if row.is_current
        }
        hidden.update(stored.ad.creative_id for stored in self._read_launched(connection, ads))
        return [
            stored
            for stored in ads
            if not (stored.ad.creative_id in hidden or self._is_quoted(stored))
        ]

    def shorten_quotes(self, connection: Connection, shops: Sequence[Shop]) -> Sequence[Shop]:
        """Return shops whose offers quote no other offer that is left out.

        Without its price, "Sofas From £599 - Free Delivery" becomes "… - Free Delivery".
        """
        offers = (current.offer for shop in shops for current in shop.offers)
        ads = {(offer.domain.name, offer.advertiser_id, offer.creative_id) for offer in offers}
        hidden = {
            (row.creative_id, sanitise_text(row.text))
            for row in self._read_hidden_offers(connection, ads)
        }

        def shorten(current: CurrentOffer) -> CurrentOffer:
            offer = current.offer
            hidden_texts = {words for ad_id, words in hidden if ad_id == offer.creative_id}
            # The parts of an abridged quotation cannot be matched, so keep only the offer itself.
            if hidden_texts and QUOTE_ELLIPSIS in offer.headline:
                parts = ["…", offer.phrase]
            else:
                parts = [
                    "…" if part != offer.phrase and part in hidden_texts else part
                    for part in offer.headline.split(QUOTE_JOINER)
                ]
            return replace(current, offer=replace(offer, headline=QUOTE_JOINER.join(parts)))

        return [replace(shop, offers=tuple(map(shorten, shop.offers))) for shop in shops]

    def _read_hidden_offers(
        self, connection: Connection, ads: Collection[tuple[str, str, str]]
    ) -> list[Row[Any]]:
        """Return the excluded offers in any version of the given ads."""
        if not (self.keys and ads):
            return []
        domains, advertisers, creatives = map(list, zip(*ads, strict=True))
        parameters = {"domains": domains, "advertisers": advertisers, "creatives": creatives}
        keys = keys_of_offers(self.changes, self.keys).union(self.keys)
        return [
            row
            for row in connection.execute(_SELECT_AD_OFFERS, parameters)
            if keys.intersection(keys_of_topics(row.domain, (row.topic, *row.former_topics)))
        ]

    @cached_property
    def _hidden_rows(self) -> dict[DomainName, list[RivalChange]]:
        """Each rival's excluded rows: main (`listed`), collapsed (`further`), nested (`under`)."""
        hidden = {}
        for rival in self.changes:
            parents = (*rival.listed, *rival.further)
            rows = [row for parent in parents for row in (parent, *parent.under)]
            hidden[rival.domain] = [row for row in rows if self._hides_row(rival, row)]
        return hidden

    def _hides_row(self, rival: RivalChanges, row: RivalChange) -> bool:
        if any(key in self.keys for key in (row.key, *row.former_keys)):
            return True
        # One checkbox unticks all of a rival's collapsed rows.
        return rival.key_of_further in self.keys and row in rival.further

    def _names_client(self, stored: StoredAd) -> bool:
        """Return whether an ad shows one of its rival's unticked `quotes`."""
        words = stored.content.words
        texts = filter(None, (words.headline, words.description, stored.content.picture_text))
        ad_text = ocr_key(" ".join(texts))
        return any(ocr_key(quote) in ad_text for quote in self.quotes.get(stored.domain, ()))

    def _is_quoted(self, stored: StoredAd) -> bool:
        """Return whether an ad contains the old or new phrase of an excluded row."""
        words = stored.content.words
        ad_text = ocr_key(f"{words.headline or ''} {words.description or ''}")
        rows = [row for row in self._hidden_rows.get(stored.domain, ()) if row.topics]
        phrases = [phrase for row in rows for phrase in (row.words, row.was) if phrase]
        return any(ocr_key(phrase) in ad_text for phrase in phrases)

    def _read_launched(self, connection: Connection, ads: Sequence[StoredAd]) -> list[StoredAd]:
        """Return the ads of launches that are left out, and later ads that repeat one of those."""
        matches = []
        for event in self.volume_changes:
            if not event.volume_change or event.kind in FALL_KINDS or not self.hides_event(event):
                continue
            first, last = volume_change_dates(event.kind, event.day, event.volume_change)
            start, end = start_of(first), start_of(last + DAY)
            parameters = {"domain": event.domain.name, "start": start, "end": end}
            launched = connection.execute(
                _SELECT_LAUNCH_CONTENT, parameters | {"formats": format_codes(None)}
            ).all()
            for stored in ads:
                began = stored.ad.first_shown
                if stored.domain != event.domain or began is None or began < start:
                    continue
                if began < end or any(_is_duplicate(stored, row) for row in launched):
                    matches.append(stored)
        return matches
