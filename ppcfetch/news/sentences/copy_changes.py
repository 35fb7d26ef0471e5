"""Write the news sentence for a *copy change*, a change to a phrase or offer in a domain's ads.

`descriptions.describe` calls this to get, for example:

    Oak raised a price from $80 to $100 (+25%): “Tents in Leeds $100”; the same change is in
    “Tents in York $100”

This module writes the opening, and assembles the whole. `offer_dates` says when the change happened
and what became of the offer. `other_wordings` names the other ad texts that the row covers.

A row may also be a *summary* of many minor phrases, or of a product *feed*'s many small price
changes. Its sentence then counts them, and gives at most one example.

Sentences are built from `Clause`s: `clause_about(event, text)` is text that remembers its event. If
that event later proves false and is withdrawn, a stored report drops just that clause.
"""

import re
from collections.abc import Sequence
from dataclasses import replace
from datetime import date

from ppcfetch.ad_copy.copy_changes import PRICE_CHANGE_KINDS
from ppcfetch.ad_copy.phrase import QUOTE_JOINER
from ppcfetch.catalogue.words import count_ads
from ppcfetch.days import archive_today
from ppcfetch.formatting import (
    _,
    isolate_bidi,
    number,
    plural,
    sanitise_text,
    with_one_full_stop,
)
from ppcfetch.news.event import DetailedRow, Event, NewsRow
from ppcfetch.news.grouping.ranking import is_minor, is_price_feed, is_summary
from ppcfetch.news.grouping.stories import CUTS
from ppcfetch.news.sentences.amounts import changed_amounts
from ppcfetch.news.sentences.clause import (
    Clause,
    clause_about,
    dependencies_of,
    format_clause,
    quotation_clause,
)
from ppcfetch.news.sentences.line import DOUBT_MARK, EventText, fill_template, in_quotes
from ppcfetch.news.sentences.offer_dates import (
    compares_with_older_ad,
    describe_older_ad,
    describe_timing,
    has_begun_and_ended,
    may_be_older,
)
from ppcfetch.news.sentences.other_wordings import (
    count_quoted,
    describe_other_wordings,
    unquoted_rows,
)
from ppcfetch.news.sentences.volume_changes import describe_volume_change
from ppcfetch.news_kinds import NEWS, CopyChangeKind, NewsKind
from ppcfetch.text.prices.terms import OfferKind, read_terms

_NUMBER = re.compile(r"[\d.,]+")
_MINUS = "\N{MINUS SIGN}"

_VISIBLE_ROWS = 5


def describe_copy_change(row: DetailedRow, today: date) -> EventText:
    """Describe a copy change whose details are loaded. The caller adds the link.

    Dates include their year if it differs from that of `today`.
    """
    amounts = changed_amounts(row)
    template = _choose_template(row)
    if (
        _has_amount_placeholder(template) and not amounts
    ):  # The current parser no longer finds the amounts.
        template = _in_tense(NEWS[CopyChangeKind.OFFER_CHANGED], row)
    percent = format_price_change(row)
    if amounts and percent:
        amounts["now"] += f" ({percent})"
    quotation, other_text = _split_quotation(row)
    if is_summary(row):
        link_text, link_dependencies = quote_copy_change(row), tuple[str, ...]()
    else:
        link_text, link_dependencies = in_quotes(quotation), dependencies_of(row)
    opening = fill_template(
        template, link_text, who=_actor_name(row), old=in_quotes(row.old_phrase), **amounts
    )

    # Append the ad's other text, the dates, the other wordings and the advertiser.
    also_says = ""
    if other_text:
        also_says = _(" (the ad also says {})").format(in_quotes(other_text))
    timing = describe_timing(row, today)
    details = clause_about(row, also_says, describe_older_ad(row, today), timing)
    others = _describe_others(row)
    line = opening.with_clauses(
        _sentence_dependencies(row, others), link_dependencies, details, others, _paid_for(row)
    )

    label = row.news_kind.label
    if may_be_older(row):
        label = NEWS[CopyChangeKind.RARE_PHRASE].label
    return replace(
        with_expandable_list(line, row),
        is_sentence=True,
        label=label,
        has_days=bool(str(timing)) or compares_with_older_ad(row),
        evidence=_quote_old_phrase(row) if _has_amount_placeholder(template) else "",
        note=_footnote(row),
        is_doubted=row.is_doubted and not is_summary(row),
    )


def _choose_template(row: DetailedRow) -> str:
    """Return the template of the change's kind, unless "now advertises" would overstate it."""
    if has_begun_and_ended(row):
        return _("{who} advertised {what}")
    if not may_be_older(row):
        return _in_tense(row.news_kind, row)
    if row.is_offer:
        return _("{who} was first seen advertising: {what}")
    return NEWS[CopyChangeKind.RARE_PHRASE].sentence


def _in_tense(kind: NewsKind, row: DetailedRow) -> str:
    if row.is_past and kind.past:
        return kind.past
    return kind.sentence


def _has_amount_placeholder(template: str) -> bool:
    """Return whether a template has a place for the new amount, as in "from {was} to {now}"."""
    return "{now}" in template


def _actor_name(row: DetailedRow) -> str:
    """Return the brand, or "Summit, which advertises Oak," if the change may not be the owner's."""
    brand = row.brand or row.title
    account = _possible_reseller(row) if row.is_by_owner else row.advertiser
    if not account:
        return brand
    return _("{}, which advertises {},").format(isolate_bidi(account), isolate_bidi(brand))


def _possible_reseller(row: DetailedRow) -> str:
    """Return a row's `payer`, unless the owner is known to be behind one of its changes."""
    if all(event.may_be_reseller for event in row.single_events):
        return row.payer
    return ""


def _paid_for(row: DetailedRow) -> str:
    """Return ", paid for by X" if one account, not named like the owner, made all the changes."""
    if _possible_reseller(row):
        return ""  # The sentence begins with its name.
    if row.payer and all(event.payer == row.payer for event in row.single_events):
        return _(", paid for by {}").format(isolate_bidi(row.payer))
    return ""


def _split_quotation(row: DetailedRow) -> tuple[str, str]:
    """Split quoted ad text into (what the row is about, other text that could be mistaken for it).

    If only the delivery is new, "20% Off Tents - Free Delivery" is split between its two phrases.
    """
    phrases = (row.message_quote or row.phrase).split(QUOTE_JOINER)
    if row.message_quote:
        unrelated = _context_of_phrase(row, phrases)
    else:
        unrelated = _unrelated_offers(row, phrases)
    quotation = QUOTE_JOINER.join(phrase for phrase in phrases if phrase not in unrelated)
    other_text = QUOTE_JOINER.join(dict.fromkeys(unrelated))
    return quotation or row.phrase, other_text


def _context_of_phrase(row: DetailedRow, phrases: Sequence[str]) -> list[str]:
    """Return those of the quoted `phrases` that only give context, such as the ad's headline.

    If the quotation begins with the new phrase, and no offer follows, it is kept in one piece.
    """
    first, *following = phrases
    if first == row.phrase and not any(read_terms(phrase) for phrase in following):
        return []
    return [phrase for phrase in phrases if not row.phrase.startswith(phrase.removesuffix("…"))]


def _unrelated_offers(row: DetailedRow, phrases: Sequence[str]) -> list[str]:
    """Return the offers that merely share a headline with the row's new offers.

    If only the delivery is new in "20% Off Tents - Free Delivery", that is "20% Off Tents".
    """
    if not row.phrases or row.old_phrase or is_summary(row):
        return []
    own_phrases = {sanitise_text(event.phrases[0].text) for event in (row, *row.listed_rows)}
    headline_phrases = sanitise_text(row.phrases[0].headline).split(QUOTE_JOINER)
    offers = []
    for phrase in phrases:
        if phrase in headline_phrases and phrase not in own_phrases:
            terms = read_terms(phrase)
            if terms and terms.kind is not OfferKind.SALE:
                offers.append(phrase)
    return offers


def _describe_others(row: DetailedRow) -> Clause:
    """Describe a row's other events: an example for a summary, or else the other wordings."""
    if is_price_feed(row):
        if not row.listed_rows or not count_quoted(row):
            return Clause((_(", each small or in few of its ads"),))
        # The example is a whole sentence, with "it" for the brand: "for example, it cut a price…".
        biggest = replace(row.listed_rows[0], brand=_("it"))
        example = describe_copy_change(biggest, biggest.day).clause
        return format_clause(_("; for example, {}"), example or Clause())
    if is_summary(row):
        return format_clause(_(", such as {}"), quotation_clause(row, row.phrase))
    return describe_other_wordings(row)


def _sentence_dependencies(row: DetailedRow, others: Clause) -> Clause:
    """Return an empty clause that says when a stored report must drop the row's whole sentence.

    Normally that is when the quoted event is withdrawn. But "Oak cut a price from $80 to $60" stays
    true while any town has that cut. Such a clause `is_shared`, and lasts until all are withdrawn.
    """
    if is_summary(row):
        return Clause(dependencies=dependencies_of(*row.single_events), is_shared=True)
    if _fits_all_wordings(row):
        return Clause(dependencies=(*dependencies_of(row), *others.dependencies), is_shared=True)
    return Clause(dependencies=dependencies_of(row))


def _fits_all_wordings(row: DetailedRow) -> bool:
    """Return whether the sentence about an offer's first wording is true of the others too."""
    template = row.news_kind.sentence
    quotes_old_wording = "{old}" in template
    if not row.is_offer or quotes_old_wording:
        return False
    changes = [part.copy_change for part in row.parts if part.copy_change]
    if _has_amount_placeholder(template):
        return len({(change.kind, change.topic, change.old_topic) for change in changes}) == 1
    return len({change.kind for change in changes}) == 1


def _quote_old_phrase(row: DetailedRow) -> str:
    """Return the old ad's words, if they differ from the quoted ones in more than the amount."""
    old_words = _NUMBER.sub("", row.old_phrase).casefold()
    new_words = _NUMBER.sub("", row.phrase).casefold()
    if not row.old_phrase or old_words == new_words:
        return ""
    return _("Before: {}").format(in_quotes(row.old_phrase))


def _footnote(row: DetailedRow) -> str:
    if is_summary(row):
        return ""
    notes = [format_change_ads(row)]
    if row.copy_change and row.copy_change.is_inferred:
        notes.append(_("day inferred from the ad’s start"))
    return ", ".join(notes)


def with_expandable_list(line: EventText, row: DetailedRow) -> EventText:
    """Add to a line the list of merged events that appears when its row is expanded."""
    if not row.listed_rows:
        return line
    if row.copy_change:
        total = row.count
    else:  # A volume change or takedown lists the copy changes that came with it.
        total = len(row.nested_rows) + row.unloaded_nested_rows

    clauses_by_text = {}
    for event in unquoted_rows(row):
        clause = _describe_list_item(event, row)
        clauses_by_text[str(clause)] = clause

    return replace(
        line,
        folded_label=_list_caption(row, total) if clauses_by_text else "",
        folded=list(clauses_by_text),
        folded_clauses=list(clauses_by_text.values()),
        more_folded=total - len(row.listed_rows),
    )


def _list_caption(row: DetailedRow, total: int) -> str:
    if is_price_feed(row):
        return quote_copy_change(row)
    if row.copy_change:
        return plural(total, "{} wording", "{} wordings")
    lists_endings = row.listed_rows[0].away_since is not None
    if lists_endings:
        ended = sum(nested.count for nested in row.nested_rows) + row.unloaded_nested_rows
        return plural(ended, "{} wording ended with it", "{} wordings ended with it")
    return plural(total, "{} new wording", "{} new wordings")


def _describe_list_item(event: DetailedRow, row: DetailedRow) -> Clause:
    """Describe one of the events in a row's expandable list: “Tents $60” (before: $80)."""
    parts: list[str | Clause] = [replace(quotation_clause(event, event.phrase), role="subject")]
    if is_price_feed(row):
        amounts = changed_amounts(event)
        if amounts:
            parts.append(_(" (before: {})").format(isolate_bidi(amounts["was"])))
    if event.steps and event.latest.away_since:  # The offer has ended since.
        parts.append(clause_about(event.latest, describe_timing(event.latest, row.day)))
    others = _describe_others(event)
    doubt = _(" (unconfirmed)") if event.is_doubted else ""
    return replace(
        _sentence_dependencies(event, others), parts=(clause_about(event, *parts), others, doubt)
    )


def change_sentence(row: DetailedRow) -> str:
    """Return a copy or volume change as a page's opening sentence; "" for a minor copy change."""
    if row.volume_change:
        line = describe_volume_change(row, row.volume_change, archive_today())
    elif row.copy_change and not is_minor(row):
        line = describe_copy_change(row, archive_today())
    else:
        return ""
    sentence = with_one_full_stop(f"{line.sentence}.")
    if line.is_doubted:
        sentence += DOUBT_MARK
    return sentence


def opening_sentence(biggest: DetailedRow | None, rows: Sequence[NewsRow]) -> str:
    """Return a page's opening sentence about `biggest`; "" if its first rows already show that."""
    if biggest is None or any(row.id == biggest.id for row in rows[:_VISIBLE_ROWS]):
        return ""
    return change_sentence(biggest)


def quote_copy_change(row: DetailedRow) -> str:
    """Return a copy change's phrase or, for a summary row, a count such as "12 price changes"."""
    if is_price_feed(row):
        return plural(row.count, "{} price change", "{} price changes")
    if is_summary(row):
        return plural(row.count, "{} further phrase", "{} further phrases")
    return row.phrase


def format_price_change(event: Event) -> str:
    """Return by how much a price has moved, such as "+28%"; nothing for other copy changes."""
    change = event.copy_change
    if not change or change.kind not in PRICE_CHANGE_KINDS - {CopyChangeKind.PRICE_RESTORED}:
        return ""
    percent = round(100 * change.size)
    if not percent:
        return ""
    sign = _MINUS if change.kind in CUTS else "+"
    return f"{sign}{number(percent)}%"


def format_change_ads(row: DetailedRow) -> str:
    """Return a row's number of ads. Those of an offer share its terms, but not always a product."""
    if row.is_offer and not row.old_phrase and row.ads > 1:
        return _("{} with such an offer").format(count_ads(row.ads))
    return count_ads(row.ads)
