"""Words that know what they rest on, so that a secret link can lose one claim of a sentence."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Literal

from babel.lists import format_list

from ppcfetch.tracking.news.event import Event
from ppcfetch.words import LOCALE, isolate


@dataclass(frozen=True, slots=True)
class Clause:
    """A sentence or a part of one, which is false once any of its grounds is withdrawn."""

    parts: Sequence["str | Clause"] = ()
    grounds: Sequence[str] = ()
    """Such as `event:12`. `reporting.reports.grounds` has all kinds."""
    is_shared: bool = False
    """Whether the words hold until the last of their events is withdrawn."""
    role: Literal["", "subject", "quotation", "series", "joint"] = ""
    """A joint is the comma or the "and" before an item of a series."""

    def __str__(self) -> str:
        return "".join(map(str, self.parts))

    def all_grounds(self) -> Iterator[str]:
        """Yield the grounds of the clause and of the clauses within."""
        yield from self.grounds
        for part in self.parts:
            if isinstance(part, Clause):
                yield from part.all_grounds()


def grounds_of(*events: Event) -> tuple[str, ...]:
    """Return some events as grounds."""
    return tuple(f"event:{event.id}" for event in events)


def claim(event: Event, *parts: str | Clause) -> Clause:
    """Return words that rest on an event. Without words, nothing rests on the event."""
    return Clause(parts, grounds_of(event)) if any(map(str, parts)) else Clause()


def quote_claim(event: Event, phrase: str) -> Clause:
    """Return the words of an ad in quotation marks. A correction of the event repeats those."""
    return Clause((f"“{isolate(phrase)}”",), grounds_of(event), role="quotation")


def put_into(template: str, inner: Clause) -> Clause:
    """Return a template with a clause in place of `{}`. The template goes with that clause."""
    before, _place, after = template.partition("{}")
    return Clause((before, inner, after), inner.grounds, inner.is_shared)


def series_of(items: Sequence[Clause]) -> Clause:
    """Return "A, B and C", of which each item can go alone."""
    *joints, end = format_list(["|"] * len(items), locale=LOCALE).split("|")
    joined = [
        replace(item, parts=(Clause((joint,), role="joint"), item), role="") if joint else item
        for joint, item in zip(joints, items, strict=True)
    ]
    grounds = tuple(ground for item in items for ground in item.grounds)
    return Clause((*joined, end), grounds, is_shared=True, role="series")
