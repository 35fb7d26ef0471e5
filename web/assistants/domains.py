"""The tool `get_domain`, which retells the top of a domain's page."""

from dataclasses import replace

from pydantic import Field

from ppcfetch.catalogue.extent import format_minimum
from ppcfetch.catalogue.figures import Shown
from ppcfetch.catalogue.payers import PayingAdvertiser
from ppcfetch.catalogue.views import DomainPage, DomainQuery
from ppcfetch.days import archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import day, number, plural
from ppcfetch.lists.roles import Roles, read_rivals
from ppcfetch.news.queries.history import describe_wording_limit
from ppcfetch.news.queries.selection import read_tracking_began
from ppcfetch.reports.period import ReportPeriod
from ppcfetch.reports.period_texts import read_main_offer_texts
from ppcfetch.verdicts.words import VERDICT_LABELS
from web.api.questions import Question
from web.assistants.answers import Answer, quote
from web.assistants.sentences import (
    MAX_NAME_LENGTH,
    describe_checks_before_limits,
    describe_late_start,
    describe_limits,
    describe_news,
    describe_offers,
    domain_url,
    never_checked,
    read_news_causes,
)
from web.domain_page.latest import read_latest_news
from web.domain_page.reading import read_domain
from web.domain_page.shares import shares_of
from web.domain_page.summary import summarize
from web.http.visitor import require_user, services, site


class OneDomain(Question):
    """The arguments of a tool that needs only a domain."""

    domain: str = Field(description="such as shop.example, or any URL on it")


def get_domain(arguments: OneDomain) -> Answer:
    """Who pays for Google ads to a domain, how many ads run, its main offers and its latest news.

    This reads what is stored, and starts no check.
    """
    domain = DomainName.parse(arguments.domain)
    page = read_domain(DomainQuery(domain, Shown.RUNNING))
    if page.latest is None and not page.ads:
        return Answer(lines=[never_checked(domain)], url=domain_url(domain))

    # Without advertisers, the summary names none. Their names follow as quotations.
    summary = summarize(
        replace(page, payers=()), past_day=None, stale_window=site().stale_window, only_country=None
    )
    lines = [summary, describe_checks_before_limits(page)]
    if not page.ads:
        return Answer(lines=[*lines, page.extent.explanation], url=domain_url(domain))

    last_30_days = ReportPeriod.until(archive_day(page.now))
    news_causes = read_news_causes([domain.name], last_30_days.first, last_30_days.last)
    lines.append(describe_limits(page.extent, news_causes.get(domain.name, "")))
    lines += _describe_payers(page)
    lines.append(describe_offers(_read_main_offers(domain, last_30_days)))
    lines += _describe_news(page)
    return Answer(lines=lines, url=domain_url(domain))


def _describe_payers(page: DomainPage) -> list[str]:
    """Return the page's box "Who pays"."""
    shares = shares_of(page, is_signed_in=True)
    # A count of running ads can be a minimum even if all the listed ads are stored.
    is_minimum = page.extent.is_lower_bound or page.extent.is_running_lower_bound
    heading = "Who pays"
    if page.as_of:
        heading += f", as of {day(page.as_of.day)}"
    lines = [f"{heading}:"]

    for payer, ad_count in shares.rows:
        ads = plural(ad_count, "{} running ad", "{} running ads")
        if is_minimum:
            ads = f"at least {ads}"
        lines.append(f"- {_name_payer(payer)}: {ads}.")
    if shares.other_payers > 0:
        others = plural(shares.other_payers, "{} more advertiser", "{} more advertisers")
        other_ads = format_minimum(shares.other_ads, is_lower_bound=is_minimum)
        lines.append(f"- Left out: {others} with {other_ads} ads. See the site.")

    for payer in shares.idle:
        lines.append(f"- {_name_payer(payer)}: no running ads found.")
    if shares.more_idle:
        others = plural(shares.more_idle, "{} more advertiser", "{} more advertisers")
        lines.append(f"- Left out: {others} with ads in the last 30 days. See the site.")
    return lines


def _name_payer(payer: PayingAdvertiser) -> str:
    name = quote(payer.label, MAX_NAME_LENGTH)
    return f"{name} (ID {payer.advertiser_id}; whose account: {VERDICT_LABELS[payer.verdict]})"


def _read_main_offers(domain: DomainName, period: ReportPeriod) -> str | None:
    """Return the main offers that the domain would have as a row of a list.

    Unless it is the user's rival, it counts as a client. A client's row is the stricter one: it
    leaves out the offers of an unreviewed newcomer, which may be a voucher site.
    """
    read, user_id = services().catalogue.read, require_user().id
    roles = Roles(clients=[domain], rivals=())
    if read(read_rivals, user_id, [domain]):
        roles = Roles(clients=(), rivals=[domain])
    return read(read_main_offer_texts, roles, period, user_id).get(domain.name)


def _describe_news(page: DomainPage) -> list[str]:
    """Return the page's section "Latest", and how far it can be trusted."""
    user_id = require_user().id
    with services().catalogue.snapshot() as read:
        news = read_latest_news(read, page, None, user_id)
        first_check_day = read(read_tracking_began, [page.domain.name]).get(page.domain.name)

    lines = []
    if news.cards:
        lines.append("Latest news:")
    elif page.extent.known_until:
        lines.append("Latest news: no entries for the 30 days before its last check.")
    for card in news.cards:
        lines.append(f"- {describe_news(card.first_day, card.last_day, str(card.line))}")
    if news.omitted_count:
        lines.append(f"- Left out: {number(news.omitted_count)} more. See its History on the site.")

    active_ads = sum(figures.active for figures in page.figures.values())
    if page.as_of:
        lines.append(describe_late_start(first_check_day, ReportPeriod.until(page.as_of.day).first))
    lines.append(describe_wording_limit(site().previews, active_ads))
    return lines
