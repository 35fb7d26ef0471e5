"""Compare rows with what shops really did. Amounts repeat there, so only names tell rows apart.

- A *claim* is a row with a direction, wherever it stands: also folded away, in the file of offers
  or in a history. It needs a move with that direction, product and pair of amounts, and so does
  every further product in it. *Small changes* is always invented: no shop makes three. An
  unconfirmed row whose only picture was misread in the new amount of a true move is merely false.
- A move is *told* if it has a row in the report, and one in an e-mail no later than the first after
  OCR has caught up. That row is of the first or second level: it has the product and both amounts.
- Of the rows that e-mails and the report show, the first about a move is *true* and a second false.
  The first about a product that came or went, or about a threshold that moved, is true too.
- Further rows about those, rows that only quote their amount, and the end of an amount that has
  moved are neither true nor false. All other rows are false.
"""

import re
from dataclasses import dataclass

from fixtures.emulator.market.play import play
from fixtures.emulator.market.script import LAST_DAY
from fixtures.emulator.market.shop_script import COMES, GOES, THRESHOLD
from tests.bench.market.quotes import ads_with, has_amount, has_words
from tests.bench.market.rows import (
    Row,
    all_rows_of_report,
    rows_of_file,
    rows_of_history,
    rows_of_week,
)
from tests.bench.market.score import Score, score


@dataclass(frozen=True)
class Rows:
    """All rows about a market."""

    mails: dict[int, list[Row]]
    report: list[Row]
    elsewhere: dict[str, list[Row]]
    """By the name of their place. Only their claims are judged."""


def rows_of(told, rivals):
    """Return the rows in what the site has told."""
    return Rows(
        {day: rows_of_week(told, day, rivals) for day in told.mails},
        all_rows_of_report(told.report, rivals),
        {
            "file of offers": rows_of_file(told.offers),
            "history": [row for one in told.histories for row in rows_of_history(*one)],
        },
    )


def score_told(seed, shops, told):
    """Return how well the site has told a seed's market, or its market of shops."""
    market = play(seed, shops)
    if shops is None:
        return score(seed, market, told)
    return score_shops(seed, market, rows_of(told, market.rivals))


def score_shops(seed, market, rows):
    """Return how well some rows tell what the shops of a market did."""
    judge, mailed, reported = _Judge(seed, market), {}, {}
    for day, own in rows.mails.items():
        judge.count(own, f"e-mail of day {day}", day, mailed)
    judge.count(rows.report, "report", LAST_DAY, reported)
    for place, own in rows.elsewhere.items():
        for row in filter(_is_claim, own):
            judge.check_claim(row, place, LAST_DAY)
    counts = judge.result.counts
    for move in (move for move in market.moves if not move.is_minor):
        read = min(set(range(move.day, LAST_DAY + 1)) - market.slow_days)
        due = min(day for day in rows.mails if day >= read)
        found = {"e-mail": mailed.get(move, due + 1) <= due, "report": move in reported}
        counts.update(["moves", *(f"in {place}" for place in found if found[place])])
        counts["told"] += all(found.values())
        if missing := " and ".join(place for place in found if not found[place]):
            judge.note_miss(move, missing)
    return judge.result


class _Judge:
    """Judges the rows of one market."""

    def __init__(self, seed, market):
        self.result, self._seed, self._market = Score(), seed, market
        self._histories = {one.company.domain: one for one in market.histories}
        self._shown = set()

    def count(self, rows, place, day, told):
        """Count rows that are shown together, and note in `told` the day on which a move is."""
        counts = self.result.counts
        for row in sorted(rows, key=lambda row: row.is_opening):
            is_claim = _is_claim(row)
            about = self.check_claim(row, place, day) if is_claim else self._about(row, day)
            if row.is_opening and any(told.get(move) == day for move in about):
                continue
            if fresh := [move for move in about if move not in told]:
                told |= dict.fromkeys(fresh, day)
                counts["true"] += 1
                counts["direction" if is_claim else "no direction"] += not fresh[0].is_minor
            elif all(move.is_minor for move in about) if about else self._is_excused(row, day):
                counts["minor"] += 1
            else:
                counts["false"] += 1
                if about or not is_claim:
                    self._note("REPEATED" if about else "FALSE", place, row)

    def check_claim(self, row, place, day):
        """Return the moves that a row with a direction tells, or count it as an untruth."""
        moves = [move for move in self._moves(row, day) if move.direction]
        names = self._names(row, _head(row)) | self._names(row, row.was)
        alike = [move for move in moves if _has_amounts(row, move)]
        named = [move for move in moves if _is_named(row, move, names)]
        told = [move for move in alike if move in named]
        further = self._further(row, told[0].words) if told else set()
        if not (alike or named) or self._is_about_threshold(row, told) or _is_small(row):
            untruth = "invented"
        elif not told and any(_is_misread(row, move) for move in named):
            self._note("MISREAD", place, row)
            return []
        elif not told:
            untruth = "wrong name" if alike else "wrong amounts"
        elif told[0].direction is not row.direction:
            untruth = "wrong direction"
        elif further - {move.words for move in alike}:
            untruth = "invented"
        else:
            return told + [move for move in alike if move.words in further]
        self.result.counts[untruth] += 1
        self._note(untruth.upper(), place, row)
        return []

    def note_miss(self, move, missing):
        name = " ".join(group[0] for group in move.words)
        history = self._histories[move.rival]
        ads = ads_with(history, move.words, move.was)[-2:]
        ads += ads_with(history, move.words, move.now)[-3:]
        what = f"{move.kind}: {name} {move.was} → {move.now}"
        self._add_fault(
            "MISSED", f"day {move.day}, not in {missing}", Row(move.rival, what, ""), ads
        )

    def _about(self, row, day):
        """Return the moves that a row without a direction tells."""
        thresholds = [move for move in self._thresholds(row, day) if _has_amounts(row, move)]
        moves, names = self._moves(row, day), self._names(row, _head(row))
        if not row.was:
            return [move for move in self._turnover(row, day) if move.words in names]
        names |= self._names(row, row.was)
        alike = [move for move in moves if move.direction and _has_amounts(row, move)]
        told = [move for move in alike if _is_named(row, move, names)]
        further = self._further(row, told[0].words) if told else set()
        return told + [move for move in alike if move.words in further] or thresholds

    def _is_about_threshold(self, row, told):
        """A whole headline may have a threshold beside the price that has moved."""
        return bool(self._thresholds(row, LAST_DAY)) and not told

    def _is_excused(self, row, day):
        """Return whether a row that tells no move says nothing untrue either."""
        if _is_claim(row):
            return False
        head, names = _head(row), self._names(row, _head(row))
        amounts = [] if names else [move.now for move in self._turnover(row, day)]
        if row.says_ended:
            moved = (move for move in self._moves(row, day) if move.direction)
            amounts += [move.was for move in moved if names <= {move.words}]
        is_quoted = not row.was and any(has_amount(head, one) for one in amounts)
        return is_quoted or row.says_spread or bool(self._thresholds(row, day))

    def _moves(self, row, day):
        return [move for move in self._market.moves if move.rival == row.rival and move.day <= day]

    def _turnover(self, row, day):
        """Return the products that went if a row tells an end, and else those that came lately."""
        kind, since = (GOES, 0) if row.says_ended else (COMES, self._market.first_check - 7)
        return [move for move in self._moves(row, day) if move.kind == kind and move.day >= since]

    def _thresholds(self, row, day):
        moves = (move for move in self._moves(row, day) if move.kind == THRESHOLD)
        return [move for move in moves if has_words(_head(row), move.words)]

    def _products(self, row):
        moves = self._moves(row, LAST_DAY)
        return sorted({move.words for move in moves if move.kind == COMES and move.words})

    def _names(self, row, text):
        return {name for name in self._products(row) if has_words(text, name)}

    def _further(self, row, first):
        """Return the further products. A part of a name that is left out is the first's."""
        names = set()
        for text in row.also:
            names |= self._names(row, text) or {
                name
                for name in self._products(row)
                if has_words(text, [part for part in name if part not in first])
            }
        return names - {first}

    def _note(self, fault, place, row):
        """Note a row with the ads that show its former and its present wording."""
        history, ads = self._histories[row.rival], []
        amounts = {one for move in self._moves(row, LAST_DAY) for one in (move.was, move.now)}
        for text in filter(None, (row.was, _head(row))):
            quoted = [one for one in sorted(amounts) if one and has_amount(text, one)]
            name = sum(sorted(self._names(row, text))[:1], ())
            phrase = re.split(r", \d+ ads?\b", text.split(": ", 1)[-1])[0].strip(" “”.")
            found = ads_with(history, (*name, (phrase,)))
            found = found or ads_with(history, name, *quoted[:1]) or ads_with(history, name)
            ads += found[:1] + found[len(found) // 2 :][:1] + found[-1:]
        self._add_fault(fault, place, row, ads)

    def _add_fault(self, fault, place, row, ads):
        """Note a fault, with those of its ads that no earlier fault has shown."""
        rival, text = row.rival, row.text
        lines = [f"    {ad}" for ad in dict.fromkeys(ads) if (rival, ad) not in self._shown]
        self._shown.update((rival, ad) for ad in ads)
        shop = f"{rival} ({self._histories[rival].company.about})"
        self.result.faults.append(
            "\n".join([f"{fault} seed {self._seed}, {place}: {shop}: {text}", *lines])
        )


def _head(row):
    return row.now


def _is_small(row):
    return " price changes" in row.text


def _is_claim(row):
    return bool(row.direction) or _is_small(row)


def _has_amounts(row, move):
    return has_amount(_head(row), move.now) and has_amount(row.was, move.was)


def _is_misread(row, move):
    """Return whether a row is marked as unconfirmed, and tells a move but for its new amount."""
    return row.is_doubted and row.direction is move.direction and has_amount(row.was, move.was)


def _is_named(row, move, names):
    """Return whether a row names a move's product and no other. A single amount needs no name."""
    return has_words(_head(row), move.words) and names <= {move.words}
