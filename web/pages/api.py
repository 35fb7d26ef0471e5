"""The human-readable API reference at `/api`."""

from datetime import UTC, date, datetime

from flask import render_template

from ppcfetch.verdicts import Verdict
from web.api import OPERATIONS
from web.api.answers import Domain, DomainAdvertiser, Wording
from web.http.visitor import site
from web.pages import blueprint
from web.rendering.formatting import with_code

_ADVERTISER_ID = "AR01234567890123456789"
_FIRST_SHOWN, _LAST_SHOWN = date(2026, 3, 2), date(2026, 11, 29)
_SAMPLE = Domain(
    domain="shop.example",
    checked_at=datetime(2026, 11, 30, 12, tzinfo=UTC),
    is_outdated=False,
    active_check=None,
    running_ads=35,
    active=42,
    new=5,
    gone_quiet=2,
    ads=130,
    advertisers=[
        DomainAdvertiser(
            advertiser_id=_ADVERTISER_ID,
            advertiser="Shop Ltd",
            account=Verdict.OWN,
            verdict=Verdict.OWN,
            active=42,
            new=5,
            gone_quiet=2,
            ads=130,
            first_shown=_FIRST_SHOWN,
            last_shown=_LAST_SHOWN,
            reason="Name matches the domain",
        )
    ],
    wordings=[
        Wording(
            headline="Boots from £49",
            description="Free returns for 100 days.",
            landing_page="/boots",
            ads=42,
            advertiser_ids=[_ADVERTISER_ID],
            first_shown=_FIRST_SHOWN,
            last_shown=_LAST_SHOWN,
            days_shown=273,
        )
    ],
    words_known=42,
)
"""The sample response is built from the API's models, so it has the same fields as a real one."""


@blueprint.get("/api")
def api() -> str:
    """Show what the API can do, and how to begin."""
    return render_template(
        "pages/api.html",
        operations=OPERATIONS,
        address=site().address,
        sample=_SAMPLE.model_dump_json(indent=2),
        with_code=with_code,
    )
