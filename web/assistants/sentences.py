"""The sentences that several tools use about a domain: its checks, its offers and its news."""

from datetime import date

from flask import url_for

from ppcfetch.catalogue.views import DomainPage
from ppcfetch.catalogue.wordings import SameAds
from ppcfetch.catalogue.words import count_ads
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import day, shown_day
from ppcfetch.watches.known_days import KnownDays
from web.assistants.answers import quote
from web.domain_page.user_bar import build_bar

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


def describe_offers(main_offers: str | None) -> str:
    """Introduce a domain's main offers. None means unknown, and "" that it makes none."""
    if main_offers is None:
        return "Main offers: unknown."
    if not main_offers:
        return "Main offers: none in the ads that were read."
    return f"Main offers: {quote(main_offers, _MAX_OFFERS_LENGTH)}"


def describe_news(first_day: date, last_day: date, sentence: str) -> str:
    """Put an event's days before its sentence, which may quote an ad or name an advertiser."""
    days = day(last_day)
    if first_day != last_day:
        days = f"{day(first_day)} to {days}"
    return f"{days}: {quote(sentence)}"


def describe_known_until(known_until: date | None) -> str:
    """Say how far a domain's news reaches, so that silence is not taken for "nothing happened"."""
    if known_until is None:
        return "No check has read all its running ads yet, so its news is unknown."
    return f"Its ads are known until {day(known_until)}. Later days are unknown."


def describe_late_start(first_check_day: date | None, first_day: date) -> str:
    """Warn if a domain's checks began too late to notice every change from `first_day` on."""
    if first_check_day is None or first_check_day < first_day:
        return ""
    return f"Its first complete check was on {day(first_check_day)}. Earlier news may be missing."


def warnings_by_domain(known_days: KnownDays) -> dict[str, str]:
    """Return a warning such as "News about oak.example may be missing, because …" by domain."""
    sentences = {}
    for warning in known_days.warnings:
        for domain in warning.domains:
            sentences[domain] = f"Warning: {warning.describe(domain, domain)}"
    return sentences


def describe_wording(group: SameAds) -> str:
    """Return what some equal ads say, how many they are and when they were shown."""
    words = group.content.words
    texts = (words.headline, words.description or group.content.picture_text)
    quotations = " ".join(quote(text) for text in texts if text) or "Its words are unknown"
    first, last = shown_day(group.first_shown), shown_day(group.last_shown)
    return f"{quotations}: {count_ads(group.count)}, first shown {first}, last shown {last}."
