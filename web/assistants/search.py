"""The tool `search`, which retells the search page and sums it up by domain."""

from collections import defaultdict
from collections.abc import Mapping, Sequence

from flask import url_for
from pydantic import Field

from ppcfetch.catalogue.extent import read_extents
from ppcfetch.catalogue.search.by_domain import NoMatch, SearchByDomain, sum_up_by_domain
from ppcfetch.catalogue.search.results import MAX_NAME_HITS, Results
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.wordings import group_into_cards
from ppcfetch.catalogue.words import count_ads
from ppcfetch.days import archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import day, number, sanitise_text, shown_day
from ppcfetch.lists.roles import Role
from ppcfetch.lists.search import read_searched_roles, search_for
from web.api.questions import MAX_ADS_PER_RESPONSE, MAX_API_QUERY_LENGTH, Question
from web.assistants.answers import Answer, Start, quote
from web.assistants.sentences import MAX_NAME_LENGTH, describe_limits, describe_wording
from web.http.long_lists import wait_for_search
from web.http.visitor import require_user, services

_MAX_ITEMS = 400
"""More items than this never fit into an answer, although those of a search are short."""
_WHY_UNKNOWN = {
    NoMatch.ADS_UNKNOWN: "no check has read its ads yet",
    NoMatch.WORDS_UNKNOWN: "the words of none of its ads have been read",
    NoMatch.SEARCH_CUT: "the search stopped at its limit",
}


class SearchQuery(Question):
    """The arguments of `search`."""

    query: str = Field(
        min_length=1,
        max_length=MAX_API_QUERY_LENGTH,
        description='words that must all occur. It understands "a phrase", -word,'
        " domain:shop.example, -domain:shop.example and list:ID, with an ID from list_lists",
    )
    start: Start = 0


def search(arguments: SearchQuery) -> Answer:
    """Who uses some words in their ads, and which domains and advertisers have them in their name.

    It counts the matching ads of each domain, and marks the user's clients and rivals. With
    list:ID it also names the list's domains that have no match, or are unknown. Only domains that
    were checked on this site are searched, and not all of Google's archive.
    """
    query = sanitise_text(arguments.query, MAX_API_QUERY_LENGTH)
    user_id = require_user().id
    wait_for_search(query)
    with services().catalogue.snapshot() as read:
        results = read(search_for, user_id, query, MAX_ADS_PER_RESPONSE)
        by_domain = read(sum_up_by_domain, results.search, results.ads)
        roles = read(read_searched_roles, user_id, results.search)

    # A note may repeat the query, or name an advertiser.
    items = [f"Note: {quote(note)}" for note in results.notes]
    first_shown = arguments.start - len(items)
    items += _describe_domains(by_domain, roles, range(first_shown, first_shown + _MAX_ITEMS))
    items += _describe_names(results)
    items += _describe_ads([*results.ads.ads, *by_domain.examples])
    return Answer(
        lines=[*_describe_matches(results, by_domain), _describe_name_limit(results)],
        items=items[arguments.start :][:_MAX_ITEMS],
        start=arguments.start,
        item_count=len(items),
        url=url_for("pages.search", q=query, _external=True),
    )


def _describe_matches(results: Results, by_domain: SearchByDomain) -> list[str]:
    """Say how many ads match, and which ads were not searched."""
    if not results.search.is_specific:
        return ["No ads were searched, because the query has no word, domain: or list:."]
    hits = results.ads
    match_count = sum(domain_matches.count for domain_matches in by_domain.matched)
    matches = count_ads(match_count)
    if any(domain_matches.is_cut for domain_matches in by_domain.matched):
        matches = f"at least {matches}"
    lines = [f"Found {matches} among the domains that were checked on this site."]

    if results.coverage:
        known, searched = results.coverage
        lines.append(f"Words are known for {number(known)} of {count_ads(searched)} searched.")
    else:
        lines.append("Only ads whose words have been read are searched.")
    if match_count > len(hits.ads):
        lines.append(
            f"Only the {number(len(hits.ads))} most recently shown are listed with their words, and"
            " one ad of each other domain. For more of a domain, search again with domain:."
        )
    if by_domain.is_cut:
        lines.append(
            "The search stopped at its limit, so other domains may match too. Search again with"
            " list:, or with -domain: for those that you have seen."
        )
    if results.rephrased:
        lines.append(f"Did you mean {quote(results.rephrased)}?")
    return lines


def _describe_domains(
    by_domain: SearchByDomain, roles: Mapping[str, Role], shown: range
) -> list[str]:
    """Return an item for each domain: the user's own matches, other matches, and then the rest.

    Only the items at the `shown` positions are complete. The others are needed to count them.
    """
    findings = {}
    for matches in sorted(by_domain.matched, key=lambda hit: (hit.domain not in roles, -hit.count)):
        ads = count_ads(matches.count)
        if matches.is_cut:
            ads = f"at least {ads}"
        findings[matches.domain] = f"{ads}, last shown {shown_day(matches.last_shown)}."
    unknown = {}
    for domain, reason in by_domain.unmatched.items():
        if reason is NoMatch.NOT_FOUND:
            findings[domain] = "no match found in the words that are known."
        else:
            unknown[domain] = f"unknown, because {_WHY_UNKNOWN[reason]}."

    targets = [DomainName(name) for position, name in enumerate(findings) if position in shown]
    extents = services().catalogue.read(read_extents, targets)
    for target, extent in extents.items():
        findings[target.name] += f" {describe_limits(extent)}"

    items = []
    for domain, finding in (findings | unknown).items():
        role = f" ({roles[domain]})" if domain in roles else ""
        items.append(f"- {domain}{role}: {finding}")
    return items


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
