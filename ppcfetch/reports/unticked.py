"""Keep the news that an author has left out of a client report out of its other sections too.

If the author unticks "Elm cut $80 to $60", no chart, quotation or sample ad may reveal that cut.
Each checkbox has a key, which begins with the domain:

- A row of news has a key such as `elm.example/event12`. The key may change, as when events are
  merged, so a row also counts as unticked if one of its `former_keys` is.
- An offer has a key such as `elm.example/running7`, where 7 is the offer's ID, its *topic*.
- An ad has a key such as `elm.example/CR01…`.

A *volume change* is news about the number of ads rather than their words, such as a launch.
"""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Any

from sqlalchemy import Connection, Row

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
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news.event import Event
from ppcfetch.reports.changes import ReportRow, RivalRows, keys_of_offers
from ppcfetch.reports.current_offers import CurrentOffer, Shop, keys_of_topics
from ppcfetch.reports.period import DAY

_CONTENT_COLUMNS = t"headline, description, picture_text, picture, look"
"""What `_is_duplicate` compares, together with `earlier_headlines`."""


def key_of_ad(stored: StoredAd) -> str:
    """Return the key under which an author unticks an ad."""
    return f"{stored.domain.name}/{stored.ad.creative_id}"


def read_repeats(
    connection: Connection, ads: Sequence[StoredAd], unticked: Collection[str]
) -> Mapping[str, str]:
    """Map the key of each ad that duplicates an unticked ad to the unticked ad's key."""
    domains_with_ads = {ad.domain.name for ad in ads}
    domains = []
    creative_ids = []
    for key in unticked:
        domain, _slash, creative_id = key.partition("/")  # Other kinds of key match no ad.
        if domain in domains_with_ads:
            domains.append(domain)
            creative_ids.append(creative_id)
    if not domains:
        return {}

    select_unticked_ads = t"""
        SELECT requested.domain, requested.creative_id, content.*
        FROM unnest(CAST({domains} AS text[]), CAST({creative_ids} AS text[]))
            AS requested (domain, creative_id)
        CROSS JOIN LATERAL (
            SELECT {_CONTENT_COLUMNS},
                jsonb_path_query_array(earlier, '$[*].headline') AS earlier_headlines
            FROM ad_content
            WHERE creative_id = requested.creative_id AND domain = requested.domain
            OFFSET 0  -- Forces look-ups by key.
        ) content
        ORDER BY requested.creative_id
    """
    ticked_ads = [ad for ad in ads if key_of_ad(ad) not in unticked]
    repeats = {}
    for unticked_ad in run_sql(connection, select_unticked_ads):
        for ad in ticked_ads:
            if ad.domain.name == unticked_ad.domain and _is_duplicate(ad, unticked_ad):
                repeats[key_of_ad(ad)] = f"{unticked_ad.domain}/{unticked_ad.creative_id}"
    return repeats


def _is_duplicate(stored: StoredAd, other: Row[Any]) -> bool:
    """Return whether two ads have the same text, or the same or a similar picture.

    Perceptual hashes (`look`) are not compared for text ads, whose screenshots all look alike.
    """
    content = stored.content
    ad_text = content.words.headline or content.words.description or content.picture_text
    other_texts = [
        other.headline or other.description,
        other.picture_text,
        *other.earlier_headlines,
    ]
    if ad_text:
        text_key = headline_key(ad_text)
        if any(headline_key(text) == text_key for text in other_texts if text):
            return True
    if content.picture and content.picture.hash == other.picture:
        return True
    if stored.ad.format is AdFormat.TEXT or content.look is None or other.look is None:
        return False
    return is_same_picture(content.look, other.look)


@dataclass(frozen=True)
class LeftOutFilter:
    """Filters a report's charts, sample ads and offers by what its author has left out."""

    keys: Collection[str]
    """The keys of everything that is left out."""
    changes: Sequence[RivalRows]
    """All rows of the report, whether left out or not."""
    volume_changes: Sequence[Event] = ()
    """The volume changes of the report's domains, whether left out or not."""
    unticked_mentions: Mapping[DomainName, Collection[str]] = field(default_factory=dict)
    """By rival: the texts that name the client, and that the author has not ticked."""

    def hides_event(self, event: Event) -> bool:
        """Return whether the row of a volume change is left out."""
        key = f"{event.domain.name}/event{event.id}"
        left_out_rows = self._left_out_rows.get(event.domain, ())
        return key in self.keys or any(key in row.former_keys for row in left_out_rows)

    def filter_ads(self, connection: Connection, ads: Sequence[StoredAd]) -> Sequence[StoredAd]:
        """Return the ads that reveal no offer, phrase or launch that is left out."""
        ads = [stored for stored in ads if not self._shows_unticked_mention(stored)]
        if not self.keys:
            return ads

        ad_keys = [
            (stored.domain.name, stored.ad.advertiser_id, stored.ad.creative_id) for stored in ads
        ]
        offers = self._read_left_out_offers(connection, ad_keys)
        revealing_ids = {offer.creative_id for offer in offers if offer.is_current}
        for event in self.volume_changes:
            if event.kind not in FALL_KINDS and self.hides_event(event):
                revealing_ids |= _read_ids_of_launch(connection, event, ads)

        ads = [stored for stored in ads if stored.ad.creative_id not in revealing_ids]
        return [stored for stored in ads if not self._shows_left_out_phrase(stored)]

    def shorten_quotes(self, connection: Connection, shops: Sequence[Shop]) -> Sequence[Shop]:
        """Return the table of offers, with no entry quoting another offer that is left out.

        Without its price, "Sofas From £599 - Free Delivery" becomes "… - Free Delivery".
        """
        offers = [current.offer for shop in shops for current in shop.offers]
        ad_keys = {(offer.domain.name, offer.advertiser_id, offer.creative_id) for offer in offers}
        left_out_by_ad: defaultdict[str, set[str]] = defaultdict(set)
        for row in self._read_left_out_offers(connection, ad_keys):
            left_out_by_ad[row.creative_id].add(sanitise_text(row.text))

        shortened_shops = []
        for shop in shops:
            shortened = tuple(
                _shorten_quote(current, left_out_by_ad[current.offer.creative_id])
                for current in shop.offers
            )
            shortened_shops.append(replace(shop, offers=shortened))
        return shortened_shops

    def _read_left_out_offers(
        self, connection: Connection, ad_keys: Collection[tuple[str, str, str]]
    ) -> list[Row[Any]]:
        """Return the offers that are left out, from any version of the given ads."""
        if not (self.keys and ad_keys):
            return []
        # An offer is also left out if a row that reports it is.
        left_out_keys = keys_of_offers(self.changes, self.keys).union(self.keys)
        offers = []
        for offer in _read_offers_of_ads(connection, ad_keys):
            offer_keys = keys_of_topics(offer.domain, [offer.topic, *offer.former_topics])
            if left_out_keys.intersection(offer_keys):
                offers.append(offer)
        return offers

    @cached_property
    def _left_out_rows(self) -> dict[DomainName, list[ReportRow]]:
        """Each rival's rows that are left out, including nested rows."""
        by_rival = {}
        for rival in self.changes:
            rows = []
            for row in rival.rows:
                rows += [row, *row.nested_rows]
            by_rival[rival.domain] = [row for row in rows if self._is_left_out(rival, row)]
        return by_rival

    def _is_left_out(self, rival: RivalRows, row: ReportRow) -> bool:
        if any(key in self.keys for key in (row.key, *row.former_keys)):
            return True
        # One checkbox unticks all of a rival's collapsed rows.
        return rival.collapsed_rows_key in self.keys and row in rival.collapsed_rows

    def _shows_unticked_mention(self, stored: StoredAd) -> bool:
        words = stored.content.words
        texts = filter(None, (words.headline, words.description, stored.content.picture_text))
        ad_text = ocr_key(" ".join(texts))
        return any(
            ocr_key(quote) in ad_text for quote in self.unticked_mentions.get(stored.domain, ())
        )

    def _shows_left_out_phrase(self, stored: StoredAd) -> bool:
        """Return whether an ad has the new or the old phrase of a left-out row."""
        words = stored.content.words
        ad_text = ocr_key(f"{words.headline or ''} {words.description or ''}")
        phrases = []
        for row in self._left_out_rows.get(stored.domain, ()):
            if row.topics:  # Only rows about changes of ad text have topics.
                phrases += [row.subject, row.old_phrase]
        return any(ocr_key(phrase) in ad_text for phrase in phrases if phrase)


def _shorten_quote(current: CurrentOffer, left_out_texts: Collection[str]) -> CurrentOffer:
    """Put "…" in place of the other offers in an offer's headline that are left out."""
    offer = current.offer
    if left_out_texts and QUOTE_ELLIPSIS in offer.headline:
        # The parts of an abridged quotation cannot be matched, so keep only the offer itself.
        parts = ["…", offer.phrase]
    else:
        parts = offer.headline.split(QUOTE_JOINER)
        for index, part in enumerate(parts):
            if part != offer.phrase and part in left_out_texts:
                parts[index] = "…"
    return replace(current, offer=replace(offer, headline=QUOTE_JOINER.join(parts)))


def _read_offers_of_ads(
    connection: Connection, ad_keys: Collection[tuple[str, str, str]]
) -> Sequence[Row[Any]]:
    """Return one row per offer in each version of the given ads."""
    domains, advertiser_ids, creative_ids = zip(*ad_keys, strict=True)
    query = t"""
        SELECT domain, creative_id, replaced_on IS NULL AS is_current, offer.*
        FROM unnest(
            CAST({list(domains)} AS text[]),
            CAST({list(advertiser_ids)} AS text[]),
            CAST({list(creative_ids)} AS text[])
        ) AS requested (domain, advertiser_id, creative_id)
        JOIN ad_versions USING (domain, advertiser_id, creative_id)
        CROSS JOIN unnest(offer_phrase_ids) AS phrase_id
        CROSS JOIN LATERAL (
            SELECT text, topic, former_topics
            FROM phrases
            WHERE domain = requested.domain AND id = phrase_id
            OFFSET 0  -- Forces look-ups by key.
        ) offer
    """
    return run_sql(connection, query).all()


def _read_ids_of_launch(connection: Connection, launch: Event, ads: Sequence[StoredAd]) -> set[str]:
    """Return the IDs of those `ads` that began in a launch, or later repeated one of its ads."""
    if not launch.volume_change:
        return set()
    first_day, last_day = volume_change_dates(launch.kind, launch.day, launch.volume_change)
    start = start_of(first_day)
    end = start_of(last_day + DAY)
    all_formats = format_codes(None)
    query = t"""
        SELECT DISTINCT content.*
        FROM ads
        CROSS JOIN LATERAL (
            SELECT {_CONTENT_COLUMNS}, CAST('[]' AS jsonb) AS earlier_headlines
            FROM ad_content
            WHERE (domain, advertiser_id, creative_id)
                = (ads.domain, ads.advertiser_id, ads.creative_id)
            OFFSET 0  -- Forces look-ups by key.
        ) content
        WHERE domain = {launch.domain.name}
            AND format = ANY(CAST({all_formats} AS smallint[]))
            AND first_shown >= {start} AND first_shown < {end}
    """
    launched_content = run_sql(connection, query).all()

    creative_ids = set()
    for stored in ads:
        began = stored.ad.first_shown
        if stored.domain != launch.domain or began is None or began < start:
            continue
        if began < end or any(_is_duplicate(stored, content) for content in launched_content):
            creative_ids.add(stored.ad.creative_id)
    return creative_ids
