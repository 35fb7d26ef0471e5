"""Write the events of phrases and offers, from the versions of a domain's ads.

Each step judges a bounded number of versions, and loads only the history that bears on them.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import date, timedelta
from itertools import chain
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.days import ACTIVE, LAG, archive_day
from ppcfetch.tracking.events.checks import PAST, UNSHOWN
from ppcfetch.tracking.events.day_queue import QueuedDays
from ppcfetch.tracking.events.kinds import Kind
from ppcfetch.tracking.phrases.claims import correct_claims
from ppcfetch.tracking.phrases.findings import Finding
from ppcfetch.tracking.phrases.history import History, Version
from ppcfetch.tracking.phrases.judging import Judge
from ppcfetch.tracking.phrases.moves import MoveKind
from ppcfetch.tracking.phrases.postgres import offer_store, rules_upgrade, sightings
from ppcfetch.tracking.phrases.postgres.move_store import revise_findings, store_findings
from ppcfetch.tracking.phrases.postgres.older_ads import read_all_older, read_newest_unread
from ppcfetch.tracking.phrases.postgres.pending import (
    INFERRED,
    Group,
    has_unrecorded,
    read_pending_ids,
    read_readiness,
)
from ppcfetch.tracking.phrases.postgres.stored_history import StoredHistory

STEP = 2_000
"""The most versions that one transaction judges."""

_DOMAIN = text(f"""
SELECT complete_fetch_id, checked_at, clock_timestamp() AS now, began.day AS tracked_from,
    began.fetch_id AS first_fetch_id,
    EXISTS (SELECT FROM takedowns WHERE domain = :domain) AS is_taken_down
FROM domains JOIN events began USING (domain)
WHERE domain = :domain AND kind = '{Kind.TRACKING_BEGAN}' AND advertiser_id IS NULL
LIMIT 1
""")

_POSITION_THEN = text("""
SELECT coalesce(max(position), 0) FROM events
WHERE domain = :domain AND is_news AND known_at <= :known_at
""")

_NOTE_DATED = text("UPDATE phrase_rules SET dated_at = :checked_at WHERE domain = :domain")


def write_moves(connection: Connection, queued: QueuedDays, most: int = STEP) -> date | None:
    """Take a step for a domain, of at most so many versions.

    Return the queued first day when all is done, a later day if more can be done at once, and None
    if the rest has to wait.
    """
    domain = connection.execute(_DOMAIN, {"domain": queued.domain}).one_or_none()
    if domain is None:
        return queued.first_day
    reached = _judge_step(connection, queued, domain, most)
    if reached != queued.first_day and (reached or has_unrecorded(connection, queued.domain)):
        return reached  # The next steps would queue the same ads for their offers again.
    today = archive_day(domain.checked_at)
    # Each judged version may also queue the ad that it has replaced.
    if not offer_store.store_offers(connection, queued.domain, today, 2 * most):
        return queued.first_day + timedelta(days=1)
    if reached == queued.first_day:
        offer_store.note_all_read(connection, queued.domain, today)
    return reached


def _judge_step(
    connection: Connection, queued: QueuedDays, domain: Row[Any], most: int
) -> date | None:
    step, more = _Step(connection, queued, domain, most), queued.first_day + timedelta(days=1)
    if not (step.upgrade_rules() and step.correct()):
        return more
    every = read_all_older(connection, queued.domain, domain.checked_at)
    ready = read_readiness(connection, every, domain)
    step.note_days(every.active)
    step.usual["read_ads"] = ready.read_ads
    if not step.judge(ready.groups) or (ready.is_all and not step.review()):
        return more
    return queued.first_day if ready.is_all else None


class _Step:
    """The work of one transaction. Each part returns whether it has left nothing to do."""

    def __init__(
        self, connection: Connection, queued: QueuedDays, domain: Row[Any], most: int
    ) -> None:
        self._connection, self._queued, self._domain, self._most = connection, queued, domain, most
        self._name, self._today = queued.domain, archive_day(domain.checked_at)
        self._rules = rules_upgrade.read_rules(connection, queued.domain)
        self.usual: dict[str, Any] = {
            "domain": queued.domain,
            "fetch": domain.complete_fetch_id,
            "known_at": domain.now,
            "position": None,
            "read_ads": None,
            "is_news": False,
        }

    def upgrade_rules(self) -> bool:
        """Bring what earlier rules have read and found up to date."""
        connection, rules = self._connection, self._rules
        if not rules.is_upgrading:
            return True
        is_unread = rules.next_version_id is not None
        if is_unread and not rules_upgrade.read_again(connection, rules, self._most):
            return False
        past = Group("past", self._domain.first_fetch_id)
        ids = read_pending_ids(connection, self._name, past, self._most)
        if ids:
            self._judge_again(ids)
        if len(ids) == self._most:
            return False
        return rules_upgrade.settle_claims(connection, rules, self._today, self._most)

    def correct(self) -> bool:
        """Put the versions whose pictures were read better back into the history."""
        ids = read_pending_ids(self._connection, self._name, Group("corrected", 0), self._most)
        stored = self._stored()
        if ids:
            versions = stored.name(stored.read_versions(ids))
            history = History(stored.phrases, self._today)
            sightings.mark_judged(self._connection, self._name, history, versions)
        return len(ids) < self._most

    def note_days(self, active: int) -> None:
        """Note which versions were replaced and, once after a check, which stopped or resumed."""
        connection, name, today = self._connection, self._name, self._today
        dated_at, checked_at = self._rules.dated_at, self._domain.checked_at
        if dated_at == checked_at:
            sightings.note_days(connection, name, today)
            return
        if dated_at is None or dated_at > checked_at:  # The clock may have been set back.
            sightings.note_days(connection, name, today, today - ACTIVE, active=active)
        else:
            since = archive_day(dated_at) - UNSHOWN
            sightings.note_days(connection, name, today, since, active=active, dated_at=dated_at)
        offer_store.queue_unjudged_ads(connection, name)
        connection.execute(_NOTE_DATED, {"domain": name, "checked_at": checked_at})

    def judge(self, groups: Sequence[Group]) -> bool:
        """Write the moves of pending versions."""
        room, ids = self._most, dict[Group, list[int]]()
        for group in groups:
            ids[group] = read_pending_ids(self._connection, self._name, group, room)
            room -= len(ids[group])
        if room == self._most:
            return True
        stored = self._stored()
        versions, history, judge, topics = self._open(stored, [*chain(*ids.values())])
        found: list[tuple[Finding, Mapping[str, Any]]] = []
        for group, own in ids.items():
            telling = self._telling(group)
            for one in judge.judge(
                map(versions.__getitem__, own), is_inferred=not telling["is_news"]
            ):
                is_major_offer = history.phrases[one.move.phrase_id].terms and not one.move.is_minor
                is_told = group.pending == "first" and is_major_offer
                found.append((one, telling | {"is_news": True} if is_told else telling))
        revise_findings(self._connection, judge.revise(topics), history.phrases)
        store_findings(self._connection, found, history.phrases)
        self._close(stored, history, versions)
        return room > 0

    def review(self) -> bool:
        """Write the endings and returns, and settle the changes, of versions that are due."""
        ids = sightings.read_due_reviews(self._connection, self._name, self._today, self._most)
        if not ids:
            return True
        stored, domain = self._stored(), self._domain
        versions = stored.read_versions(ids)
        topics = stored.topics_in(versions.values())
        history, judge = self._judge_for(stored, [*versions.values()])
        news_from = date.max if domain.is_taken_down else self._queued.news_from or date.max
        is_tracked = self._today > domain.tracked_from
        found = [(one, is_tracked) for one in judge.offers.find_returns(topics)]
        endings = judge.find_endings(UNSHOWN, topics)
        self._doubt_endings(endings)
        found += [(one, one.day >= news_from) for one in endings]
        revise_findings(self._connection, judge.revise(topics), history.phrases)
        told = ((one, self.usual | {"is_news": is_news}) for one, is_news in found)
        store_findings(self._connection, told, history.phrases)
        sightings.mark_reviewed(self._connection, versions, self._today, history)
        return len(ids) < self._most

    def _doubt_endings(self, endings: Sequence[Finding]) -> None:
        """Call an offer only unseen if a newer text ad, which may show it, has no words."""
        ended = [
            (one, one.away_since)
            for one in endings
            if one.move.kind is MoveKind.OFFER_ENDED and one.away_since
        ]
        if not ended:
            return
        unread_from = read_newest_unread(
            self._connection, self._name, min(last for _, last in ended) - LAG
        )
        for ending, last in ended:
            if unread_from and unread_from >= last - LAG:
                ending.move = replace(ending.move, kind=MoveKind.OFFER_UNSEEN)

    def _judge_again(self, ids: Sequence[int]) -> None:
        """Judge versions as the past, and correct the moves that earlier rules found in them."""
        connection, stored = self._connection, self._stored()
        versions, history, judge, topics = self._open(stored, ids)
        rules_upgrade.inherit_topics(connection, self._rules, stored.named)
        claims = rules_upgrade.read_claims_near(connection, self._rules, [*versions.values()])
        found = judge.judge(versions.values(), is_inferred=True)
        matched = correct_claims(history, found, claims)
        revised = judge.revise(topics)
        # A return is only found once its cut is settled.
        returns = judge.offers.find_returns(topics)
        taken = {event_id for _, event_id in matched}
        others = (one for one in claims if one.finding.event_id not in taken)
        matched += correct_claims(history, returns, others)
        revised += judge.revise(topics)
        for finding, event_id in matched:
            finding.event_id = event_id
        revise_findings(connection, [*revised, *(one for one, _ in matched)], history.phrases)
        new = ((one, self.usual) for one in (*found, *returns) if one.event_id is None)
        store_findings(connection, new, history.phrases)
        self._close(stored, history, versions)

    def _stored(self) -> StoredHistory:
        return StoredHistory(self._connection, self._name, self._today)

    def _open(
        self, stored: StoredHistory, ids: Sequence[int]
    ) -> tuple[dict[int, Version], History, Judge, set[int]]:
        """Return pending versions, a history and a judge for them, and the topics they concern."""
        versions = stored.name(stored.read_versions(ids))
        replaced = stored.read_ads({one.ad for one in versions.values() if one.is_edit})
        concerned = [*versions.values(), *replaced.values()]
        history, judge = self._judge_for(stored, concerned)
        return versions, history, judge, stored.topics_in(concerned)

    def _judge_for(
        self, stored: StoredHistory, concerned: Sequence[Version]
    ) -> tuple[History, Judge]:
        history, found = stored.around(concerned)
        return history, Judge(history, found, self._domain.tracked_from - PAST)

    def _close(
        self, stored: StoredHistory, history: History, versions: Mapping[int, Version]
    ) -> None:
        stored.note_first_day(history)
        sightings.mark_judged(self._connection, self._name, history, versions)

    def _telling(self, group: Group) -> dict[str, Any]:
        """Return the columns that say how the moves of a group are told."""
        own = self.usual | {"fetch": group.fetch_id, "is_news": group.pending not in INFERRED}
        if group.pending == "inherited":
            own["known_at"] = group.found_at or self._domain.now
            own["position"] = self._connection.scalar(_POSITION_THEN, own)
        return own
