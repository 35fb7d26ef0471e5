"""Split a report's sentences into clauses with their dependencies, for `reports/clauses.html`.

A dependency is the key of a fact that a clause relies on, such as `event:12`; `Clause.dependencies`
lists them. If we later withdraw that fact, the clause is removed from the shared report.
"""

from collections.abc import Sequence
from dataclasses import replace

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import with_one_full_stop
from ppcfetch.news.sentences.clause import Clause
from ppcfetch.news.sentences.line import DOUBT_MARK
from ppcfetch.reports.changes import ReportRow
from ppcfetch.reports.dependencies import row_dependencies
from ppcfetch.reports.repeats import contains_phrase
from web.rendering.facts import ShownFacts

_MAX_SUMMARY_LENGTH = 190
"""A summary sentence with more characters than this, about two lines, may be shortened."""


def row_clause(domain: DomainName, row: ReportRow) -> Clause:
    """Return an empty clause with the dependencies of the row as a whole."""
    if clause := row.line.clause:
        return Clause((), (domain.name, *clause.dependencies), clause.is_shared)
    return Clause((), row_dependencies(domain, row))


def opening_dependencies(domain: DomainName, row: ReportRow) -> Sequence[str]:
    """Return the dependencies of a row's opening claim, which its date and details share."""
    frame = row_clause(domain, row)
    if frame.is_shared:
        # A shared clause covers several events. Its first two keys are the domain and first event.
        return frame.dependencies[:2]
    return frame.dependencies


def quoted_dependencies(row: ReportRow, words: str) -> Sequence[str]:
    """Return the dependencies of the row's phrases that occur in `words`."""
    return [key for key, phrase in row.phrases.items() if contains_phrase(words, phrase)]


def counted_dependencies(domain: DomainName, row: ReportRow) -> Sequence[str]:
    """Return the keys of the events that a row only counts. They too may need a correction."""
    clauses = (row_clause(domain, row), row.line.clause or Clause(), *row.line.folded_clauses)
    in_clauses = {key for clause in clauses for key in clause.all_dependencies()}
    return [key for key in row_dependencies(domain, row) if key not in in_clauses]


def summary_clause(domain: DomainName, row: ReportRow, own_words: str) -> Clause:
    """Return a row's sentence for the report's summary, or the author's `own_words` if given."""
    frame, line = row_clause(domain, row), row.line
    if own_words:
        dependencies = [*opening_dependencies(domain, row), *quoted_dependencies(row, own_words)]
        return Clause((own_words,), dependencies)
    if line.clause is None:
        return replace(frame, parts=(row.sentence or with_one_full_stop(f"{line}."),))
    parts = line.clause.parts
    if row.nested_rows and len(row.sentence) > _MAX_SUMMARY_LENGTH:
        # Keep only the first clause. The rival's chapter has the whole sentence.
        parts = (replace(line, suffix=line.suffix.partition(";")[0]).sentence,)
    full_stop = "" if str(Clause(parts)).endswith(".") else "."  # A name may end in "Inc.".
    return replace(frame, parts=(*parts, full_stop, DOUBT_MARK if line.is_doubted else ""))


def figures_clause(sentence: str, shown: ShownFacts) -> Clause:
    """Split a sentence about ad counts, so "down from" and "none since" can each be removed."""
    idle = shown.idle_dependency.split()
    before, phrase, after = sentence.rpartition(shown.phrase)
    if not shown.facts.comparison.ads:
        return Clause((sentence,), idle)
    if not phrase:
        return Clause((sentence,))
    # For example: count "12 running ads", baseline ", down from about 40", caveat "; none since …".
    baseline, caveat = shown.endings
    fall = () if shown.facts.comparison.is_average else shown.fall_dependency.split()
    count = phrase.removesuffix(baseline + caveat)
    return Clause((before, count, Clause((baseline,), fall), Clause((caveat,), idle), after))
