"""Write the news sentence for a *copy change*, a change to a phrase or offer in a domain's ads.

`descriptions.describe` calls this to get, for example, "Quillbase cut a price from $83 to $67". One
news row, a `DetailedRow`, may stand for several events:

- `parts`: one change in several *wordings*, such as "Tents in Leeds $60" and "Tents in York $60".
  The first few parts are loaded as `opened`, and `variants` has the phrases after the first.
- `steps`: one offer's successive changes, such as $80 to $60 and back to $80.
- A *summary* of many minor phrases, or of a product *feed*'s many small price changes.

Sentences are built from `Clause`s. Each records the events that it depends on, so that a stored
report can drop just that clause if an event is withdrawn.
"""

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from datetime import date, timedelta

from babel.dates import format_date

from ppcfetch.ad_copy.copy_changes import PRICE_CHANGE_KINDS, UNDIRECTED
from ppcfetch.ad_copy.phrase import QUOTE_JOINER
from ppcfetch.catalogue.wordings import diff_words
from ppcfetch.catalogue.words import count_ads
from ppcfetch.days import ACTIVE_PERIOD, ARCHIVE_LAG, RECORDS_BEGIN, archive_day, archive_today
from ppcfetch.formatting import (
    LOCALE,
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
from ppcfetch.news.sentences.clause import (
    Clause,
    claim,
    dependencies_of,
    quote_claim,
    series_of,
    wrap_clause,
)
from ppcfetch.news.sentences.line import DOUBT_MARK, EventText, fill_template
from ppcfetch.news.sentences.volume_changes import change_quoted_in_launch, describe_volume_change
from ppcfetch.news_kinds import NEWS, CopyChangeKind, NewsKind
from ppcfetch.text.prices.roles import AmountRole
from ppcfetch.text.prices.terms import OfferKind, OfferTerm, changed_terms, read_terms

_NUMBER = re.compile(r"[\d.,]+")
_MINUS = "\N{MINUS SIGN}"
_BILLING_PERIODS = {"week": _("{} a week"), "month": _("{} a month"), "year": _("{} a year")}
_SPELLED_DAYS = _(
    "one day, two days, three days, four days, five days, six days, seven days"
).split(", ")
_FIRST_SHOWINGS = frozenset(
    {CopyChangeKind.NEW_OFFER, CopyChangeKind.NEW_AMOUNT, CopyChangeKind.NEW_PHRASE}
)
_MAX_DIFFERING_WORDS = 4
"""A variant is named by the words in which it differs, if there are at most this many."""
_MAX_QUOTES = 3
"""The maximum number of wordings that a sentence quotes after the first."""
_VISIBLE_ROWS = 5
"""The number of rows that are visible together with a page's opening sentence."""
_MAX_STEPS = 3
"""The maximum number of later steps to describe. With more, all but the last are only counted."""


def describe_copy_change(event: DetailedRow, today: date) -> EventText:
    """Describe a copy change whose details are loaded. The caller adds the link.

    Dates include their year if it differs from that of `today`.
    """
    amounts = _changed_amounts(event)
    template = _choose_template(event)
    if "{now}" in template and not amounts:  # The current parser no longer finds the amounts.
        template = _in_tense(NEWS[CopyChangeKind.OFFER_CHANGED], event)
    if amounts and (percent := format_price_change(event)):
        amounts = {**amounts, "now": f"{amounts['now']} ({percent})"}
    quotation, aside = _split_quotation(event)
    link_text = quote_copy_change(event) if is_summary(event) else _quoted(quotation)
    opening = fill_template(
        template, link_text, who=_actor_name(event), old=_quoted(event.old_phrase), **amounts
    )

    # Append the ad's other text, the dates, the other wordings and the advertiser.
    also_says = _(" (the ad also says {})").format(_quoted(aside)) if aside else ""
    older_ad = _older_ad_suffix(event, today)
    timing = _describe_timing(event, today)
    details = claim(event, also_says, older_ad, timing)
    others = _describe_others(event)
    subject_dependencies = () if is_summary(event) else dependencies_of(event)
    root = _root_clause(event, others)
    line = opening.with_clauses(root, subject_dependencies, details, others, _paid_for(event))
    return replace(
        with_folded(line, event),
        is_sentence=True,
        label=NEWS[CopyChangeKind.RARE_PHRASE].label
        if _may_be_older(event)
        else event.news_kind.label,
        has_days=bool(str(timing) or older_ad),
        evidence=_quote_old_phrase(event) if "{now}" in template and event.old_phrase else "",
        note=_footnote(event),
        is_doubted=event.is_doubted and not is_summary(event),
    )


def _root_clause(row: DetailedRow, others: Clause) -> Clause:
    """Return an empty clause with the events on which a row's whole sentence depends.

    That is the row's first wording. If the sentence is also true of the `others`, their events
    follow, so that it stays valid when the first is withdrawn.
    """
    if is_summary(row):
        return Clause((), dependencies_of(*row.members), is_shared=True)
    if _fits_all_wordings(row):
        return Clause((), (*dependencies_of(row), *others.dependencies), is_shared=True)
    return Clause((), dependencies_of(row))


def _fits_all_wordings(row: DetailedRow) -> bool:
    """Return whether the sentence about an offer's first wording is true of the others too."""
    template = row.news_kind.sentence
    quotes_old_wording = "{old}" in template
    if not row.is_offer or quotes_old_wording:
        return False
    changes = [part.copy_change for part in row.parts if part.copy_change]
    names_amounts = "{now}" in template
    if names_amounts:
        return len({(change.kind, change.topic, change.old_topic) for change in changes}) == 1
    return len({change.kind for change in changes}) == 1


def _choose_template(event: DetailedRow) -> str:
    """Return the template of the change's kind, unless "now advertises" would overstate it."""
    if _has_begun_and_ended(event):
        return _("{who} advertised {what}")
    if not _may_be_older(event):
        return _in_tense(event.news_kind, event)
    if event.is_offer:
        return _("{who} was first seen advertising: {what}")
    return NEWS[CopyChangeKind.RARE_PHRASE].sentence


def _may_be_older(event: Event) -> bool:
    """Return whether a seemingly new offer or message may have run in ads that were never read.

    Only the ads of the last 30 days are read. If a first check finds an offer in ads that began 45
    days ago, the ads that they replaced may have had the offer too.
    """
    change = event.copy_change
    if change is None or change.kind not in _FIRST_SHOWINGS:
        return False
    read_from = archive_day(event.known_at) - ACTIVE_PERIOD
    return change.is_earliest or (change.is_inferred and event.day - ARCHIVE_LAG < read_from)


def _in_tense(kind: NewsKind, event: DetailedRow) -> str:
    return kind.past if event.is_past and kind.past else kind.sentence


def _has_begun_and_ended(event: DetailedRow) -> bool:
    is_new = event.copy_change is not None and event.copy_change.kind is CopyChangeKind.NEW_OFFER
    return is_new and bool(event.steps and event.latest.away_since)


def with_folded(line: EventText, row: DetailedRow) -> EventText:
    """Add to a line the list of merged events that appears when its row is expanded."""
    if not row.opened:
        return line
    count = row.count if row.copy_change else len(row.under) + row.more_under
    if is_price_feed(row):
        label = quote_copy_change(row)
    elif row.copy_change:
        label = plural(count, "{} wording", "{} wordings")
    elif row.opened[0].away_since:
        ended = sum(member.count for member in row.under) + row.more_under
        label = plural(ended, "{} wording ended with it", "{} wordings ended with it")
    else:
        label = plural(count, "{} new wording", "{} new wordings")
    members = (_describe_member(member, row) for member in _unquoted_members(row))
    folded = {str(clause): clause for clause in members}
    return replace(
        line,
        folded_label=label if folded else "",
        folded=list(folded),
        folded_clauses=list(folded.values()),
        more_folded=count - len(row.opened),
    )


def _count_quoted(row: DetailedRow) -> int:
    """Return how many of a row's first members its sentence quotes, so that none comes twice."""
    if row.copy_change is None:
        return 1 if change_quoted_in_launch(row) else 0
    if is_price_feed(row):
        return 0 if is_minor(row) or row.opened[0].is_doubted else 1
    has_too_many_to_quote = bool(row.old_phrase) and row.count > 1 + _MAX_QUOTES
    if not row.is_offer or has_too_many_to_quote:
        return 1
    return 1 + _MAX_QUOTES


def _unquoted_members(row: DetailedRow) -> Sequence[DetailedRow]:
    """Return the members that a row's sentence leaves out. One headline may hold several."""
    count = _count_quoted(row)
    quoted = () if is_price_feed(row) else [member.phrase for member in row.opened[:count]]
    return [member for member in row.opened[count:] if not _is_quoted_in(member.phrase, quoted)]


def _is_quoted_in(quotation: str, others: Iterable[str]) -> bool:
    """Return whether any of `others` contains all the phrases of `quotation`."""
    phrases = set(quotation.split(QUOTE_JOINER))
    return any(phrases.issubset(other.split(QUOTE_JOINER)) for other in others)


def _describe_member(member: DetailedRow, row: DetailedRow) -> Clause:
    parts: list[str | Clause] = [replace(quote_claim(member, member.phrase), role="subject")]
    if is_price_feed(row) and (amounts := _changed_amounts(member)):
        parts.append(_(" (before: {})").format(isolate_bidi(amounts["was"])))
    if member.steps and member.latest.away_since:
        parts.append(claim(member.latest, _describe_timing(member.latest, row.day)))
    others = _describe_others(member)
    doubt = _(" (unconfirmed)") if member.is_doubted else ""
    return replace(_root_clause(member, others), parts=(claim(member, *parts), others, doubt))


def change_sentence(event: DetailedRow) -> str:
    """Return a copy or volume change as a page's opening sentence; "" for a minor copy change."""
    if event.volume_change:
        return with_one_full_stop(
            f"{describe_volume_change(event, event.volume_change, archive_today()).sentence}."
        )
    if not event.copy_change or is_minor(event):
        return ""
    line = describe_copy_change(event, archive_today())
    return with_one_full_stop(f"{line.sentence}.") + (DOUBT_MARK if line.is_doubted else "")


def opening_sentence(biggest: DetailedRow | None, rows: Sequence[NewsRow]) -> str:
    """Return a page's opening sentence about `biggest`; "" if its first rows already show that."""
    if biggest is None or any(row.id == biggest.id for row in rows[:_VISIBLE_ROWS]):
        return ""
    return change_sentence(biggest)


def quote_copy_change(event: DetailedRow) -> str:
    """Return a copy change's phrase or, for a summary row, a count such as "12 price changes"."""
    if is_price_feed(event):
        return plural(event.count, "{} price change", "{} price changes")
    if is_summary(event):
        return plural(event.count, "{} further phrase", "{} further phrases")
    return event.phrase


def format_price_change(event: Event) -> str:
    """Return by how much a price has moved, such as "+28%"; nothing for other copy changes."""
    change = event.copy_change
    if not change or change.kind not in PRICE_CHANGE_KINDS - {CopyChangeKind.PRICE_RESTORED}:
        return ""
    percent = round(100 * change.size)
    return f"{_MINUS if change.kind in CUTS else '+'}{number(percent)}%" if percent else ""


def _actor_name(event: DetailedRow) -> str:
    brand = event.brand or event.title
    account = _possible_reseller(event) if event.is_owners else event.advertiser
    if not account:
        return brand
    return _("{}, which advertises {},").format(isolate_bidi(account), isolate_bidi(brand))


def _possible_reseller(row: DetailedRow) -> str:
    """Return a row's `payer`, unless the owner is known to be behind one of its changes."""
    return row.payer if all(member.may_be_reseller for member in row.members) else ""


def _paid_for(row: DetailedRow) -> str:
    """Return ", paid for by X" if one account, not named like the owner, made all the changes."""
    if _possible_reseller(row):
        return ""  # The sentence begins with its name.
    is_named = row.payer and all(member.payer == row.payer for member in row.members)
    return _(", paid for by {}").format(isolate_bidi(row.payer)) if is_named else ""


def _quoted(phrase: str) -> str:
    return f"“{isolate_bidi(phrase)}”"


def _changed_amounts(event: DetailedRow) -> Mapping[str, str]:
    """Return the old and the new amount as `was` and `now`; nothing if no amount has changed."""
    # `phrases` has the new phrase and then the old one. Their `terms` are the parsed offers.
    terms = [phrase.terms for phrase in event.phrases if phrase.terms]
    # An ad that says "$60, was $80" supplies its own old price.
    if len(terms) == 1 and event.phrases[0].says_was and (former := terms[0].former):
        terms.append(replace(terms[0], amounts=(OfferTerm(AmountRole.PRICE, former),)))
    if len(terms) < 2:  # noqa: PLR2004 - the new terms and the old
        return {}
    new, old = terms
    pairs = changed_terms(old, new)
    if not pairs:
        return {}
    old_term, new_term = pairs[0]
    was, now = sanitise_text(old_term.amount.written), sanitise_text(new_term.amount.written)
    if old_term.role is AmountRole.DISCOUNT:
        was, now = _up_to(was, is_up_to=old.is_up_to), _up_to(now, is_up_to=new.is_up_to)
    elif new.detail in _BILLING_PERIODS and len(new.of_role(AmountRole.PRICE)) == 1:
        now = _BILLING_PERIODS[new.detail].format(now)
    return {"was": was, "now": now}


def _up_to(amount: str, *, is_up_to: bool) -> str:
    return _("up to {}").format(amount) if is_up_to else amount


def _split_quotation(event: DetailedRow) -> tuple[str, str]:
    """Split quoted ad text into (what the row is about, other text that could be mistaken for it).

    If only the delivery is new, "20% Off Tents - Free Delivery" is split between its two phrases.
    """
    parts = (event.message_quote or event.phrase).split(QUOTE_JOINER)
    if event.message_quote:
        aside = _text_around_message(event, parts)
    else:
        aside = _unrelated_offers(event, parts)
    relevant = [part for part in parts if part not in aside]
    return QUOTE_JOINER.join(relevant) or event.phrase, QUOTE_JOINER.join(dict.fromkeys(aside))


def _text_around_message(event: DetailedRow, parts: Sequence[str]) -> list[str]:
    """Return the text quoted around a new non-offer phrase, unless it only continues the phrase."""
    if parts[0] == event.phrase and not any(map(read_terms, parts[1:])):
        return []
    return [part for part in parts if not event.phrase.startswith(part.removesuffix("…"))]


def _unrelated_offers(event: DetailedRow, parts: Sequence[str]) -> list[str]:
    """Return the other offers in the quoted headline, except those that the row is about too."""
    if not event.phrases or event.old_phrase or is_summary(event):
        return []
    row_phrases = {sanitise_text(member.phrases[0].text) for member in (event, *event.opened)}
    others = set(sanitise_text(event.phrases[0].headline).split(QUOTE_JOINER)) - row_phrases
    parsed = ((part, read_terms(part)) for part in parts if part in others)
    return [part for part, terms in parsed if terms and terms.kind is not OfferKind.SALE]


def _older_ad_suffix(event: DetailedRow, today: date) -> str:
    """Quote the older ad and date both ads, if an amount differs without a proven cut or rise."""
    change = event.copy_change
    if not (change and change.kind in UNDIRECTED and event.old_phrase):
        return ""
    old = _quoted(event.old_phrase)
    if event.has_rough_day:
        new_days = _on_day(event, today)
    else:
        new_days = _(" (since {})").format(_format_day(event.day, today))
    old_days = ""
    if change.kind is CopyChangeKind.ALSO_ADVERTISED:
        if change.old_first_day and change.old_first_day > RECORDS_BEGIN.date():
            old_days = _(" (since {})").format(_format_day(change.old_first_day, today))
        return new_days + _(", beside {}").format(old) + old_days
    if change.old_last_day and not event.has_rough_day:
        old_days = _(" (until {})").format(_format_day(change.old_last_day, today))
    return new_days + _(", and earlier said {}").format(old) + old_days


def _describe_timing(event: DetailedRow, today: date) -> str | Clause:
    """Return when an offer was last seen, what became of it, or when an edit was noticed."""
    if event.away_since and not event.has_rough_day:
        return _(", last seen on {}").format(_format_day(event.away_since, today))
    if event.steps:
        return _describe_story(event, today)
    is_dated_already = bool(_older_ad_suffix(event, today))
    if event.has_rough_day and not is_summary(event) and not is_dated_already:
        return _on_day(event, today)
    return ""


def _describe_story(event: DetailedRow, today: date) -> str | Clause:
    """Describe the `steps` of a row other than the one with which its sentence begins."""
    first, *later = event.steps
    if first.id == event.id:
        return _describe_steps(event, later, today)
    # The row leads with its second step, so mention the first, a new offer, at the end.
    if first.has_rough_day or _may_be_older(first):
        template = _("; the offer was first seen on {}")
    elif _older_ad_suffix(event, today):
        template = _("; those words began on {}")
    else:
        template = _("; the offer began on {}")
    beginning = template.format(_format_day(first.day, today))
    return Clause((_describe_steps(event, later[1:], today), claim(first, beginning)))


def _describe_steps(event: DetailedRow, later: Sequence[DetailedRow], today: date) -> str | Clause:
    """Describe how long an offer lasted, or list its later changes: ", then cut it to $60 on…"."""
    began = "" if _older_ad_suffix(event, today) else _on_day(event, today)
    if not later:
        return began
    end = later[0]
    is_cut = event.copy_change is not None and event.copy_change.kind in CUTS
    is_restored = is_cut and end.is_restoration
    has_exact_days = not (event.has_rough_day or end.has_rough_day)
    # An offer or cut that simply ended gets a duration: " for four days, 12 to 15 January".
    if len(later) == 1 and has_exact_days and (is_restored or end.away_since):
        last = max(event.day, end.away_since or end.day - timedelta(days=1))
        duration = _format_duration(event.day, last, today)
        if is_restored or _has_begun_and_ended(event):
            template = _(" for {}")
        elif event.old_phrase:
            template = _("; the new words were advertised for {}")
        else:
            template = _(", which was advertised for {}")
        return claim(end, template.format(duration))
    steps = [claim(step, _describe_step(step, today)) for step in later]
    if len(steps) > _MAX_STEPS:
        times = plural(len(steps) - 1, "changed it {} time", "changed it {} times")
        steps = [_shared_clause(times, later[:-1]), steps[-1]]
    return Clause((began, wrap_clause(_(", then {}"), series_of(steps))))


def _shared_clause(words: str, events: Sequence[Event]) -> Clause:
    """Return a clause that stays valid until all the events are withdrawn."""
    return Clause((words,), dependencies_of(*events), is_shared=True)


def _describe_step(event: DetailedRow, today: date) -> str:
    amounts = _changed_amounts(event)
    template = (
        event.news_kind.step
        if amounts or event.away_since
        else NEWS[CopyChangeKind.OFFER_CHANGED].step
    )
    action = template.format(what=_quoted(event.phrase), now=isolate_bidi(amounts.get("now", "")))
    return action + _on_day(event, today)


def _on_day(event: Event, today: date) -> str:
    """Return " on 3 May", or " (noticed on 3 May)" if the change may be much older."""
    if event.has_rough_day:
        return _(" (noticed on {})").format(_format_day(event.changed_on, today))
    return _(" on {}").format(_format_day(event.away_since or event.day, today))


def _format_duration(first: date, last: date, today: date) -> str:
    """Return a number of days with their dates: "four days, 12 to 15 January"."""
    days = (last - first).days + 1
    length = (
        _SPELLED_DAYS[days - 1] if days <= len(_SPELLED_DAYS) else plural(days, "{} day", "{} days")
    )
    if first == last:
        return f"{length}, {_format_day(last, today)}"
    is_same_month = (first.year, first.month) == (last.year, last.month)
    start = str(first.day) if is_same_month else _format_day(first, last)
    return _("{}, {} to {}").format(length, start, _format_day(last, today))


def _format_day(when: date, today: date) -> str:
    pattern = "d MMMM" if today.year == when.year else "d MMMM y"
    return str(format_date(when, pattern, locale=LOCALE))


def _describe_others(event: DetailedRow) -> Clause:
    """Describe a row's other events: an example for a summary, or else the phrase's variants."""
    if is_price_feed(event):
        return _feed_example(event)
    if is_summary(event):
        return wrap_clause(_(", such as {}"), quote_claim(event, event.phrase))
    if not event.variants:
        return Clause()
    if event.is_offer and _count_quoted(event) == 1:
        ads = event.ads - event.parts[0].ads
        counted = _shared_clause(plural(ads, "{} other ad", "{} other ads"), event.parts[1:])
        return _after_first(event, _also_in_template(event), counted) if ads else Clause()
    return _further_quotes(event) if event.is_offer else _named_variants(event)


def _after_first(row: DetailedRow, template: str, others: Clause) -> Clause:
    """Put `others` into a template whose own text is dropped if the first wording is withdrawn."""
    clause = wrap_clause(template, others)
    before, _others, after = clause.parts
    return replace(clause, parts=(claim(row, before), others, claim(row, after)))


def _named_variants(row: DetailedRow) -> Clause:
    """Name the products or places of a phrase's variants: "; the same goes for York and Leeds"."""
    parts_by_name = dict[str, list[NewsRow]]()
    for part, name in zip(row.parts[1:], _differing_words(row.phrase, row.variants), strict=False):
        # A longer difference is a rewording or a misreading.
        if len(name.split()) <= _MAX_DIFFERING_WORDS:
            parts_by_name.setdefault(name, []).append(part)
    if not parts_by_name:
        return Clause()
    items = [_shared_clause(isolate_bidi(name), parts) for name, parts in parts_by_name.items()]
    named_ids = [part.id for parts in parts_by_name.values() for part in parts]
    more = row.count - 1 - len(named_ids)
    if more:
        unnamed = [part for part in row.parts[1:] if part.id not in named_ids]
        items.append(_shared_clause(_("{} more").format(number(more)), unnamed))
    return wrap_clause(_("; the same goes for {}"), series_of(items))


def _feed_example(feed: DetailedRow) -> Clause:
    if not (feed.opened and _count_quoted(feed)):
        return Clause((_(", each small or in few of its ads"),))
    first = replace(feed.opened[0], brand=_("it"))
    return wrap_clause(
        _("; for example, {}"), describe_copy_change(first, first.day).clause or Clause()
    )


def _also_in_template(change: DetailedRow) -> str:
    """Return the template for a change's other wordings: "the same" if all are of its kind."""
    is_same = all(part.news_kind is change.news_kind for part in change.parts)
    return _("; the same change is in {}") if is_same else _("; that amount is also new in {}")


def _further_quotes(event: DetailedRow) -> Clause:
    """Quote a row's next few wordings without their common prefix, and count the remainder."""
    variants = event.variants[:_MAX_QUOTES]
    quotes, earlier_phrases = [], [event.phrase]
    for part, variant in zip(event.parts[1:], variants, strict=False):
        if not _is_quoted_in(variant, earlier_phrases):
            quotes.append(quote_claim(part, _without_common_prefix(variant, event)))
        earlier_phrases.append(variant)
    # Wordings that already appear within a quoted headline do not count towards "3 more".
    repeated = len(event.opened[1 + _MAX_QUOTES :]) - len(_unquoted_members(event))
    more = event.count - 1 - len(variants) - repeated
    if more:
        unquoted = event.parts[1 + len(variants) :]
        quotes.append(_shared_clause(_("{} more").format(number(more)), unquoted))
    template = _also_in_template(event) if event.old_phrase else _("; also {}")
    return _after_first(event, template, series_of(quotes)) if quotes else Clause()


def _without_common_prefix(variant: str, row: DetailedRow) -> str:
    """Remove what precedes the offer in the row's first quotation, or else that ad's headline."""
    first = row.phrases[0]
    opening = row.phrase.removesuffix(sanitise_text(first.text))
    if opening.endswith(QUOTE_JOINER) and variant.startswith(opening):
        return variant.removeprefix(opening)
    return variant.removeprefix(sanitise_text(first.headline) + QUOTE_JOINER)


def _differing_words(phrase: str, variants: Iterable[str]) -> Sequence[str]:
    return [
        " ".join(segment.text.strip() for segment in diff_words(phrase, variant) if not segment.was)
        or variant
        for variant in variants
    ]


def _quote_old_phrase(event: DetailedRow) -> str:
    """Return the old ad's words, if they differ from the quoted ones in more than the amount."""
    old = _NUMBER.sub("", event.old_phrase).casefold()
    new = _NUMBER.sub("", event.phrase).casefold()
    return "" if old == new else _("Before: {}").format(_quoted(event.old_phrase))


def format_change_ads(event: DetailedRow) -> str:
    """Return a row's number of ads. Those of an offer share its terms, but not always a product."""
    is_by_terms = event.is_offer and not event.old_phrase and event.ads > 1
    return (_("{} with such an offer") if is_by_terms else "{}").format(count_ads(event.ads))


def _footnote(event: DetailedRow) -> str:
    if is_summary(event):
        return ""
    notes = [format_change_ads(event)]
    if event.copy_change and event.copy_change.is_inferred:
        notes.append(_("day inferred from the ad’s start"))
    return ", ".join(notes)
