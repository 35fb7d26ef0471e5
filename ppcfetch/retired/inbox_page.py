"""Retired names of `web.inbox`."""

from collections.abc import Iterable, Sequence
from datetime import datetime

from ppcfetch.catalogue.wordings import SameAds, group_into_cards
from ppcfetch.catalogue.words import count_targets
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.retired.news import DomainNews
from ppcfetch.words import _, number, plural


def sum_up(found: Iterable[DomainNews], since: datetime, count: int) -> str:
    """Return how many ads are new on how many domains, without a full stop.

    Nothing is said of domains that were not checked since then, or cannot be read.
    """
    found = list(found)
    checked = [news for news in found if news.checked_at and news.checked_at > since]
    compared = [news for news in checked if news.compared and not news.failing_since]
    new = sum(news.new for news in checked)
    if any(news.domain.advertiser_id for news in found):
        return _with_advertisers(checked, count_targets([news.domain for news in found]))
    if not checked:
        return plural(
            count, "The domain you follow was not checked", "None of your {} domains was checked"
        )
    if not (compared or new) and (failing := sum(1 for one in checked if one.failing_since)):
        return plural(failing, "{} domain could not be checked", "{} domains could not be checked")
    if not (compared or new):
        return plural(
            len(checked),
            "{} domain was checked for the first time",
            "{} domains were checked for the first time",
        )
    if new:
        ads, some = plural(new, "{} new ad", "{} new ads"), sum(1 for one in checked if one.new)
        if count == 1:
            return _("{} on the domain you follow").format(ads)
        return _("{} on {} of your {} domains").format(ads, number(some), number(count))
    if len(compared) < count:
        sentence = _("No new ads on {} of your {} domains")
        return sentence.format(number(len(compared)), number(count))
    return plural(count, "No new ads on the domain you follow", "No new ads on your {} domains")


def _with_advertisers(checked: Sequence[DomainNews], watched: str) -> str:
    """Sum up without a number of ads: one may be new for both its domain and its advertiser."""
    if new := [news.domain for news in checked if news.new]:
        return _("You watch {}. There are new ads for {}").format(watched, count_targets(new))
    if read := [news.domain for news in checked if not news.failing_since]:
        return _("You watch {}. There are no new ads for {}").format(watched, count_targets(read))
    return _("You watch {}. Nothing was checked").format(watched)


def groups_of(
    found: Iterable[DomainNews], since: datetime
) -> Sequence[tuple[str, Sequence[DomainName]]]:
    """Return the domains without news, each group with the reason."""
    never, first, not_since, same = [], [], [], []
    for news in found:
        if news.is_news:
            continue
        if news.checked_at is None:
            never.append(news.domain)
        elif news.checked_at <= since:
            not_since.append(news.domain)
        elif news.compared is None:
            first.append(news.domain)
        else:
            same.append(news.domain)
    groups = (
        (_("Nothing new on {}:"), same),
        (_("Checked for the first time, so there is nothing to compare with:"), first),
        (_("Not checked since then:"), not_since),
        (_("Not checked yet:"), never),
    )
    return [(words.format(number(len(names))), names) for words, names in groups if names]


def outdated(found: Iterable[DomainNews], since: datetime, limit: datetime) -> Sequence[DomainName]:
    """Return the domains that were not checked since a moment and may be checked again."""
    return [
        news.domain
        for news in found
        if news.checked_at is None or news.checked_at <= min(since, limit)
    ]


def cards_of(found: Iterable[DomainNews]) -> Sequence[SameAds]:
    """Return the new ads that can be seen, equal ones as one card, the newest first."""
    found = list(found)
    listed = {one.ids for news in found if not news.domain.advertiser_id for one in news.ads}
    cards = [
        same
        for news in found
        for same in group_into_cards(
            one for one in news.ads if not (one.domain.advertiser_id and one.ids in listed)
        )
        if same.content.picture or same.content.wording
    ]
    started = [(same.first_shown, same) for same in cards]
    dated = [(when, same) for when, same in started if when is not None]
    return [same for _when, same in sorted(dated, key=lambda one: one[0], reverse=True)]
