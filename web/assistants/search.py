"""The tool `search`, which retells the search page."""

from collections import defaultdict
from collections.abc import Sequence

from flask import url_for
from pydantic import Field

from ppcfetch.catalogue.search.results import MAX_NAME_HITS, Results
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.wordings import group_into_cards
from ppcfetch.catalogue.words import count_ads
from ppcfetch.days import archive_day
from ppcfetch.formatting import day, number, sanitise_text
from ppcfetch.lists.search import search_for
from web.api.questions import MAX_ADS_PER_RESPONSE, MAX_API_QUERY_LENGTH, Question
from web.assistants.answers import Answer, Start, quote
from web.assistants.sentences import MAX_NAME_LENGTH, describe_wording
from web.http.visitor import require_user, services


class SearchQuery(Question):
    """The arguments of `search`."""

    query: str = Field(
        min_length=1,
        max_length=MAX_API_QUERY_LENGTH,
        description='words that must all occur. It understands "a phrase", -word,'
        " domain:shop.example, -domain:shop.example and list:ID",
    )
    start: Start = 0


def search(arguments: SearchQuery) -> Answer:
    """Who uses some words in their ads, and which domains and advertisers have them in their name.

    Only domains that were checked on this site are searched, and not all of Google's archive.
    """
    query = sanitise_text(arguments.query, MAX_API_QUERY_LENGTH)
    results = services().catalogue.read(search_for, require_user().id, query, MAX_ADS_PER_RESPONSE)
    # A note may repeat the query, or name an advertiser.
    items = [f"Note: {quote(note)}" for note in results.notes]
    items += _describe_names(results)
    items += _describe_ads(results.ads.ads)
    return Answer(
        lines=[*_describe_matches(results), _describe_name_limit(results)],
        items=items[arguments.start :],
        start=arguments.start,
        item_count=len(items),
        url=url_for("pages.search", q=query, _external=True),
    )


def _describe_matches(results: Results) -> list[str]:
    """Say how many ads match, and which ads were not searched."""
    if not results.search.is_specific:
        return ["No ads were searched, because the query has no word, domain: or list:."]
    hits = results.ads
    matches = count_ads(hits.count)
    if hits.is_cut:
        matches = f"at least {matches}"
    lines = [f"Found {matches} among the domains that were checked on this site."]

    if results.coverage:
        known, searched = results.coverage
        lines.append(f"Words are known for {number(known)} of {count_ads(searched)} searched.")
    else:
        lines.append("Only ads whose words have been read are searched.")
    if hits.count > len(hits.ads):
        lines.append(
            f"Only the {number(len(hits.ads))} most recently shown are listed and counted below."
            " To find other domains, search again with -domain: for those that you have seen."
        )
    if results.rephrased:
        lines.append(f"Did you mean {quote(results.rephrased)}?")
    return lines


def _describe_name_limit(results: Results) -> str:
    if max(len(results.domains), len(results.advertisers)) < MAX_NAME_HITS:
        return ""
    return (
        f"At most {MAX_NAME_HITS} domains and {MAX_NAME_HITS} advertisers are listed by name."
        " To find others, search for more of the name."
    )


def _describe_names(results: Results) -> list[str]:
    items = []
    for hit in results.domains:
        size = hit.size
        if hit.checked_at:
            size += f" in all, as of {day(archive_day(hit.checked_at))}"
        items.append(f"- Domain {hit.domain.name}: {size}.")
    for advertiser in results.advertisers:
        name = quote(advertiser.name, MAX_NAME_LENGTH)
        items.append(f"- Advertiser {name} (ID {advertiser.advertiser_id}): {advertiser.size}.")
    return items


def _describe_ads(ads: Sequence[StoredAd]) -> list[str]:
    """Return an item for each group of equal ads. Every domain's first group comes early."""
    ads_by_domain = defaultdict(list)
    for stored in ads:
        ads_by_domain[(stored.leads_to or stored.domain).name].append(stored)

    first_items, further_items = [], []
    for domain, domain_ads in ads_by_domain.items():
        items = []
        for group in group_into_cards(domain_ads):
            ad = group.representative.ad
            payer = quote(ad.advertiser_name or ad.advertiser_id, MAX_NAME_LENGTH)
            items.append(f"- {domain}, {ad.format} ads of {payer}: {describe_wording(group)}")
        first_items.append(items[0])
        further_items += items[1:]
    return [*first_items, *further_items]
