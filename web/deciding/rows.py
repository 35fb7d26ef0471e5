"""What the template of a row needs beside the `Decision` itself."""

from collections.abc import Iterable, Mapping

from flask import request

from ppcfetch.catalogue.payers import Payer
from ppcfetch.reporting.inbox.decisions import Decision, Question
from ppcfetch.tracking.brands.findings import Review
from ppcfetch.verdicts import Verdict
from ppcfetch.verdicts.words import VERDICTS
from ppcfetch.words import _
from web.domain_page.payers import evidence_of

FINDING, PAYER = "finding", "payer"
REVIEWS = {
    Review.UNKNOWN: VERDICTS[None],
    Review.OTHER: VERDICTS[Verdict.OTHER],
    Review.OWN: VERDICTS[Verdict.OWN],
    Review.PARTNER: VERDICTS[Verdict.PARTNER],
    Review.UNRELATED: _("Unrelated"),
}


def keys_of(questions: Iterable[Question]) -> str:
    """Return how a form names what these questions are about, each as kind/domain/target."""
    keys = []
    for one in questions:
        keys += [f"{FINDING}/{one.domain.name}/{found.target.name}" for found in one.findings]
        if one.payer:
            keys.append(f"{PAYER}/{one.domain.name}/{one.payer.advertiser_id}")
    return " ".join(keys)


def reason_of(payer: Payer) -> str:
    """Return what the archive shows of an advertiser that is for review."""
    return evidence_of(payer, None, with_others=False)


def answers_to(rows: Iterable[Decision]) -> Mapping[Review, str]:
    """Return what can be said of some rows. Who pays for ads to a domain is never unrelated."""
    questions = [question for row in rows for question in row.questions]
    are_findings = not any(question.payer for question in questions)
    return {key: one for key, one in REVIEWS.items() if are_findings or key is not Review.UNRELATED}


def is_in_place() -> bool:
    """Return whether an open page is asking, to change its rows in place."""
    return "HX-Request" in request.headers


def asked_page() -> int:
    """Return the page in the address. What reads it keeps it within bounds."""
    return request.args.get("page", 1, type=int)
