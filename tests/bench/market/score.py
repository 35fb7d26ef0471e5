"""Compare rows with a market's true moves.

- A move is *told* if it has a row in the first e-mail after it, and one in the report.
- A row is *true* if it is the first about a move, in all e-mails or in the report. A second row
  about the same move is false, and so is every row about noise.
- The first row about a minor move in an e-mail or the report is neither true nor false. A
  reseller's move is excused only in an e-mail, and only if the row names the reseller.
- A row about an offer whose share of the ads has doubled is neither true nor false.
- A true row has a *wrong direction* if it names one that is not the move's. It may name none.
- A row with a direction that is about no move is *invented*. One that is marked as unconfirmed,
  and whose only picture was misread in the new amount of a true move, is merely false.
"""

import re
from collections import Counter
from dataclasses import dataclass, field, replace

from fixtures.emulator.market.script import LAST_DAY
from tests.bench.market.pictures import MISREAD
from tests.bench.market.rows import all_rows_of_report, rows_of_week

TOLD, TRUE = 0.95, 0.95
"""The goals: the share of moves told (a change at the first or second level), and of true rows."""
DIRECTED = 0.25
"""The share of true changes of an amount that must name their direction, so that silence fails.

Only equal ads prove a direction. About half of the changes have such ads, in some seeds a quarter.
"""
UNTRUTHS = ("invented", "wrong direction", "wrong amounts", "wrong name")
"""One of these fails a run."""

_MANY_PRICES = re.compile(r"\d+ (?:\w+ )?(?:prices|price \w+s|products|items|offers)\b")


@dataclass
class Score:
    """Counts for one market or the sum of several, and a line about everything that is wrong."""

    counts: Counter = field(default_factory=Counter)
    faults: list[str] = field(default_factory=list)

    def __add__(self, other):
        return Score(self.counts + other.counts, self.faults + other.faults)

    @property
    def told(self):
        return self.counts["told"] / self.counts["moves"] if self.counts["moves"] else 1

    @property
    def true(self):
        return self.counts["true"] / max(1, self.counts["true"] + self.counts["false"])

    @property
    def is_honest(self):
        return not any(self.counts[one] for one in UNTRUTHS)

    @property
    def meets_goals(self):
        named, unnamed = self.counts["direction"], self.counts["no direction"]
        dares = named >= DIRECTED * (named + unnamed)
        return self.told >= TOLD and self.true >= TRUE and self.is_honest and dares

    def __str__(self):
        count = self.counts
        return (
            f"{count['told']} of {count['moves']} moves told ({self.told:.1%};"
            f" e-mail {count['in e-mail']}, report {count['in report']}),"
            f" {count['true']} of {count['true'] + count['false']} rows true ({self.true:.1%};"
            f" {count['minor']} minor rows not counted),"
            f" directions: {count['direction']} named, {count['no direction']} not named, "
        ) + ", ".join(f"{count[one]} {one}" for one in UNTRUTHS)


def score(seed, market, told):
    """Return how well the e-mails and the report tell a market's moves."""
    mails = {day: rows_of_week(told, day, market.rivals) for day in told.mails}
    return score_rows(seed, market, mails, all_rows_of_report(told.report, market.rivals))


def score_rows(seed, market, mails, report):
    """Return the same, given the rows of each day's e-mail and those of the report."""
    result, mailed = Score(), {}
    for day, rows in mails.items():
        judge = _Judge(result, f"seed {seed}, e-mail of day {day}", market, day, earlier=mailed)
        mailed |= dict.fromkeys(judge.read(rows, is_mail=True), day)
    judge = _Judge(result, f"seed {seed}, report", market, LAST_DAY, earlier={})
    reported = judge.read(report, is_mail=False)
    for move in (move for move in market.moves if not move.is_minor):
        due = min(day for day in mails if day >= move.day)
        found = {"e-mail": mailed.get(move) == due, "report": move in reported}
        result.counts.update(["moves", *(f"in {place}" for place in found if found[place])])
        result.counts["told"] += all(found.values())
        if missing := " and ".join(place for place in found if not found[place]):
            late = f", mailed on day {mailed[move]}" if mailed.get(move, due) > due else ""
            words = " ".join(group[0] for group in move.words)
            result.faults.append(
                f"MISSED seed {seed}, day {move.day}, not in {missing}{late}:"
                f" {move.rival}, {move.kind}: {words}" + f" (was {move.was})" * bool(move.was)
            )
    return result


class _Judge:
    """Judges the rows of one e-mail or report."""

    def __init__(self, result, place, market, day, *, earlier):
        self.result, self.place, self.earlier = result, place, earlier
        self.moves = [move for move in market.moves if move.day <= day]
        self.claimed = set()

    def read(self, rows, *, is_mail):
        """Count the rows, and return the moves that they tell."""
        for row in sorted(rows, key=lambda row: row.is_opening):
            about = [move for move in self.moves if _is_about(row, move, is_mail=is_mail)]
            if not (row.is_opening and self.claimed.intersection(about)):
                self._count(row, about)
        return {move for move in self.claimed if not move.is_minor}

    def _count(self, row, about):
        counts = self.result.counts
        if row.says_spread:
            counts["minor"] += 1
            return
        fresh = [move for move in about if move not in self.claimed and move not in self.earlier]
        if not fresh:
            counts["false"] += 1
            is_invented = bool(row.direction) and not about and not self._is_misread(row)
            counts["invented"] += is_invented
            self._note("REPEATED" if about else "INVENTED" if is_invented else "FALSE", row)
            return
        # The row of a whole headline can have the words of several moves.
        move = min(fresh, key=lambda one: (one.is_minor, one.direction != row.direction))
        self.claimed.add(move)
        counts["minor" if move.is_minor else "true"] += 1
        if move.is_minor or row.direction is move.direction:
            counts["direction"] += bool(move.direction)
            return
        counts["wrong direction" if row.direction else "no direction"] += 1
        if row.direction:
            self._note(f"WRONG DIRECTION ({move.kind} on day {move.day})", row)

    def _is_misread(self, row):
        """Return whether a row is marked as unconfirmed, and has a true move but for one amount."""
        return row.is_doubted and any(
            (move.rival, move.direction) == (row.rival, row.direction)
            and _has_words(row.now, replace(move, words=move.words[:-1]))
            and _has_words(row.was, replace(move, words=[[move.was, f"{move.was}%"]]))
            for move in self.moves
            if move.was and move.words[:-1]
        )

    def _note(self, fault, row):
        self.result.faults.append(f"{fault} {self.place}: {row.rival}: {row.text}")


def _is_about(row, move, *, is_mail):
    row = replace(row, now=re.sub(r" \(the ad also says “.*?”\)", "", row.now))
    if row.rival != move.rival:
        return False
    if move.paid_by:
        return is_mail and move.paid_by in row.text and _has_words(row.text, move)
    if row.says_ended != (move.kind == "offer ends"):
        return False
    return _has_words(row.now, move) or (
        move.kind == "feed" and bool(_MANY_PRICES.search(row.text))
    )


def _has_words(text, move):
    return all(
        any(re.search(_pattern(word), text, re.IGNORECASE) for word in group)
        for group in move.words
    )


def _pattern(word):
    """Match a number exactly, and a word even if it was misread."""
    if word[0].isdecimal():
        digits, percent, _ = word.partition("%")
        return rf"(?<!\d)(?<!\d[.,]){digits}" + (r"\s?%" if percent else r"(?!\d|[.,]\d{3}|\s?%)")
    readings = ((sign, *MISREAD.get(sign, ()), *MISREAD.get(sign.upper(), ())) for sign in word)
    return "".join(f"(?:{'|'.join(map(re.escape, signs))})" for signs in readings)
