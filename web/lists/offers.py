"""Export the offers of a domain list as CSV.

An offer is a phrase in an ad that promises the buyer something, such as "20% off". The API builds
its rows with `offer_export_rows` too.
"""

from collections.abc import Mapping, Sequence
from datetime import date
from decimal import Decimal

from flask import Response

from ppcfetch.catalogue.export import format_cell
from ppcfetch.catalogue.words import count_ads
from ppcfetch.formatting import _, number, plural
from ppcfetch.lists.roles import Role
from ppcfetch.reports.overview import ListOffers, read_list_offers
from ppcfetch.reports.period import ReportPeriod
from web.http.long_lists import open_list
from web.http.visitor import require_user, services, site
from web.lists import blueprint
from web.lists.download import csv_file
from web.lists.periods import parse_period_in_url, read_local_date

_COLUMNS = (
    "domain",
    "role",
    "state",
    "headline",
    "value",
    "unit",
    "old_headline",
    "old_value",
    "is_doubted",
    "ads",
    "first_shown",
    "last_shown",
    "has_ended",
    "by_somebody_else",
    "advertiser_id",
    "creative_id",
    "url",
    "amount_role",
    "move",
    "found_in",
    "current_kind",
    "current_rank",
    "current_value",
    "current_unit",
    "current_since",
    "is_since_inferred",
    "phrase",
    "is_main",
    "from",
    "to",
)
"""The order of the columns. Users' programs rely on these names."""
_FILE_COLUMNS = (*_COLUMNS, "warning")

type _Cell = str | int | bool | Decimal | date | None


@blueprint.get("/lists/<int:list_id>/offers.csv")
def download_offers(list_id: int) -> Response:
    """Send a list's offers to a signed-in user."""
    user = require_user()
    return offers_file(list_id, user.id, f"{open_list(list_id, user.id).name} offers")


def offer_export_rows(listed: ListOffers, period: ReportPeriod) -> Sequence[Mapping[str, _Cell]]:
    """Return one row per offer, as a mapping from column name to value."""
    rivals = set(listed.roles.rivals)
    # A shop holds the offers that a domain makes now. A topic identifies an offer across wordings.
    current = {
        (shop.domain, entry.offer.topic): entry for shop in listed.shops for entry in shop.offers
    }
    main = {(shop.domain, entry.offer.topic) for shop in listed.shops for entry in shop.main_offers}
    rows = []
    for offer in listed.offers:
        old_amount, new_amount = offer.values
        row: dict[str, _Cell] = {
            "domain": offer.domain.name,
            "role": Role.RIVAL if offer.domain in rivals else Role.CLIENT,
            "state": offer.state,
            "headline": offer.headline,
            "value": new_amount.value if new_amount else None,
            "unit": new_amount.unit if new_amount else None,
            "old_headline": offer.old_headline or None,
            "old_value": old_amount.value if old_amount else None,
            "is_doubted": offer.is_doubted,
            "ads": offer.ads,
            "first_shown": offer.first_day,
            "last_shown": offer.last_day,
            "has_ended": offer.has_ended,
            "by_somebody_else": offer.is_by_other,
            "advertiser_id": offer.advertiser_id,
            "creative_id": offer.creative_id,
            "url": f"{site().address}/ads/{offer.advertiser_id}/{offer.creative_id}",
            "amount_role": offer.amount_role,
            "move": offer.copy_change.kind if offer.copy_change else None,
            "found_in": offer.place,
            "phrase": offer.phrase,
            "is_main": (offer.domain, offer.topic) in main,
            "from": period.first,
            "to": period.last,
        }
        if entry := current.get((offer.domain, offer.topic)):
            row["current_kind"] = entry.benefit
            row["current_rank"] = entry.rank
            row["current_value"] = entry.value
            row["current_unit"] = entry.unit or None
            row["current_since"] = entry.since
            row["is_since_inferred"] = entry.is_inferred
        rows.append({column: row.get(column) for column in _COLUMNS})
    return rows


def describe_left_out(listed: ListOffers, *, may_name: bool = True) -> str:
    """Explain why some offers may be missing, or return "" if there is no such reason.

    Without `may_name`, domains are counted but not named. This is for files at a secret URL, whose
    readers must not learn of the list's domains that have no offer.
    """
    reasons = []
    if count := listed.skipped_domains:
        reasons.append(plural(count, "{} domain is left out.", "{} domains are left out."))
        reasons.append(_("Split the list to see their offers."))
    if listed.is_incomplete:
        reasons.append(_("Offers are still being stored, so some are missing. Try again later."))
    if listed.read_ads < listed.ads:
        template = _("The words of only {} of {} have been read, so offers may be missing.")
        reasons.append(template.format(number(listed.read_ads), count_ads(listed.ads)))
    if count := listed.partial_domains:
        reasons.append(
            plural(
                count,
                "Checks may have missed ads of {} domain.",
                "Checks may have missed ads of {} domains.",
            )
        )
    for warning in listed.known_days.warnings:
        if warning.is_final or (warning.has_unknown_days and any(warning.domains.values())):
            reasons.append(warning.describe_all() if may_name else warning.describe_unnamed())
    return " ".join(reasons)


def offers_file(list_id: int, user_id: int, name: str, *, may_name: bool = True) -> Response:
    """Return the file of a list's offers in the URL's period, for a user who may see the list."""
    period = parse_period_in_url(read_local_date(user_id))
    offers = services().catalogue.read(read_list_offers, list_id, period, user_id)
    warning = describe_left_out(offers, may_name=may_name) or None
    records = [{**row, "warning": warning} for row in offer_export_rows(offers, period)]
    if warning and not records:
        # An empty file would say that there are no offers.
        records.append({"from": period.first, "to": period.last, "warning": warning})
    rows = ([format_cell(record.get(column)) for column in _FILE_COLUMNS] for record in records)
    return csv_file(_FILE_COLUMNS, rows, name)
