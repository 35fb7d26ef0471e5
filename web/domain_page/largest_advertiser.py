"""Name the advertiser with the most running ads, for the `summary` of a domain's page."""

from markupsafe import Markup, escape

from ppcfetch.catalogue.payers import PayingAdvertiser
from ppcfetch.catalogue.views import DomainPage
from ppcfetch.catalogue.words import count_ads
from ppcfetch.formatting import _, number, sanitise_text
from ppcfetch.news.grouping.ranking import WARNING_VERDICT
from web.domain_page.bar import EMPTY_HTML
from web.rendering.formatting import link_to_advertiser

_MAX_NAMES = 2
"""If more advertisers tie for the most ads, none of them is named."""


def describe_largest_advertiser(
    page: DomainPage, *, use_past_tense: bool, is_partial: bool
) -> Markup:
    """Return a sentence such as "The largest is Oak Ltd."; empty if no ad is known to run.

    `is_partial` means that more ads may be running, so that another advertiser may be larger.
    """
    if not (page.as_of and page.as_of.running):
        return EMPTY_HTML
    ad_counts = page.as_of.running.by_advertiser
    max_ad_count = max(ad_counts.values(), default=0)
    leader_count = sum(ads == max_ad_count for ads in ad_counts.values())
    leaders = [
        advertiser
        for advertiser in sorted(page.payers, key=lambda advertiser: advertiser.label)
        if ad_counts.get(advertiser.advertiser_id) == max_ad_count
    ]
    if not leaders:
        return EMPTY_HTML
    unnamed_count = sum(not sanitise_text(advertiser.name) for advertiser in leaders)
    if leader_count > _MAX_NAMES or unnamed_count > 1:
        past = _("The {count} largest{scope} had {ads} each")
        present = _("The {count} largest{scope} have {ads} each")
    elif leader_count > 1:
        past = _("The largest{scope} were {names}, with {ads} each")
        present = _("The largest{scope} are {names}, with {ads} each")
    elif len(ad_counts) > 1 or is_partial:
        past, present = _("The largest{scope} was {names}"), _("The largest{scope} is {names}")
    else:
        past, present = _("It was {names}"), _("It is {names}")
    template = past if use_past_tense else present
    sentence = escape(template).format(
        names=escape(_(" and ")).join(map(_linked_name, leaders)),
        count=number(leader_count),
        ads=count_ads(max_ad_count),
        scope=_(" found so far") if is_partial else "",
    )
    if sentence.striptags().endswith("."):  # A name such as "Oak Inc." brings its own full stop.
        return sentence
    return sentence + "."


def _linked_name(advertiser: PayingAdvertiser) -> Markup:
    """Return the linked name, with its warning if the advertiser is marked as somebody else."""
    label = advertiser.label
    if not sanitise_text(advertiser.name):
        label = _("an unnamed advertiser")
    name = link_to_advertiser(advertiser.advertiser_id, label)
    if advertiser.verdict is not WARNING_VERDICT:
        return name
    warning = _("marked as somebody else, not the owner")
    return Markup('{} <span class="warn">({})</span>').format(name, warning)
