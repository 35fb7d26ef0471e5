"""The sentences that several tools use about a domain: its checks, its offers and its news."""

from collections.abc import Collection
from datetime import date

from flask import url_for

from ppcfetch.catalogue.extent import Extent
from ppcfetch.catalogue.views import DomainPage
from ppcfetch.catalogue.wordings import SameAds
from ppcfetch.catalogue.words import count_ads
from ppcfetch.checks.lifecycle.check import CheckState
from ppcfetch.days import archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import day, shown_day
from ppcfetch.watches.known_days import read_known_days
from web.assistants.answers import quote
from web.domain_page.bar import BarState, describe_total
from web.domain_page.user_bar import build_bar
from web.http.visitor import services

MAX_NAME_LENGTH = 100
"""An advertiser's name is quoted up to this length."""
_MAX_OFFERS_LENGTH = 1_000


def domain_url(domain: DomainName) -> str:
    """Return the absolute URL of a domain's page."""
    return url_for("domains.show", domain=domain.name, _external=True)


def never_checked(domain: DomainName) -> str:
    """Say that a domain is unknown, in words that cannot be taken for "it has no ads"."""
    return (
        f"{domain.name} was never checked, so it is unknown whether Google ads run to it."
        " request_check can find out."
    )


def describe_checks(page: DomainPage) -> str:
    """Return the page's status bar, such as "Checked 3 days ago. The check of 5 May failed."."""
    return build_bar(page).spoken


def describe_checks_before_limits(page: DomainPage) -> str:
    """Return `describe_checks`, but without the warnings that `describe_limits` gives next."""
    bar = build_bar(page)
    # These bars say more than that ads are missing: how a check goes on, or that ads have vanished.
    has_more_to_say = bar.is_checking or bar.continues_check or bar.state is BarState.SHRUNK
    if page.last_complete and page.latest and page.latest.state is not CheckState.DONE:
        has_more_to_say = True  # Only the bar says how it ended, and dates the complete check.
    ended_at = page.latest and page.latest.finished_at
    if has_more_to_say or not (page.extent.is_partial and page.ads and ended_at):
        return bar.spoken
    stored = f"This site has {count_ads(page.ads)} of the domain"
    if page.total:
        stored += f", and the archive reports {describe_total(page.total, page.latest)}"
    return f"The last check ended on {day(archive_day(ended_at))}. {stored}."


def describe_offers(main_offers: str | None) -> str:
    """Introduce a domain's main offers. None means unknown, and "" that it makes none."""
    if main_offers is None:
        return "Main offers: unknown."
    if not main_offers:
        return "Main offers: none in its own ads that were read."
    return f"Main offers: {quote(main_offers, _MAX_OFFERS_LENGTH)}"


def describe_news(first_day: date, last_day: date, sentence: str) -> str:
    """Put an event's days before its sentence, which may quote an ad or name an advertiser."""
    days = day(last_day)
    if first_day != last_day:
        days = f"{day(first_day)} to {days}"
    return f"{days}: {quote(sentence)}"


def describe_limits(extent: Extent, news_cause: str = "") -> str:
    """Say in one line what may be missing about a domain and why, and until when it is known.

    Without this, silence could be taken for "nothing happened". `news_cause` is the domain's entry
    in `read_news_causes`, if the answer is about news.
    """
    causes = []
    # An interrupted check leaves the counts exact, and a cause for missing news covers it.
    if extent.is_lower_bound or (extent.is_partial and not news_cause):
        causes.append(extent.cause)
    if news_cause and news_cause not in causes:
        causes.append(news_cause)

    sentences = []
    if extent.known_until:  # This comes first, because a cause may say "since then" or "later".
        sentences.append(f"Its ads are known until {day(extent.known_until)}, but not later.")
    if causes:
        missing = "ads and news" if news_cause else "ads"
        sentences.append(f"Warning: {missing} may be missing, because {' and '.join(causes)}.")
    if extent.is_lower_bound and extent.is_running_lower_bound:
        sentences.append("Its counts are minimums.")
    elif extent.is_lower_bound:
        sentences.append("Its counts are minimums, except that of running ads.")

    if extent.known_until is None and causes:
        sentences.append("For now, its news is unknown.")
    elif extent.known_until is None:
        sentences.append("No check has read all its running ads yet, so its news is unknown.")
    return " ".join(sentences)


def describe_late_start(first_check_day: date | None, first_day: date) -> str:
    """Warn if a domain's checks began too late to notice every change from `first_day` on."""
    if first_check_day is None or first_check_day < first_day:
        return ""
    return f"Its first complete check was on {day(first_check_day)}. Earlier news may be missing."


def read_news_causes(domains: Collection[str], first_day: date, last_day: date) -> dict[str, str]:
    """Return by domain why a period's news may be missing, such as "no check is complete yet"."""
    causes: dict[str, str] = {}
    for warning in (
        services().catalogue.read(read_known_days, domains, first_day, last_day).warnings
    ):
        causes.update(dict.fromkeys(warning.domains, warning.cause))
    return causes


def describe_wording(group: SameAds) -> str:
    """Return what some equal ads say, how many they are and when they were shown."""
    words = group.content.words
    texts = (words.headline, words.description or group.content.picture_text)
    quotations = " ".join(quote(text) for text in texts if text) or "Its words are unknown"
    first, last = shown_day(group.first_shown), shown_day(group.last_shown)
    dates = f"first shown {first}, last shown {last}"
    if group.edited_at:
        dates += f", edited later (noticed on {day(archive_day(group.edited_at))})"
    return f"{quotations}: {count_ads(group.count)}, {dates}."
