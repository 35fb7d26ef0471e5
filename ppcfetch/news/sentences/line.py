"""The text of a news event, in parts that pages, notifications and feeds assemble and link."""

from collections.abc import Sequence
from dataclasses import dataclass, replace

from ppcfetch.catalogue.views import StoredAd
from ppcfetch.formatting import _, isolate_bidi
from ppcfetch.news.sentences.clause import Clause

DOUBT_MARK = "\N{DAGGER}"
DOUBT_NOTE = _("† Unconfirmed: read from a single picture, so a figure may be wrong.")


@dataclass(frozen=True, slots=True)
class EventText:
    """An event's text: `prefix` ("Oak launched"), `subject` ("25 ads"), `suffix` (" on 15 May").

    A table row begins with `label` instead of `prefix`.
    """

    prefix: str
    subject: str = ""
    """The link text: a name, a headline or a number of ads. Often written by an advertiser."""
    suffix: str = ""
    was: str = ""
    """What the subject has replaced."""
    advertiser_id: str | None = None
    is_warning: bool = False
    label: str = ""
    path: str = ""
    """The page of the site that shows the subject."""
    is_sentence: bool = False
    """Whether the text says who acted, and so needs neither a label nor the domain."""
    evidence: str = ""
    """The ads' own words before and after a change, unless the sentence quotes them."""
    note: str = ""
    is_doubted: bool = False
    has_days: bool = False
    """Whether the text includes the event's date."""
    ads: Sequence[StoredAd] = ()
    """A few distinct ads of a launch, to show beneath the words."""
    folded_label: str = ""
    """The caption of a merged row's expandable list, such as "42 wordings"."""
    folded: Sequence[str] = ()
    """The first items of that list. `more_folded` counts the others."""
    more_folded: int = 0
    clause: Clause | None = None
    """For copy and volume changes: the sentence as clauses that record the events they need."""
    folded_clauses: Sequence[Clause] = ()
    """The same for `folded`."""

    def with_clauses(
        self, root: Clause, subject_dependencies: Sequence[str], *endings: str | Clause
    ) -> EventText:
        """Append `endings` to the text, and store the whole sentence as clauses in `clause`.

        `root` is an empty clause that names the events on which the whole sentence depends.
        """
        subject = Clause((self.subject,), subject_dependencies, role="subject")
        prefix = f"{self.prefix} " if self.prefix else ""
        parts = (prefix, subject, self.suffix, *endings)
        return replace(
            self, suffix=self.suffix + str(Clause(endings)), clause=replace(root, parts=parts)
        )

    @property
    def sentence(self) -> str:
        """The full text without "(unconfirmed)", for callers that show `DOUBT_MARK` instead."""
        subject = self.subject
        if self.is_sentence:
            subject = isolate_bidi(subject)
        if self.was:
            subject += _(" (was: {})").format(self.was)
        return f"{self.prefix} {subject}{self.suffix}".strip()

    def __str__(self) -> str:
        if self.is_doubted:
            return self.sentence + _(" (unconfirmed)")
        return self.sentence


def in_quotes(ad_text: str) -> str:
    """Put ad text into quotation marks, so that its writing direction cannot affect a sentence."""
    return f"“{isolate_bidi(ad_text)}”"


def fill_template(sentence: str, what: str, **values: str) -> EventText:
    """Fill in a sentence template, and split it at `{what}`, which becomes the subject."""
    before, _what, after = sentence.partition("{what}")
    isolated = {name: isolate_bidi(value) for name, value in values.items()}
    return EventText(before.format_map(isolated).strip(), what, after.format_map(isolated))
