"""A move as a sentence with the advertiser first: "Quillbase cut a price from $83 to $67"."""

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from datetime import date, timedelta

from babel.dates import format_date

from ppcfetch.catalogue.wordings import changes
from ppcfetch.catalogue.words import count_ads
from ppcfetch.days import RECORDS_BEGIN, archive_today
from ppcfetch.news_kinds import NEWS, NewsKind
from ppcfetch.text.prices.terms import AmountRole, OfferKind, Term, changed_terms, read_terms
from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.news.rows.ranking import is_feed, is_minor, is_summary
from ppcfetch.tracking.news.rows.stories import CUTS
from ppcfetch.tracking.news.words.act_words import biggest_under, describe_act
from ppcfetch.tracking.news.words.clause import (
    Clause,
    claim,
    grounds_of,
    put_into,
    quote_claim,
    series_of,
)
from ppcfetch.tracking.news.words.line import DOUBT_MARK, Line, fill_in
from ppcfetch.tracking.phrases.moves import PRICE_MOVES, UNDIRECTED, MoveKind
from ppcfetch.tracking.phrases.phrase import JOINT
from ppcfetch.words import LOCALE, _, isolate, number, plain, plural

_MINUS = "\N{MINUS SIGN}"
_PERIODS = {"week": _("{} a week"), "month": _("{} a month"), "year": _("{} a year")}
_DAYS = _("one day, two days, three days, four days, five days, six days, seven days").split(", ")
_SLOT = 4
"""Words in which a variant may differ to be named by them."""
_QUOTED = 3
"""Further ads that a folded row quotes."""
_IN_SIGHT = 5
"""Rows that a reader sees together with a page's first sentence."""
_STEPS = 3
"""Later steps that a story names. Of more, it counts all but the last."""


def describe_move(event: Event, today: date) -> Line:
    """Return an event that has a move and its details as a sentence, without its links.

    A day in another year than that of `today` has its year.
    """
    amounts = _amounts(event)
    sentence = _sentence(event)
    if "{now}" in sentence and not amounts:  # Newer rules no longer read an amount there.
        sentence = _in_tense(NEWS[MoveKind.OFFER_CHANGED], event)
    quotation, aside = _split_quotation(event)
    what = quote_move(event) if is_summary(event) else _quoted(quotation)
    if amounts and (size := size_of(event)):
        amounts = {**amounts, "now": f"{amounts['now']} ({size})"}
    line = fill_in(sentence, what, who=_who(event), old=_quoted(event.old_phrase), **amounts)
    also = _(" (the ad also says {})").format(_quoted(aside)) if aside else ""
    own, others = claim(event, also, _older_ad(event, today), _when(event, today)), _others(event)
    subject = () if is_summary(event) else grounds_of(event)
    line = line.with_clauses(_frame(event, others), subject, own, others, _paid_for(event))
    return replace(
        with_folded(line, event),
        is_sentence=True,
        has_days=bool(event.steps or event.away_since or _older_ad(event, today)),
        evidence=_evidence(event) if "{now}" in sentence and event.old_phrase else "",
        note=_note(event),
        is_doubted=event.is_doubted and not is_summary(event),
    )


def _frame(row: Event, others: Clause) -> Clause:
    """Return an empty clause with a row's grounds, the first wording first.

    If the sentence is true of the `others` too, those take the place of a withdrawn first wording.
    """
    if is_summary(row):
        return Clause((), grounds_of(*row.members), is_shared=True)
    moves = [part.move for part in row.parts if part.move]
    names_amounts = "{now}" in row.row.sentence
    claims = {(move.kind, names_amounts and (move.topic, move.old_topic)) for move in moves}
    is_shared = row.is_offer and len(claims) == 1 and "{old}" not in row.row.sentence
    return Clause((), (*grounds_of(row), *(others.grounds if is_shared else ())), is_shared)


def _sentence(event: Event) -> str:
    """Return the sentence of a move's kind, unless "now advertises" would say too much."""
    if _has_begun_and_ended(event):
        return _("{who} advertised {what}")
    if (move := event.move) and move.kind is MoveKind.NEW_OFFER and move.is_earliest:
        return _("{who} was first seen advertising: {what}")
    return _in_tense(event.row, event)


def _in_tense(kind: NewsKind, event: Event) -> str:
    return kind.past if event.is_past and kind.past else kind.sentence


def _has_begun_and_ended(event: Event) -> bool:
    is_new = event.move is not None and event.move.kind is MoveKind.NEW_OFFER
    return is_new and bool(event.steps and event.latest.away_since)


def with_folded(line: Line, row: Event) -> Line:
    """Return a row's words with the members that it lists when it is opened."""
    if not row.opened:
        return line
    count = row.count if row.move else len(row.under) + row.more_under
    if row.move:
        label = quote_move(row) if is_feed(row) else plural(count, "{} wording", "{} wordings")
    elif row.opened[0].away_since:
        label = plural(count, "{} wording ended with it", "{} wordings ended with it")
    else:
        label = plural(count, "{} new wording", "{} new wordings")
    members = (_member(member, row) for member in _unquoted_members(row))
    folded = {str(clause): clause for clause in members}
    return replace(
        line,
        folded_label=label if folded else "",
        folded=list(folded),
        folded_clauses=list(folded.values()),
        more_folded=count - len(row.opened),
    )


def _count_quoted(row: Event) -> int:
    """Return how many of a row's first members its sentence quotes, so that none comes twice."""
    if row.move is None:
        return int(bool(biggest_under(row)))
    if is_feed(row):
        return int(not (is_minor(row) or row.opened[0].is_doubted))
    is_only_counted = row.old_phrase and row.count > 1 + _QUOTED
    return 1 + _QUOTED if row.is_offer and not is_only_counted else 1


def _unquoted_members(row: Event) -> Sequence[Event]:
    """Return the members that a row's sentence leaves out. One headline may hold several."""
    count = _count_quoted(row)
    quoted = () if is_feed(row) else [one.phrase for one in row.opened[:count]]
    return [one for one in row.opened[count:] if not _is_within(one.phrase, quoted)]


def _is_within(quotation: str, others: Iterable[str]) -> bool:
    """Return whether one of some quotations has all the phrases of another quotation."""
    return any(set(quotation.split(JOINT)) <= set(one.split(JOINT)) for one in others)


def _member(member: Event, row: Event) -> Clause:
    own: list[str | Clause] = [replace(quote_claim(member, member.phrase), role="subject")]
    if is_feed(row) and (amounts := _amounts(member)):
        own.append(_(" (before: {})").format(isolate(amounts["was"])))
    if member.steps and (last := member.latest.away_since):
        own.append(claim(member.latest, _(", last seen on {}").format(_date(last, row.day))))
    others, doubt = _others(member), _(" (unconfirmed)") if member.is_doubted else ""
    return replace(_frame(member, others), parts=(claim(member, *own), others, doubt))


def tell_move(event: Event) -> str:
    """Return a sentence that a page can open with; nothing for a minor move."""
    if event.act:
        return f"{describe_act(event, event.act, archive_today()).sentence}."
    if not event.move or is_minor(event):
        return ""
    line = describe_move(event, event.latest.day)
    return f"{line.sentence}.{DOUBT_MARK if line.is_doubted else ''}"


def tell_opening(biggest: Event | None, rows: Sequence[Event]) -> str:
    """Return the biggest move for the top of a page, unless one of its first rows tells it."""
    if biggest is None or any(one.id == biggest.id for one in rows[:_IN_SIGHT]):
        return ""
    return tell_move(biggest)


def quote_move(event: Event) -> str:
    """Return the phrase of an event that has its details; of many small moves, their number."""
    if is_feed(event):
        return plural(event.count, "{} price change", "{} price changes")
    if is_summary(event):
        return plural(event.count, "{} further phrase", "{} further phrases")
    return event.phrase


def size_of(event: Event) -> str:
    """Return by how much a price has moved, such as "+28%"; nothing for other moves."""
    move = event.move
    if not move or move.kind not in PRICE_MOVES - {MoveKind.PRICE_RESTORED}:
        return ""
    percent = round(100 * move.size)
    return f"{_MINUS if move.kind in CUTS else '+'}{number(percent)}%" if percent else ""


def _who(event: Event) -> str:
    brand = event.brand or event.title
    if event.is_owners:
        return brand
    return _("{}, which advertises {},").format(isolate(event.advertiser), isolate(brand))


def _paid_for(row: Event) -> str:
    """Return the payer of a row's moves, if all have the same one and that is not the owner."""
    is_named = row.payer and all(move.payer == row.payer for move in row.members)
    return _(", paid for by {}").format(isolate(row.payer)) if is_named else ""


def _quoted(phrase: str) -> str:
    return f"“{isolate(phrase)}”"


def _amounts(event: Event) -> Mapping[str, str]:
    """Return `was` and `now` for the amount that a move has changed; nothing if there is none."""
    terms = [one.terms for one in event.phrases if one.terms]
    if len(terms) == 1 and event.phrases[0].says_was and (former := terms[0].former):
        terms.append(replace(terms[0], amounts=(Term(AmountRole.PRICE, former),)))
    if not (terms[1:] and (pairs := changed_terms(terms[1], terms[0]))):
        return {}
    new, old = terms
    was, now = (plain(one.amount.written) for one in pairs[0])
    if pairs[0][0].role is AmountRole.DISCOUNT:
        was, now = _up_to(was, is_up_to=old.is_up_to), _up_to(now, is_up_to=new.is_up_to)
    elif new.detail in _PERIODS and len(new.of_role(AmountRole.PRICE)) == 1:
        now = _PERIODS[new.detail].format(now)
    return {"was": was, "now": now}


def _up_to(amount: str, *, is_up_to: bool) -> str:
    return _("up to {}").format(amount) if is_up_to else amount


def _split_quotation(event: Event) -> tuple[str, str]:
    """Return the words that a row is about, and those of the same ad that could be taken for them.

    If only the delivery is new, "20% Off Tents - Free Delivery" is split between its two phrases.
    """
    parts = (event.message_quote or event.phrase).split(JOINT)
    aside = _beside_message(event, parts) if event.message_quote else _beside_offer(event, parts)
    own = [one for one in parts if one not in aside]
    return JOINT.join(own) or event.phrase, JOINT.join(dict.fromkeys(aside))


def _beside_message(event: Event, parts: Sequence[str]) -> list[str]:
    """Return the rest of a message's quotation, unless it only continues the message."""
    if parts[0] == event.phrase and not any(map(read_terms, parts[1:])):
        return []
    return [one for one in parts if not event.phrase.startswith(one.removesuffix("…"))]


def _beside_offer(event: Event, parts: Sequence[str]) -> list[str]:
    """Return the other offers in the quoted headline, except those that the row is about too."""
    if not event.phrases or event.old_phrase or is_summary(event):
        return []
    own = {plain(one.phrases[0].text) for one in (event, *event.opened)}
    others = set(plain(event.phrases[0].headline).split(JOINT)) - own
    terms = ((one, read_terms(one)) for one in parts if one in others)
    return [one for one, read in terms if read and read.kind is not OfferKind.SALE]


def _older_ad(event: Event, today: date) -> str:
    """Return the days of both ads and the older ad's words, for a claim without a direction."""
    move = event.move
    if not (move and move.kind in UNDIRECTED and event.old_phrase):
        return ""
    since = _(" (since {})").format(_date(event.day, today))
    old, first, last = _quoted(event.old_phrase), move.old_first_day, move.old_last_day
    if move.kind is MoveKind.ALSO_ADVERTISED:
        is_dated = first and first > RECORDS_BEGIN.date()
        days = _(" (since {})").format(_date(first, today)) if first and is_dated else ""
        return since + _(", beside {}").format(old) + days
    days = _(" (until {})").format(_date(last, today)) if last else ""
    return since + _(", and earlier said {}").format(old) + days


def _when(event: Event, today: date) -> str | Clause:
    """Return when an offer was last seen, or what became of it after its first step."""
    if event.away_since:
        return _(", last seen on {}").format(_date(event.away_since, today))
    if not event.steps:
        return ""
    first, *later = event.steps
    if first.id == event.id:
        return _later_steps(event, later, today)
    began = (
        _("; those words began on {}") if _older_ad(event, today) else _("; the offer began on {}")
    )
    launch = began.format(_date(first.day, today))
    return Clause((_later_steps(event, later[1:], today), claim(first, launch)))


def _later_steps(event: Event, later: Sequence[Event], today: date) -> str | Clause:
    began = "" if _older_ad(event, today) else _(" on {}").format(_date(event.day, today))
    if not later:
        return began
    end = later[0]
    is_cut = event.move is not None and event.move.kind in CUTS
    is_restored = is_cut and end.is_restoration and not end.has_rough_day
    if len(later) == 1 and (is_restored or end.away_since):
        last = max(event.day, end.away_since or end.day - timedelta(days=1))
        days = _how_long(event.day, last, today)
        if not (is_restored or _has_begun_and_ended(event)):
            ran = (
                _("; the new words were advertised for {}")
                if event.old_phrase
                else _(", which was advertised for {}")
            )
            return claim(end, ran.format(days))
        return claim(end, _(" for {}").format(days))
    steps = [claim(step, _step(step, today)) for step in later]
    if len(steps) > _STEPS:
        times = plural(len(steps) - 1, "changed it {} time", "changed it {} times")
        steps[:-1] = [_counted(times, later[:-1])]
    return Clause((began, put_into(_(", then {}"), series_of(steps))))


def _counted(words: str, events: Sequence[Event]) -> Clause:
    return Clause((words,), grounds_of(*events), is_shared=True)


def _step(event: Event, today: date) -> str:
    amounts = _amounts(event)
    step = event.row.step if amounts or event.away_since else NEWS[MoveKind.OFFER_CHANGED].step
    words = step.format(what=_quoted(event.phrase), now=isolate(amounts.get("now", "")))
    return _("{} on {}").format(words, _date(event.away_since or event.day, today))


def _how_long(first: date, last: date, today: date) -> str:
    """Return a number of days with their dates: "four days, 12 to 15 January"."""
    days = (last - first).days + 1
    length = _DAYS[days - 1] if days <= len(_DAYS) else plural(days, "{} day", "{} days")
    if first == last:
        return f"{length}, {_date(last, today)}"
    start = str(first.day) if first.replace(day=1) == last.replace(day=1) else _date(first, last)
    return _("{}, {} to {}").format(length, start, _date(last, today))


def _date(when: date, today: date) -> str:
    pattern = "d MMMM" if today.year == when.year else "d MMMM y"
    return str(format_date(when, pattern, locale=LOCALE))


def _others(event: Event) -> Clause:
    """Return what else a row stands for: an example of many moves, or a phrase's variants."""
    if is_feed(event):
        return _biggest_change(event)
    if is_summary(event):
        return put_into(_(", such as {}"), quote_claim(event, event.phrase))
    if not event.variants:
        return Clause()
    if event.is_offer and _count_quoted(event) == 1:
        ads = event.ads - event.parts[0].ads
        counted = _counted(plural(ads, "{} other ad", "{} other ads"), event.parts[1:])
        return _after_first(event, _also_in(event), counted) if ads else Clause()
    return _further_quotes(event) if event.is_offer else _named_variants(event)


def _after_first(row: Event, template: str, others: Clause) -> Clause:
    """Return a row's other wordings, after words that go with the first wording."""
    clause = put_into(template, others)
    before, _others, after = clause.parts
    return replace(clause, parts=(claim(row, before), others, claim(row, after)))


def _named_variants(row: Event) -> Clause:
    """Return the products or places in which the other wordings of a message differ."""
    by_slot = dict[str, list[Event]]()
    for part, slot in zip(row.parts[1:], _slots(row.phrase, row.variants), strict=False):
        if len(slot.split()) <= _SLOT:  # A longer difference is a rewording or a misreading.
            by_slot.setdefault(slot, []).append(part)
    if not by_slot:
        return Clause()
    items = [_counted(isolate(slot), parts) for slot, parts in by_slot.items()]
    named = [part.id for parts in by_slot.values() for part in parts]
    if more := row.count - 1 - len(named):
        unnamed = [part for part in row.parts[1:] if part.id not in named]
        items.append(_counted(_("{} more").format(number(more)), unnamed))
    return put_into(_("; the same goes for {}"), series_of(items))


def _biggest_change(feed: Event) -> Clause:
    if not (feed.opened and _count_quoted(feed)):
        return Clause((_(", each small or in few of its ads"),))
    first = replace(feed.opened[0], brand=_("it"))
    return put_into(_("; for example, {}"), describe_move(first, first.day).clause or Clause())


def _also_in(change: Event) -> str:
    """Return the clause for a change's other wordings. Only equal claims are called the same."""
    is_same = all(one.row is change.row for one in change.parts)
    return _("; the same change is in {}") if is_same else _("; that amount is also new in {}")


def _further_quotes(event: Event) -> Clause:
    """Return the first few other ads of a folded row, and the number of the rest."""
    first = event.variants[:_QUOTED]
    headline = plain(event.phrases[0].headline) + JOINT
    opening = event.phrase.removesuffix(plain(event.phrases[0].text))
    shared = opening if opening.endswith(JOINT) else headline
    quotes = [
        quote_claim(part, one.removeprefix(shared if one.startswith(shared) else headline))
        for place, (part, one) in enumerate(zip(event.parts[1:], first, strict=False))
        if not _is_within(one, [event.phrase, *first[:place]])
    ]
    repeated = len(event.opened[1 + _QUOTED :]) - len(_unquoted_members(event))
    if more := event.count - 1 - len(first) - repeated:
        quotes.append(_counted(_("{} more").format(number(more)), event.parts[1 + len(first) :]))
    words = _also_in(event) if event.old_phrase else _("; also {}")
    return _after_first(event, words, series_of(quotes)) if quotes else Clause()


def _slots(phrase: str, variants: Iterable[str]) -> Sequence[str]:
    return [
        " ".join(one.text.strip() for one in changes(phrase, other) if not one.was) or other
        for other in variants
    ]


def _evidence(event: Event) -> str:
    """Return the old ad's words, if they differ from the quoted ones in more than the amount."""
    old, new = (re.sub(r"[\d.,]+", "", one).casefold() for one in (event.old_phrase, event.phrase))
    return "" if old == new else _("Before: {}").format(_quoted(event.old_phrase))


def _note(event: Event) -> str:
    if is_summary(event):
        return ""
    notes = [count_ads(event.ads)]
    if event.move and event.move.is_inferred:
        notes.append(_("day inferred from the ad’s start"))
    return ", ".join(notes)
