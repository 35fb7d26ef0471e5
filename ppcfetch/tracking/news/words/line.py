"""An event in words, in parts that pages, notifications and feeds put together."""

from collections.abc import Sequence
from dataclasses import dataclass, replace

from ppcfetch.catalogue.views import StoredAd
from ppcfetch.tracking.news.words.clause import Clause
from ppcfetch.words import _, isolate

DOUBT_MARK = "\N{DAGGER}"
DOUBT_NOTE = _("† Unconfirmed: read from a single picture, so a figure may be wrong.")


@dataclass(frozen=True, slots=True)
class Line:
    """An event in words. A sentence begins with `event`, and a row of a table with `label`."""

    event: str
    subject: str = ""
    """A name, a headline or a number of ads. Often an advertiser has written it."""
    rest: str = ""
    was: str = ""
    """What the subject has replaced."""
    advertiser_id: str | None = None
    """The advertiser that the subject names."""
    is_warning: bool = False
    label: str = ""
    path: str = ""
    """The page of the site that shows the subject."""
    is_sentence: bool = False
    """Whether the words say who did it, and so need neither a label nor the domain."""
    evidence: str = ""
    """The ads' own words before and after a change, unless the sentence quotes them."""
    note: str = ""
    """What a careful reader may want to know, such as the number of ads."""
    is_doubted: bool = False
    has_days: bool = False
    """Whether the words say when it happened."""
    ads: Sequence[StoredAd] = ()
    """A few distinct ads of a launch, to show beneath the words."""
    folded_label: str = ""
    """What a folded row has when it is opened, such as "42 wordings"."""
    folded: Sequence[str] = ()
    """The first of those in words."""
    more_folded: int = 0
    clause: Clause | None = None
    """The sentence of a move or an act, with the events that each part rests on."""
    folded_clauses: Sequence[Clause] = ()
    """The same for `folded`."""

    def with_clauses(self, frame: Clause, subject: Sequence[str], *rest: str | Clause) -> "Line":
        """Return the line with further words. `frame` and `subject` give it its grounds."""
        what = Clause((self.subject,), subject, role="subject")
        parts = (self.event and f"{self.event} ", what, self.rest, *rest)
        return replace(self, rest=self.rest + str(Clause(rest)), clause=replace(frame, parts=parts))

    @property
    def sentence(self) -> str:
        """The words, for a place that marks doubt and explains the mark."""
        was = _(" (was: {})").format(self.was) if self.was else ""
        subject = isolate(self.subject) if self.is_sentence else self.subject
        return f"{self.event} {subject}{was}{self.rest}".strip()

    def __str__(self) -> str:
        return self.sentence + (_(" (unconfirmed)") if self.is_doubted else "")


def fill_in(sentence: str, what: str, **values: str) -> Line:
    """Return a sentence of `news_kinds.NEWS` as a line whose subject is `what`."""
    before, _what, after = sentence.partition("{what}")
    safe = {name: isolate(value) for name, value in values.items()}
    return Line(before.format_map(safe).strip(), what, after.format_map(safe))
