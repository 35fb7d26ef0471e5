"""A program that names offers and pairs them as 0.7.0 did gets the present rules."""

from datetime import date
from importlib import import_module

from ppcfetch.tracking.phrases.findings import MoveLog
from ppcfetch.tracking.phrases.history import AdVersion, PhraseHistory
from ppcfetch.tracking.phrases.judging import MoveDetector
from ppcfetch.tracking.phrases.phrasebook import Phrasebook
from ppcfetch.tracking.phrases.splitting import split_ad


def released(module, name):
    return getattr(import_module(f"ppcfetch.tracking.phrases.{module}"), name)


def test_named_offers_are_judged_and_paired():
    book, versions = Phrasebook(()), []
    for headline, first, last in (("Tents - $80", 1, 9), ("Tents - $60", 10, 20)):
        read = book.read(
            pieces := [("AR1", one) for one in split_ad(headline, "", (), is_exact=True)]
        )
        ids = [read[one][0].id for one in pieces]
        versions.append(AdVersion("AR1", headline, ids, date(2026, 1, first), date(2026, 1, last)))
    history, found = (
        PhraseHistory({one.id: one for one in book.added}, date(2026, 1, 20)),
        MoveLog(()),
    )
    names = released("naming", "Names")(history, versions, "oak.example")
    named = released("naming", "name_offers")(history, names, book, versions)

    [cut] = MoveDetector(history, found, date(2026, 1, 5), names).judge(named, is_inferred=True)

    [new], [old] = history.sample(cut.move.topic), history.sample(cut.move.old_topic)
    filed = released("filed_offers", "FiledOffers")(history)
    pairing = released("pairing", "Pairing")(history, found, filed, names)
    readings = released("misreadings", "Misreadings")(history, found, filed)
    assert cut.move.kind == "price_cut"
    assert pairing.replaced_by(cut.day, [new], set()) == [([new], [old])]
    assert released("subjects", "has_same_subject")(history, names, new, old)
    assert released("things", "name_thing")(new.phrase) == "Tents - $60"
    assert not readings.is_misread(new.phrase, old.phrase, tolerance=0)
