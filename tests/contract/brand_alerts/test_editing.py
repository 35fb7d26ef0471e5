"""What editing an alert for oak.example does to its findings."""

import pytest

from ppcfetch.brand_alerts.editing import AlertEditor
from ppcfetch.brand_alerts.findings import Review
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotFound
from tests.support.builders import NOON
from tests.support.rows import insert

OAK, OUTLET, ADVERTISER = map(DomainName, ("oak.example", "oak-outlet.example", f"AR{1:020d}"))


def alert_with_finding(rig, target, *, in_name=None, in_ad=None, review=None):
    """Store an alert for "Oak, Acorn" that has finished its search, and one finding."""
    editor = AlertEditor(rig.engine)
    editor.save(rig.person(1), OAK, "Oak, Acorn", {})
    [(alert_id,)] = rig.run("UPDATE brand_alerts SET scan_after = NULL RETURNING id")
    found = {"alert_id": alert_id, "found_at": NOON}
    matches = {"named": in_name, "said_at": NOON if in_ad else None}
    insert(rig, "brand_findings", **found, **matches, target=target.name, review=review)
    if in_ad:
        ad = {"advertiser_id": target.name, "creative_id": "CR1", "word": in_ad, "quote": in_ad}
        insert(rig, "brand_ads", **found, **ad, from_picture=False, is_new=False)
    return editor


@pytest.mark.quick_cases("finding3-OAK, \\xc1corn-name_time_and_ad3")
@pytest.mark.parametrize(
    ("finding", "typed", "name_time_and_ad"),
    [
        ({"in_name": "Oak", "in_ad": "Acorn"}, "Oak, Acorn, Elm", [("Oak", NOON, "Acorn")]),
        ({"in_name": "Oak", "in_ad": "Acorn"}, "Oak", [("Oak", None, None)]),
        ({"in_name": "Oak", "in_ad": "Acorn"}, "Acorn", [(None, NOON, "Acorn")]),
        ({"in_name": "Oak", "in_ad": "Acorn"}, "OAK, Ácorn", [("OAK", NOON, "Ácorn")]),
        ({"in_name": "Oak", "in_ad": "Acorn"}, "Elm", []),
        ({"in_name": "Oak", "review": "unrelated"}, "Elm", [(None, None, None)]),
    ],
)
def test_new_words_keep_what_still_matches_and_reviews(postgres, finding, typed, name_time_and_ad):
    alert_with_finding(postgres, ADVERTISER, **finding).save(1, OAK, typed, {})

    left = "SELECT named, said_at, word FROM brand_findings LEFT JOIN brand_ads USING (alert_id)"
    assert postgres.run(left) == name_time_and_ad


@pytest.mark.proof
@pytest.mark.parametrize(("typed", "restarts"), [("Acorn, Oak", False), ("Oak", True)])
def test_only_other_words_restart_the_search(postgres, typed, restarts):
    alert_with_finding(postgres, OUTLET, in_name="Oak").save(1, OAK, typed, {})

    assert postgres.run("SELECT scan_after IS NOT NULL FROM brand_alerts") == [(restarts,)]


@pytest.mark.quick_cases("target5-unknown-None-verdicts5")
@pytest.mark.parametrize(
    ("target", "review", "in_finding", "verdicts"),
    [
        (OUTLET, Review.OTHER, "other", []),
        (OUTLET, Review.UNRELATED, "unrelated", []),
        (OUTLET, Review.UNKNOWN, None, []),
        (ADVERTISER, Review.OTHER, None, [("other",)]),
        (ADVERTISER, Review.UNRELATED, "unrelated", []),
        (ADVERTISER, Review.UNKNOWN, None, []),
    ],
)
def test_where_a_review_is_stored(postgres, *, target, review, in_finding, verdicts):
    editor = alert_with_finding(postgres, target, in_name="Oak")
    editor.review(1, OAK, [target], Review.PARTNER)

    editor.review(1, OAK, [target], review)

    assert postgres.run("SELECT review FROM brand_findings") == [(in_finding,)]
    assert postgres.run("SELECT verdict FROM verdicts") == verdicts


def test_one_unknown_target_prevents_all_reviews(postgres):
    editor = alert_with_finding(postgres, OUTLET, in_name="Oak")

    with pytest.raises(NotFound):
        editor.review(1, OAK, [OUTLET, ADVERTISER], Review.OTHER)

    assert postgres.run("SELECT review FROM brand_findings") == [(None,)]
