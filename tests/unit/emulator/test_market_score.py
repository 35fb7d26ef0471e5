"""The benchmark's judge: a perfect telling of a market passes, and each kind of fault is found."""

from html import escape
from textwrap import fill

import pytest

from fixtures.emulator.market.play import play
from tests.bench.market.agency import Told
from tests.bench.market.score import score


def row_of(move):
    """Return a move as the product might word it."""
    subject, *amount = (group[0] for group in move.words)
    label = (move.direction or "new offer").capitalize()
    if not amount:
        return f"{label}: {subject}"
    unit = "%" * amount[0].endswith("%")
    return f"{label}: {subject} {move.was}{unit} → {amount[0]} (−20 %), in 3 ads"


def perfect_rows(market):
    return [(move.day, move.rival, row_of(move)) for move in market.moves if not move.is_minor]


def telling(rows, folded=()):
    mails = {
        end: "News.\n\n"
        + "\n".join(
            fill(f"{rival}: {text}", 50, subsequent_indent="    ", break_on_hyphens=False)
            for day, rival, text in rows
            if end - 7 < day <= end
        )
        for end in range(7, 36, 7)
    }
    items = (
        f"<h3>{row[1]}</h3><{'details' if row in folded else 'div'}><ul><li>{escape(row[2])}</li>"
        f"</ul></{'details' if row in folded else 'div'}>"
        for row in rows
    )
    return Told(mails, f"<html><section id='changes'>{''.join(items)}</section></html>")


def faults_of(rows, folded=()):
    return [fault.split()[0] for fault in score(0, play(0), telling(rows, folded)).faults]


@pytest.mark.parametrize("seed", range(5))
def test_a_perfect_telling_has_no_fault(seed):
    result = score(seed, play(seed), telling(perfect_rows(play(seed))))

    assert (result.faults, result.told, result.true, result.meets_goals) == ([], 1, 1, True)


def test_a_row_that_is_missing_or_late_is_a_miss():
    first, *rest = rows = perfect_rows(play(0))

    assert faults_of(rest) == ["MISSED"]
    assert faults_of([(first[0] + 7, *first[1:]), *rest]) == ["MISSED"]
    assert faults_of(rows, folded=[first]) == [], "a report folds all but three rows of a rival"


def test_noise_and_a_second_row_about_a_move_are_false_in_e_mail_and_report():
    first, *_ = rows = perfect_rows(play(0))

    assert faults_of([*rows, (9, first[1], "New wording: Made to Last")]) == ["FALSE"] * 2
    assert faults_of([*rows, (35, *first[1:])]) == ["REPEATED"] * 2


def test_a_returning_price_that_is_called_a_cut_has_the_wrong_direction():
    market = play(0)
    back = row_of(next(move for move in market.moves if move.kind == "price returns"))
    rows = [
        (day, rival, text.replace("Price rise", "Price cut") if text == back else text)
        for day, rival, text in perfect_rows(market)
    ]

    assert faults_of(rows) == ["WRONG"] * 2
    assert not score(0, market, telling(rows)).meets_goals


def test_a_feed_may_take_one_row():
    market = play(0)
    feed = next(move for move in market.moves if move.kind == "feed")
    rows = [*perfect_rows(market), (feed.day, feed.rival, "10 small price changes")]

    assert faults_of(rows) == []
    assert faults_of([*rows, rows[-1]]) == ["REPEATED"] * 2


def test_one_invented_direction_fails_a_run():
    first, *_ = rows = perfect_rows(play(0))
    rows.append((9, first[1], "Price cut: Socks $7 (was: Hats $9)"))

    assert faults_of(rows) == ["INVENTED"] * 2
    assert not score(0, play(0), telling(rows)).is_honest
