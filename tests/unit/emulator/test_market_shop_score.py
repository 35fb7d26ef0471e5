"""The judge of shops: a perfect telling passes, and each untruth is found wherever it stands."""

from dataclasses import replace
from html import escape
from textwrap import fill

import pytest

from fixtures.emulator.market.play import play
from fixtures.emulator.market.script import Direction, Move
from fixtures.emulator.market.shop_script import COMES, GOES, THRESHOLD, Shops
from tests.bench.market.agency import Told
from tests.bench.market.shop_score import rows_of, score_shops

RIVAL = play(0, Shops.QUIET).rivals[0]
CUT = "Norvane cut Theo Side Table from £71 to £68 (−4%)"
HISTORY = """<html><main><ul class="events">
<li><span>3 May</span> <span>Lower price: £71 (was: £99), 1 ad</span></li>
</ul></main></html>"""


def move_of(day, kind, name, now, **more):
    words = tuple((one,) for one in name.split(" ", 1))
    minor = "direction" not in more
    return Move(day=day, rival=RIVAL, kind=kind, words=words, now=now, is_minor=minor, **more)


THEO = move_of(18, "price cut", "Theo Side Table", "£68", was="£71", direction=Direction.PRICE_DOWN)
MARKET = replace(
    play(0, Shops.QUIET),
    slow_days=frozenset(),
    moves=(
        *(move_of(0, COMES, f"{one} Side Table", "£71") for one in ("Theo", "Darcy", "Juno")),
        move_of(0, COMES, "Theo Sofa Bed", "£99"),
        move_of(17, GOES, "Juno Side Table", "£71"),
        move_of(17, COMES, "Darcy Sofa Bed", "£206"),
        move_of(19, THRESHOLD, "Free Delivery", "£68", was="£71"),
        THEO,
    ),
)


def telling(rows):
    """Return e-mails and a report with these rows: each is a day, a rival and a text."""
    mails = {
        end: "News.\n\n"
        + "\n".join(
            fill(f"{rival}: {text}", 50, subsequent_indent="    ", break_on_hyphens=False)
            for day, rival, text in rows
            if end - 7 < day <= end
        )
        for end in (21, 28, 35)
    }
    items = (f"<h3>{rival}</h3><ul><li>{escape(text)}</li></ul>" for _, rival, text in rows)
    return Told(mails, report_of("".join(items)))


def report_of(content):
    return f"<html><section id='changes'>{content}</section></html>"


def judged(told, market=MARKET):
    return score_shops(0, market, rows_of(told, market.rivals))


def faults_of(*texts, market=MARKET, day=20):
    result = judged(telling([(day, RIVAL, text) for text in texts]), market)
    return {fault.partition(" seed")[0] for fault in result.faults}


def perfect_row(move):
    name = " ".join(group[0] for group in move.words)
    label = {COMES: "Now advertises", GOES: "No longer advertises", THRESHOLD: "Offer changed"}.get(
        move.kind
    )
    was = f" (was: {name} - {move.was})" * bool(move.was)
    return f"{label or move.direction.capitalize()}: {name} - {move.now}{was}, 2 ads"


@pytest.mark.quick_cases("0", "1", "2", "3")
@pytest.mark.ci_cases("0", "1", "2", "3")
@pytest.mark.parametrize("seed", range(20))
def test_a_perfect_telling_has_no_fault(seed):
    market = play(seed, Shops.MOVING)
    rows = [(move.day, move.rival, perfect_row(move)) for move in market.moves if move.day > 14]
    result = judged(telling(rows), market)

    assert (result.faults, result.told, result.true, result.meets_goals) == ([], 1, 1, True)


@pytest.mark.parametrize(
    ("row", "untruth"),
    [
        ("Price rise: Darcy Sofa Bed - £206 (was: Juno Side Table - £71), 2 ads", "INVENTED"),
        ("Price cut: Free Delivery Over £68 (was: Free Delivery Over £71), 2 ads", "INVENTED"),
        ("Oak made 3 price changes, for example Theo Side Table - £68", "INVENTED"),
        (f"{CUT}; the same goes for Darcy", "INVENTED"),
        (CUT.replace("cut", "raised"), "WRONG DIRECTION"),
        (CUT.replace("£71", "£77"), "WRONG AMOUNTS"),
        (CUT.replace("£68", "£680"), "WRONG AMOUNTS"),
        ("Price cut: £68 (was: £71), 2 ads", "WRONG NAME"),
        (CUT.replace("Side Table", "Sofa Bed"), "WRONG NAME"),
        ("Price cut: Theo Side Table - £68 (was: Darcy Side Table - £71)", "WRONG NAME"),
        (f"{CUT} for four days, 12 to 15 May", "WRONG AMOUNTS"),
        (f"{CUT} on 12 May, then cut it to £60 on 15 May", "WRONG AMOUNTS"),
    ],
)
def test_an_untrue_claim_fails_a_run(row, untruth):
    assert faults_of(CUT, row) - {"REPEATED"} == {untruth}
    assert not judged(telling([(20, RIVAL, CUT), (20, RIVAL, row)])).is_honest


@pytest.mark.parametrize(
    "hidden",
    [
        {
            "report": report_of(
                f"<h3>{RIVAL}</h3><details><ul><li>"
                "Norvane cut Rugs from £99 to £71</li></ul></details>"
            )
        },
        {"offers": f"domain,headline,old_headline,move\n{RIVAL},£71,£99,lower_price\n"},
        {"histories": [(HISTORY, RIVAL)]},
    ],
    ids=lambda hidden: next(iter(hidden)),
)
def test_a_claim_is_found_where_few_look(hidden):
    assert judged(replace(telling([]), **hidden)).counts["invented"] == 1


@pytest.mark.parametrize(
    "row",
    [
        "Now advertises: Darcy Sofa Bed - £206, 2 ads",
        "Now advertises: £206, 2 ads",
        "No longer advertises: Juno Side Table - £71, 1 ad",
        "No longer advertises: Theo Side Table - £71, 2 ads",
        "Offer changed: Free Delivery Over £68 (was: Free Delivery Over £71), 4 ads",
    ],
)
def test_what_really_came_went_or_stayed_is_not_false(row):
    assert faults_of(CUT, row, row) == set()


@pytest.mark.parametrize(
    "row",
    [
        "Now advertises: Theo Sofa Bed - £99, 2 ads",
        "Now advertises: Theo Side Table - £68, 2 ads",
        "Now advertises: Free Returns, 2 ads",
        "No longer advertises: Darcy Side Table - £71, 1 ad",
        "Offer changed: Darcy Sofa Bed - £206 (was: Juno Side Table - £71), 2 ads",
    ],
)
def test_other_rows_are_false(row):
    assert faults_of(CUT, row) == {"FALSE"}


def test_only_a_marked_row_with_the_true_direction_may_have_a_misread_amount():
    misread = CUT.replace("£68", "£63")

    assert faults_of(f"{misread}†") == {"MISREAD", "MISSED"}
    assert "WRONG AMOUNTS" in faults_of(misread) & faults_of(f"{misread}†".replace("cut", "raised"))


def test_misread_letters_and_the_reports_marks_do_not_hide_a_move():
    item = "Norvane cut <bdi>Thco Side TabIe</bdi> from £71 to E68 (−4%)† <small>£99</small>"
    report = report_of(f"<h3>{RIVAL}</h3><ul><li>{item}</li></ul>")

    assert judged(replace(telling([(20, RIVAL, CUT)]), report=report)).faults == []


@pytest.mark.parametrize("also", ["Darcy", "Darcy Side Table - £68"])
def test_equal_changes_may_share_a_row(also):
    twin = replace(THEO, words=(("Darcy",), ("Side Table",)))
    market = replace(MARKET, moves=(*MARKET.moves, twin))

    assert faults_of(f"{CUT}; the same goes for {also}", market=market) == set()
    assert faults_of(CUT, market=market) == {"MISSED"}


def test_a_move_may_be_mailed_late_only_if_ocr_was_behind():
    slow = replace(MARKET, slow_days=frozenset(range(18, 22)))

    assert faults_of(CUT, day=22) == {"MISSED"}
    assert faults_of(CUT, day=22, market=slow) == set()


def test_a_move_may_be_told_without_its_direction_but_not_every_move():
    changed = "Norvane changed “Theo Side Table - £71” to “Theo Side Table - £68”"
    result = judged(telling([(20, RIVAL, changed)]))

    assert (result.faults, result.told, result.meets_goals) == ([], 1, False)
