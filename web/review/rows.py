"""Template and request helpers for review rows, in which a user classifies a company.

A row shows a `Decision`: one company, with a `ReviewQuestion` for each of the user's domains that
the company advertises (as a "payer") or whose brand it uses (a "finding" of a brand alert).
"""

from collections.abc import Iterable, Mapping

from flask import request

from ppcfetch.brand_alerts.findings import Review
from ppcfetch.catalogue.payers import PayingAdvertiser
from ppcfetch.formatting import _
from ppcfetch.inbox.decisions import Decision, ReviewQuestion
from ppcfetch.verdicts import Verdict
from ppcfetch.verdicts.words import VERDICT_LABELS
from web.domain_page.payers import explain_verdict

FINDING, PAYER = "finding", "payer"
REVIEW_LABELS = {
    Review.UNKNOWN: VERDICT_LABELS[None],
    Review.OTHER: VERDICT_LABELS[Verdict.OTHER],
    Review.OWN: VERDICT_LABELS[Verdict.OWN],
    Review.PARTNER: VERDICT_LABELS[Verdict.PARTNER],
    Review.UNRELATED: _("Unrelated"),
}


def keys_of(questions: Iterable[ReviewQuestion]) -> str:
    """Return the form value for questions: space-separated keys like `kind/domain/target`."""
    keys = []
    for question in questions:
        keys += [
            f"{FINDING}/{question.domain.name}/{finding.target.name}"
            for finding in question.findings
        ]
        if question.payer:
            keys.append(f"{PAYER}/{question.domain.name}/{question.payer.advertiser_id}")
    return " ".join(keys)


def reason_of(payer: PayingAdvertiser) -> str:
    """Describe what the ad archive shows about an advertiser that awaits review."""
    return explain_verdict(payer, None, with_others=False)


def answers_to(rows: Iterable[Decision]) -> Mapping[Review, str]:
    """Return the possible answers with their labels. A domain's advertiser is never "unrelated"."""
    questions = [question for row in rows for question in row.questions]
    only_findings = not any(question.payer for question in questions)
    return {
        review: label
        for review, label in REVIEW_LABELS.items()
        if only_findings or review is not Review.UNRELATED
    }


def is_htmx_request() -> bool:
    """Return whether htmx sent the request, to update the rows of an open page in place."""
    return "HX-Request" in request.headers


def requested_page_number() -> int:
    """Return the page number in the query string. The caller must keep it within bounds."""
    return request.args.get("page", 1, type=int)
