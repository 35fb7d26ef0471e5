"""How much a name is like a domain, and which verdict is suggested."""

from datetime import timedelta

import pytest

from ppcfetch.catalogue.payers import has_name_of
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.verdicts.names import Likeness, likeness
from ppcfetch.verdicts.rule import AccountRecord, Verdict, suggest_verdict
from tests.support.builders import NOON

NAMES = {
    Likeness.SAME: [
        ("bluebird-outdoor", "BLUEBIRD OUTDOOR (UK) Ltd."),
        ("bluebirdoutdoor", "Bluebird Outdoor Deutschland GmbH & Co. KG"),
        ("tiny-teapot", "The Tiny Teapot"),
        ("thetinyteapot", "The Tiny Teapot of New York, Inc."),
        ("fir", "FIR AG"),
        ("tern", "UAB „Tern“"),
        ("tern", "ООО Tern"),
        ("tern", "PT Tern Indonesia"),
        ("tern", "Tern Polska Sp. z o.o."),
        ("tern", "Tern México, S.A. de C.V."),
        ("tern", "株式会社Tern"),
        ("tern", "Tern Türkiye A.Ş."),
        ("tern", "Tern.example B.V."),
        ("terns", "Tern’s Pvt. Ltd"),
        ("summitandsons", "Summit & Sons"),
        ("buecherstube", "Bücherstube e.V."),
        ("xn--bcherstube-9db", "BÜCHERSTUBE Berlin"),
        ("chile", "Chile Ltd"),
        ("tern", "Tern Pty Limited"),
        ("tern", "Tern India Private Limited"),
        ("tern", "TERN SOCIEDAD LIMITADA"),
        ("tern", "Tern Spółka Akcyjna"),
        ("tern", "TERN SPÓŁKA Z OGRANICZONĄ ODPOWIEDZIALNOŚCIĄ"),
        ("tern", "Tern Gesellschaft mit beschränkter Haftung"),
        ("tern", "CÔNG TY CỔ PHẦN TERN"),
        ("tern", "Tern SpA"),
        ("tern", "Tern AS"),
        ("ternspa", "Tern Spa Ltd"),
    ],
    Likeness.BEGINS: [
        ("copperkettle", "Copperkettle Refund Helpline LLC"),
        ("copperkettle", "The Copper Kettle Kitchens"),
        ("apple", "Apple Tree Consulting"),
        ("tern", "Tern Holding"),
        ("tern", "Tern Spa"),
        ("tern", "Tern Ad Ltd"),
        ("tern", "Tern Private"),
        ("tern", "Tern Sociedad"),
    ],
    Likeness.SIMILAR: [
        ("copperkettle", "Refunds for Copperkettle"),
        ("halfmoon-boots", "Halfmoon Boot Company Ltd"),
        ("ternstore", "Tern Retail B.V."),
        ("fx", "FX Ltd"),
    ],
    Likeness.NONE: [
        ("apple", "Pineapple Ltd"),
        ("apple", "Аpple Inc."),
        ("apple", "Ltd"),
        ("apple", None),
    ],
}


@pytest.mark.parametrize(
    ("label", "name", "wanted"),
    [(*pair, wanted) for wanted, pairs in NAMES.items() for pair in pairs],
)
def test_only_legal_forms_articles_and_places_say_nothing(label, name, wanted):
    domain = DomainName(f"{label}.example")

    assert likeness(name, domain) is wanted
    assert has_name_of(name, domain) is (wanted is Likeness.SAME)


@pytest.mark.parametrize(
    ("name", "history", "wanted"),
    [
        (Likeness.NONE, (0.9, 700, 0), Verdict.OWN),
        (Likeness.NONE, (0.9, 700, 12), Verdict.PARTNER),
        (Likeness.NONE, (0.3, 700, 0), Verdict.PARTNER),
        (Likeness.NONE, (0.02, 700, 12), Verdict.OTHER),
        (Likeness.SIMILAR, (0.3, 700, 0), Verdict.OWN),
        (Likeness.BEGINS, (0.9, 100, 0), Verdict.OTHER),
        (Likeness.SAME, (0.9, 5, 0), Verdict.OTHER),
        (Likeness.SAME, (0.9, 200, 0), Verdict.OWN),
    ],
)
def test_the_suggestion_follows_share_years_and_other_domains(name, history, wanted):
    share, days, other_domains = history
    record = AccountRecord(name, share, NOON - timedelta(days), NOON, NOON - timedelta(800))

    assert (record.proof, suggest_verdict(record, other_domains)) == (None, wanted)
