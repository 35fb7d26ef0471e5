"""Play a market straight through the rules for phrases, without a site or its servers.

As on the site, the first check's ads are judged together once all are read, and what they show is
inferred. E-mails and the report have room for every major move here, but leave out the moves of a
reseller and the small steps of a product feed.
"""

from dataclasses import replace
from datetime import date, timedelta
from random import Random
from typing import NamedTuple

from fixtures.emulator.market.play import play
from fixtures.emulator.market.script import LAST_DAY
from ppcfetch.ad_copy.copy_changes import MIN_GROUP_SIZE, copy_change_impact
from ppcfetch.ad_copy.detector import CopyChangeDetector, quote_offers
from ppcfetch.ad_copy.event_log import CopyEventLog
from ppcfetch.ad_copy.history import AdVersion, PhraseHistory
from ppcfetch.ad_copy.phrasebook import Phrasebook
from ppcfetch.ad_copy.splitting import split_ad
from ppcfetch.events.checks import BACKFILL_PERIOD, PHRASE_END_AGE
from ppcfetch.news.grouping.ranking import group_events
from tests.bench.market.pictures import ON_A_SLOW_DAY, read_wording
from tests.bench.market.rows import row_of_move
from tests.bench.market.score import score_rows
from tests.bench.market.shop_score import Rows, score_shops

_OWNER, _RESELLER = "AR1", "AR2"
_FEED_STEP = 0.05
"""The prices of a market's product feed move by at most this share."""


class _Preview(NamedTuple):
    texts: tuple[str, str, tuple[str, ...]]
    """Headline, description and further titles, as they were read."""
    version: AdVersion
    """Without its phrases."""


def score_without_servers(seed, shops=None):
    """Return how well the rules tell a seed's noisy market, or its market of shops."""
    market = play(seed, shops)
    rows = play_without_servers(seed, market)
    if shops is None:
        return score_rows(seed, market, rows.mails, rows.report)
    return score_shops(seed, market, rows)


def play_without_servers(seed, market):
    """Return the rows that the rules find, in the e-mails and the report that would have them."""
    rows = Rows({day: [] for day in range(market.first_check + 7, LAST_DAY + 1, 7)}, [], {})
    every = rows.elsewhere["history"] = []
    for shop in market.histories[1:]:
        rules, found = _Rules(shop.company.domain, _date(market.first_check)), []
        for day, previews, is_first in _checks(seed, market, shop):
            last_days = {str(ad.number): _date(ad.last_day) for ad in shop.days[day]}
            new = rules.judge(_date(day), previews, last_days, is_first=is_first)
            found += [(one, min(end for end in rows.mails if end >= day), is_first) for one in new]
            if due := [one for one, on, is_past in found if on == day and not is_past]:
                rows.mails[day] += rules.rows(due)
        rows.report.extend(rules.rows(one for one, _, is_past in found if not is_past))
        every += (rules.row(one) for one, *_ in found)
    return rows


class _Rules:
    """The only calls of the product: it judges one domain, check by check."""

    def __init__(self, domain, tracked_from):
        self._domain, self._first_day = domain, tracked_from - BACKFILL_PERIOD
        self._phrases, self._versions, self._findings = {}, [], CopyEventLog(())
        self._book = Phrasebook(())

    def judge(self, today, previews, last_days, *, is_first):
        """Return the new findings. Earlier ones are revised in place."""
        book, versions, judged = self._book, self._versions, len(self._versions)
        pieces = [
            [
                (version.advertiser_id, one)
                for one in split_ad(*texts, is_exact=version.picture is None)
            ]
            for texts, version in previews
        ]
        found = book.read(one for own in pieces for one in own)
        for own, (_, version) in zip(pieces, previews, strict=True):
            ids = [phrase.id for one in own for phrase in found[one]]
            _add_version(versions, replace(version, phrase_ids=ids))
        self._phrases |= {one.id: one for one in book.added}
        _extend_versions(versions, last_days)
        history = PhraseHistory(self._phrases, today)
        for version in versions[:judged]:
            history.add(version)
        quote_offers(self._phrases, versions[judged:], book)
        judge = CopyChangeDetector(history, self._findings, self._first_day)
        new = judge.judge(versions[judged:], is_inferred=is_first)
        new += [*judge.offers.find_returns(), *judge.find_endings(PHRASE_END_AGE)]
        judge.revise()
        return new

    def rows(self, findings):
        """Return a row for each family of major moves, which quotes its other members too."""
        major = [one for one in findings if not one.change.is_minor and one.advertiser_id == _OWNER]
        feed = [one for one in major if one.change.old_topic and 0 < one.change.size <= _FEED_STEP]
        if len(feed) >= MIN_GROUP_SIZE:
            major = [one for one in major if one not in feed]
        ranked = sorted(major, key=lambda one: -copy_change_impact(one.change))
        families = group_events(ranked, lambda one: one.change.family or id(one)).values()
        return [
            replace(self.row(first), also=tuple(self.row(one).now for one in others))
            for first, *others in families
        ]

    def row(self, finding):
        move = finding.change
        now, was = (self._phrases.get(one) for one in (move.phrase_id, move.old_phrase_id))
        row = row_of_move(self._domain, move.kind.value, now.quote, was and was.quote)
        return replace(row, is_doubted=finding.is_doubted)


def _checks(seed, market, shop):
    """Yield each day on which a shop is judged, the previews read since, and if it is the first."""
    seen, waiting, read, is_first = {}, {}, [], True
    for day in range(market.first_check, LAST_DAY + 1):
        for ad in shop.days[day]:
            if seen.get(ad.number) != ad.wording:
                is_edit = ad.number in seen
                waiting[ad.number] = ad, day if is_edit else ad.first_day, is_edit
                seen[ad.number] = ad.wording
        pictures = [number for number, (ad, *_) in waiting.items() if ad.is_picture]
        share = -(-ON_A_SLOW_DAY // len(market.histories))
        late = pictures[share:] if day in market.slow_days else []
        read += [_read(seed, shop, waiting.pop(one)) for one in list(waiting) if one not in late]
        if not (is_first and waiting):
            yield day, read, is_first
            read, is_first = [], False


def _read(seed, shop, waiting):
    ad, first_day, is_edit = waiting
    words = shop.wordings[ad.wording]
    payer = _OWNER if words.business == shop.wordings[0].business else _RESELLER
    texts, picture = (words.headline, words.description, words.links), None
    if ad.is_picture:
        picture = f"{seed} {shop.company.domain} {ad.wording}".encode()
        words = read_wording(words, Random(picture))
        texts = words.headline, words.description, words.sitelinks
    days = _date(first_day), _date(ad.last_day)
    version = AdVersion(payer, str(ad.number), (), *days, is_edit=is_edit, picture=picture)
    return _Preview(texts, version)


def _add_version(versions, new):
    for at, old in enumerate(versions):
        if old.ad == new.ad and old.is_current:
            last_day = max(old.first_day, new.first_day - timedelta(days=1))
            versions[at] = replace(old, is_current=False, last_day=last_day)
    versions.append(new)


def _extend_versions(versions, last_days):
    for at, one in enumerate(versions):
        if one.is_current:
            versions[at] = replace(one, last_day=last_days[one.creative_id])


def _date(day):
    return date(2026, 1, 1) + timedelta(days=day)
