"""The saved state of a check's job, which pages through the archive's listing of a domain's ads.

A check reads the listing in one or more passes (`lap`). The module `passes` explains why, and
computes the checkpoint after each page. The top is the listing's first page.
"""

from collections.abc import Mapping
from dataclasses import dataclass, fields, replace
from datetime import datetime
from typing import Any

import msgspec
from msgspec.structs import replace as replace_struct

from ppcfetch.checks.lifecycle.reading import ListingEnd, Reading

MAX_RESTARTS = 5
"""The most restarts after rejected cursors in one check. Each repeats the requests of its pass."""

_TIME_FIELDS = frozenset({"oldest", "newest", "until", "read_at"})
_READING_FIELDS = frozenset({"reading", "rereading"})


@dataclass(frozen=True, slots=True)
class Checkpoint:
    """Where a job resumes. Each field is a key of `jobs.checkpoint`, unless it has its default."""

    # The position in the current pass.
    cursor: str | None = None
    """The cursor of the next page; None for the first page."""
    mark: str | None = None
    """An earlier cursor of this pass, kept to detect cycles."""
    oldest: datetime | None = None
    """The oldest last-shown time that this pass has reached."""
    newest: datetime | None = None
    """The newest last-shown time on this pass's first page."""
    until: datetime | None = None
    """The pass ends at the first ad last shown before this time; if None, at the listing's end."""
    lap: int = 0
    """The number of the current pass, from 0."""
    lap_pages: int = 0
    """The number of pages stored in this pass."""
    read_at: datetime | None = None
    """When the latest page arrived."""

    # What has happened so far.
    reading: Reading = Reading()  # noqa: RUF009 - it is frozen
    """How pass 0 went, dated by the latest pass that has caught up with the one before it."""
    rereading: Reading = Reading()  # noqa: RUF009 - it is frozen
    """How the current pass is going, unless it is pass 0."""
    whole: bool = False
    """Whether pass 0 reads, or has read, to the end of the listing."""
    dirty: bool = False
    """Whether a page was out of order, so that ads may have been missed."""
    restarted: bool = False
    """Whether a pass had to restart because its cursor was unusable."""
    ended: bool = False
    """Whether the check reads no more pages."""
    restarts: int = 0
    """How often the check has restarted a pass because its cursor was rejected."""
    rejected_after: int = 0
    """How many pages this pass had when its cursor was last rejected."""

    # How to send the next requests.
    is_repeat: bool = False
    """Whether the next page is requested a second time, because it came without a cursor."""
    identifies: bool = False
    """Whether the next request asks if the advertiser exists, because its listing was empty."""
    provider: str | None = None
    """The provider that issued the cursor; None if the archive itself did."""
    leaves_top: bool = False
    """Whether to save billed requests by not rereading the top after a short pass."""
    is_held_up: bool = False
    """Whether the check was interrupted, so that further passes may read only a few pages."""
    is_old: bool = False
    """Whether the cursor may have expired, because the check was interrupted for a while."""

    @classmethod
    def from_json(cls, stored: Mapping[str, Any]) -> Checkpoint:
        """Return the checkpoint that `to_json` made."""
        values = dict(stored)
        for name in _TIME_FIELDS & stored.keys():
            values[name] = datetime.fromisoformat(stored[name])
        for name in _READING_FIELDS & stored.keys():
            values[name] = msgspec.convert(stored[name], Reading)
        return cls(**values)

    def to_json(self) -> dict[str, Any]:
        """Return the fields that differ from their defaults, with times in ISO 8601."""
        stored: dict[str, Any] = {}
        for field in fields(self):
            value = getattr(self, field.name)
            if isinstance(value, datetime):
                stored[field.name] = value.isoformat()
            elif value not in {None, False, Reading()}:  # 0 equals False, so it is omitted too.
                stored[field.name] = msgspec.to_builtins(value)
        return stored

    @property
    def saw_all(self) -> bool:
        """Whether this finished check is certain to have found every ad in the listing."""
        has_caught_up = not self.lap or self.reading.top_read_at == self.rereading.top_read_at
        return self.whole and not self.dirty and self.lap_pages == 1 and has_caught_up

    @property
    def may_restart(self) -> bool:
        """Whether to restart after a rejected cursor, which has probably just expired.

        A second rejection at the same page must have another cause, so restarting would not help.
        """
        is_other_page = not self.restarted or self.lap_pages != self.rejected_after
        return self.cursor is not None and is_other_page and self.restarts < MAX_RESTARTS

    def restart(self) -> Checkpoint:
        """Return the start of the same pass, after the archive has rejected its cursor."""
        return Checkpoint(
            until=self.until,
            lap=self.lap,
            reading=self.reading if self.lap else Reading(),
            is_held_up=self.is_held_up and self.lap > 0,
            whole=self.whole,
            dirty=self.dirty,
            restarted=True,
            restarts=self.restarts + 1,
            rejected_after=self.lap_pages,
        )

    def from_the_top(self) -> Checkpoint:
        """Return the start of the same pass after a change of provider, counting no restart."""
        return replace(self.restart(), restarts=self.restarts, rejected_after=0)

    def finish(self, *, has_fault: bool = False) -> Checkpoint:
        """Return the checkpoint that ends the check here. A fault in pass 0 leaves a gap."""
        has_gap = has_fault and not self.lap
        reading = replace_struct(self.reading, end=ListingEnd.FAULT) if has_gap else self.reading
        return replace(self, cursor=None, ended=True, reading=reading)

    def is_cycle(self, next_cursor: str | None) -> bool:
        """Return whether this pass has seen `next_cursor` before, so that it would never end."""
        return next_cursor is not None and next_cursor in {self.cursor, self.mark}
