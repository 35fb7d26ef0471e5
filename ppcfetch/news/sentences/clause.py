"""Sentences as trees of clauses, each of which records the facts that it depends on.

A report that is shared by secret link is stored. If an event is later withdrawn, only the clauses
that depend on it are removed. A clause's `dependencies` are the keys of those facts, such as
`event:12`.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Literal

from babel.lists import format_list

from ppcfetch.formatting import LOCALE, isolate_bidi
from ppcfetch.news.event import Event


@dataclass(frozen=True, slots=True)
class Clause:
    """A sentence or a part of one, which is false once any of its `dependencies` is withdrawn."""

    parts: Sequence[str | Clause] = ()
    dependencies: Sequence[str] = ()
    """Dependency keys, such as `event:12`. `reports.dependencies` has all kinds."""
    is_shared: bool = False
    """If true, the clause instead stays valid until all of its events are withdrawn."""
    role: Literal["", "subject", "quotation", "series", "joint"] = ""
    """A joint is the comma or the "and" before an item of a series."""

    def __str__(self) -> str:
        return "".join(map(str, self.parts))

    def all_dependencies(self) -> Iterator[str]:
        """Yield the dependencies of the clause and of the clauses within."""
        yield from self.dependencies
        for part in self.parts:
            if isinstance(part, Clause):
                yield from part.all_dependencies()


def dependencies_of(*events: Event) -> tuple[str, ...]:
    """Return the dependency key of each event."""
    return tuple(f"event:{event.id}" for event in events)


def clause_about(event: Event, *parts: str | Clause) -> Clause:
    """Return a clause that depends on an event. An empty clause has no dependencies."""
    if not any(str(part) for part in parts):
        return Clause()
    return Clause(parts, dependencies_of(event))


def clause_about_any(events: Sequence[Event], words: str) -> Clause:
    """Return a clause that stays valid until all the events are withdrawn."""
    return Clause((words,), dependencies_of(*events), is_shared=True)


def quotation_clause(event: Event, phrase: str) -> Clause:
    """Return ad text in quotation marks. A correction of the event repeats this quotation."""
    return Clause((f"“{isolate_bidi(phrase)}”",), dependencies_of(event), role="quotation")


def format_clause(template: str, inner: Clause) -> Clause:
    """Insert a clause at a template's `{}`. The surrounding text gets the same dependencies."""
    before, _place, after = template.partition("{}")
    return Clause((before, inner, after), inner.dependencies, inner.is_shared)


def series_of(items: Sequence[Clause]) -> Clause:
    """Join clauses as "A, B and C", so that each can be removed along with its separator."""
    # Let the locale join placeholders, and read the separators from the result.
    *separators, end = format_list(["|"] * len(items), locale=LOCALE).split("|")
    joined = []
    for separator, item in zip(separators, items, strict=True):
        if separator:
            joint = Clause((separator,), role="joint")
            joined.append(replace(item, parts=(joint, item), role=""))
        else:
            joined.append(item)
    dependencies = tuple(key for item in items for key in item.dependencies)
    return Clause((*joined, end), dependencies, is_shared=True, role="series")
