"""The saved state of a check's job, from which any worker can continue the check.

A check of a domain with 250 ads reads three pages of the archive's listing. If its worker dies
after the second, the checkpoint tells the next worker which cursor leads to the third.

The listing has the most recently shown ads first, and its first page is called the *top*. An ad
that is shown during the check moves to the top, so the check may read the top again. Each reading
that begins at the top is a *pass*: pass 0 reads the requested range, and each later pass *catches
up* with the ads that have moved meanwhile. The module `passes` computes the next checkpoint.

The fields' names are keys of stored JSON, so they cannot change. In them, a pass is called a `lap`.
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
_DEFAULT_VALUES = (None, False, 0, Reading())


@dataclass(frozen=True, slots=True)
class Checkpoint:
    """Where a job resumes. Each field is a key of `jobs.checkpoint`, unless it has its default."""

    # The position in the current pass.
    cursor: str | None = None
    """The cursor of the next page; None for the first page."""
    mark: str | None = None
    """An earlier cursor of this pass. If the archive returns it again, its pages form a cycle."""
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

    # What has happened so far.
    reading: Reading = Reading()  # noqa: RUF009 - it is frozen
    """How far pass 0 got, and what ended it. A later pass that catches up replaces its times."""
    rereading: Reading = Reading()  # noqa: RUF009 - it is frozen
    """The same record for the current pass, from pass 1 on."""
    whole: bool = False
    """Whether pass 0 reads, or has read, to the end of the listing."""
    dirty: bool = False
    """Whether a page was out of order, so that ads may have been missed."""
    restarted: bool = False
    """Whether a pass had to restart because its cursor was unusable."""
    ended: bool = False
    restarts: int = 0
    """How often the check has restarted a pass because its cursor was rejected."""
    rejected_after: int = 0
    """How many pages this pass had when its cursor was last rejected."""

    # How to send the next requests.
    is_repeat: bool = False
    """Whether the next page is requested a second time, because it came without a cursor."""
    identifies: bool = False
    """Whether an advertiser's listing was empty, so the next request asks if it exists."""
    provider: str | None = None
    """The provider that issued the cursor; None if the archive itself did."""
    leaves_top: bool = False
    """Whether to save billed requests by not rereading the top after a short pass."""
    is_held_up: bool = False
    """Whether passes after pass 0 may read only a few pages. It is set when the check was
    interrupted, and when it has to reread the top in spite of `leaves_top`."""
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
            elif value not in _DEFAULT_VALUES:
                stored[field.name] = msgspec.to_builtins(value)
        return stored

    @property
    def is_first_pass(self) -> bool:
        """Whether the check is in pass 0."""
        return self.lap == 0

    @property
    def is_unsorted(self) -> bool:
        """Whether a page was out of order; stored as `dirty`."""
        return self.dirty

    @property
    def saw_all(self) -> bool:
        """Whether this finished check is certain to have found every ad in the listing."""
        if not self.whole or self.is_unsorted:
            return False
        if self.lap_pages != 1:  # Ads can move between two pages. Only one page is a snapshot.
            return False
        if self.is_first_pass:
            return True
        # `notes` copies the start time of a later pass to `reading` once that pass has caught up.
        return self.reading.top_read_at == self.rereading.top_read_at

    @property
    def may_restart(self) -> bool:
        """Whether to restart after a rejected cursor, which has probably just expired.

        A second rejection at the same page must have another cause, so restarting would not help.
        """
        if self.cursor is None:
            return False
        if self.restarted and self.lap_pages == self.rejected_after:
            return False
        return self.restarts < MAX_RESTARTS

    def restart(self) -> Checkpoint:
        """Return the start of the same pass, after the archive has rejected its cursor.

        The pass keeps its number and its range. All fields that are not listed here are reset: its
        position, its record, and how to send the next requests.
        """
        start = Checkpoint(
            until=self.until,
            lap=self.lap,
            whole=self.whole,
            dirty=self.dirty,
            restarted=True,
            restarts=self.restarts + 1,
            rejected_after=self.lap_pages,
        )
        if self.is_first_pass:
            return start
        # Restarting a later pass does not undo what happened in pass 0.
        return replace(start, reading=self.reading, is_held_up=self.is_held_up)

    def restart_at_new_source(self) -> Checkpoint:
        """Like `restart`, but after a change of provider, which does not count as a restart."""
        return replace(self.restart(), restarts=self.restarts, rejected_after=0)

    def finish(self, *, has_fault: bool = False) -> Checkpoint:
        """Return the checkpoint that ends the check here. A fault in pass 0 leaves a gap."""
        reading = self.reading
        if has_fault and self.is_first_pass:
            reading = replace_struct(reading, end=ListingEnd.FAULT)
        return replace(self, cursor=None, ended=True, reading=reading)

    def is_cycle(self, next_cursor: str | None) -> bool:
        """Return whether this pass has seen `next_cursor` before, so that it would never end."""
        return next_cursor is not None and next_cursor in {self.cursor, self.mark}
