"""Write the end of a sentence about a change that was made in several ad texts, or *wordings*.

Oak cuts a price in both "Tents in Leeds $60" and "Tents in York $60". The sentence quotes the first
wording, and this module adds "; the same change is in “Tents in York $60”". It also says which
wordings are left for the list that appears when the user expands the row.

A row has one of its `parts` for each wording, and `count` is their number. Text is loaded only for
the first few. With parts for Leeds, York and Hull, `phrase` is the text for Leeds, `variants` has
the texts for York and Hull, and `listed_rows` has all three parts with their texts.

The results are `Clause`s: text that remembers its events, so that a stored report can drop the text
if they are withdrawn.
"""

from collections.abc import Iterable, Sequence
from dataclasses import replace

from ppcfetch.ad_copy.phrase import QUOTE_JOINER
from ppcfetch.catalogue.wordings import diff_words
from ppcfetch.formatting import _, isolate_bidi, number, plural, sanitise_text
from ppcfetch.news.event import DetailedRow, NewsRow
from ppcfetch.news.grouping.ranking import is_minor, is_price_feed
from ppcfetch.news.sentences.clause import (
    Clause,
    clause_about,
    clause_about_any,
    format_clause,
    quotation_clause,
    series_of,
)
from ppcfetch.news.sentences.volume_changes import change_quoted_in_launch

_MAX_DIFFERING_WORDS = 4
"""A variant is named by the words in which it differs, if there are at most this many."""
_MAX_QUOTES = 4
"""The maximum number of wordings that a sentence quotes, including the first."""


def describe_other_wordings(row: DetailedRow) -> Clause:
    """Name, count or quote the wordings after a row's first. The row must not be a summary."""
    if not row.variants:
        return Clause()
    if not row.is_offer:
        return _name_differences(row)
    if count_quoted(row) == 1:
        return _count_other_ads(row)
    return _quote_variants(row)


def count_quoted(row: DetailedRow) -> int:
    """Return how many of the first events in `row.listed_rows` the row's sentence may quote."""
    # The sentence about a launch may quote the biggest offer that came with it.
    if row.copy_change is None:
        return 1 if change_quoted_in_launch(row) else 0
    # A summary of small price changes has an example only if it matters, and the example is sure.
    if is_price_feed(row):
        has_example = not is_minor(row) and not row.listed_rows[0].is_doubted
        return 1 if has_example else 0
    # Only offers are quoted in several wordings. One change in many wordings is counted instead.
    has_too_many_to_quote = bool(row.old_phrase) and row.count > _MAX_QUOTES
    if not row.is_offer or has_too_many_to_quote:
        return 1
    return _MAX_QUOTES


def unquoted_rows(row: DetailedRow) -> Sequence[DetailedRow]:
    """Return the events in `row.listed_rows` that the row's sentence leaves out."""
    quoted_count = count_quoted(row)
    remaining = row.listed_rows[quoted_count:]
    if is_price_feed(row):
        return remaining
    # One quoted headline may hold the phrases of several events.
    quotations = [listed.phrase for listed in row.listed_rows[:quoted_count]]
    return [listed for listed in remaining if not _is_quoted_in(listed.phrase, quotations)]


def _is_quoted_in(quotation: str, others: Iterable[str]) -> bool:
    phrases = set(quotation.split(QUOTE_JOINER))
    return any(phrases.issubset(other.split(QUOTE_JOINER)) for other in others)


def _name_differences(row: DetailedRow) -> Clause:
    """Name the products or places of a phrase's variants: "; the same goes for York and Leeds"."""
    other_parts = row.parts[1:]
    parts_by_name: dict[str, list[NewsRow]] = {}
    named_ids = []
    for part, variant in zip(other_parts, row.variants, strict=False):
        segments = diff_words(row.phrase, variant)
        new_words = " ".join(segment.text.strip() for segment in segments if not segment.was)
        name = new_words or variant
        # A longer difference is a rewording or a misreading.
        if len(name.split()) <= _MAX_DIFFERING_WORDS:
            parts_by_name.setdefault(name, []).append(part)
            named_ids.append(part.id)
    if not parts_by_name:
        return Clause()

    items = [clause_about_any(parts, isolate_bidi(name)) for name, parts in parts_by_name.items()]
    unnamed_count = row.count - 1 - len(named_ids)
    if unnamed_count:
        unnamed_parts = [part for part in other_parts if part.id not in named_ids]
        items.append(clause_about_any(unnamed_parts, _("{} more").format(number(unnamed_count))))
    return format_clause(_("; the same goes for {}"), series_of(items))


def _count_other_ads(row: DetailedRow) -> Clause:
    """Return "; the same change is in 41 other ads"."""
    first_part, *other_parts = row.parts
    ads = row.ads - first_part.ads
    if not ads:
        return Clause()
    counted = clause_about_any(other_parts, plural(ads, "{} other ad", "{} other ads"))
    return _join_to_first_wording(row, _also_in_template(row), counted)


def _quote_variants(row: DetailedRow) -> Clause:
    """Quote a row's next few wordings without their common prefix, and count the remainder."""
    variants = row.variants[: _MAX_QUOTES - 1]
    items = []
    earlier_phrases = [row.phrase]
    for part, variant in zip(row.parts[1:], variants, strict=False):
        if not _is_quoted_in(variant, earlier_phrases):
            items.append(quotation_clause(part, _without_common_prefix(variant, row)))
        earlier_phrases.append(variant)

    quoted_count = len(earlier_phrases)
    remaining_count = row.count - quoted_count - _count_quoted_by_chance(row)
    if remaining_count:
        words = _("{} more").format(number(remaining_count))
        items.append(clause_about_any(row.parts[quoted_count:], words))
    if not items:
        return Clause()

    template = _("; also {}")
    if row.old_phrase:
        template = _also_in_template(row)
    return _join_to_first_wording(row, template, series_of(items))


def _count_quoted_by_chance(row: DetailedRow) -> int:
    """Count the later wordings that are part of a quoted headline, and so are not "3 more"."""
    later_rows = row.listed_rows[_MAX_QUOTES:]
    return len(later_rows) - len(unquoted_rows(row))


def _without_common_prefix(variant: str, row: DetailedRow) -> str:
    """Shorten "Oak Tents - 20% Off" to "20% Off" after a first quotation "Oak Tents - 10% Off".

    If the two quotations do not begin alike, only the first ad's headline is removed, if present.
    """
    first_phrase = row.phrases[0]
    opening = row.phrase.removesuffix(sanitise_text(first_phrase.text))
    if opening.endswith(QUOTE_JOINER) and variant.startswith(opening):
        return variant.removeprefix(opening)
    return variant.removeprefix(sanitise_text(first_phrase.headline) + QUOTE_JOINER)


def _also_in_template(row: DetailedRow) -> str:
    if all(part.news_kind is row.news_kind for part in row.parts):
        return _("; the same change is in {}")
    return _("; that amount is also new in {}")


def _join_to_first_wording(row: DetailedRow, template: str, others: Clause) -> Clause:
    """Put `others` into a template such as "; also {}".

    The template's own words depend on the row's first wording. If that event is withdrawn, a stored
    report drops the "; also" with it, and keeps the others.
    """
    clause = format_clause(template, others)
    before, _others, after = clause.parts
    return replace(clause, parts=(clause_about(row, before), others, clause_about(row, after)))
