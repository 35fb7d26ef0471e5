"""The tool `request_check`, the only one that changes anything or can cost money.

An assistant can call a tool in a loop, and nobody watches it spend. So the tool may do less than
the button on a domain's page. It starts only a check whose price needs no agreement, and at a
provider only a few a day. For anything else it sends the user to the page.
"""

from datetime import timedelta

from werkzeug.exceptions import TooManyRequests

from ppcfetch.catalogue.views import DomainPage
from ppcfetch.checks.billing.price import describe_price, read_price
from ppcfetch.checks.billing.user_limits import limit_reached
from ppcfetch.checks.lifecycle.check import CheckState
from ppcfetch.checks.lifecycle.request import ReadAll, Trigger
from ppcfetch.checks.permits.rule import Urgency
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow
from ppcfetch.formatting import duration
from web.assistants.answers import Answer
from web.assistants.domains import OneDomain
from web.assistants.sentences import describe_checks, domain_url
from web.domain_page.freshness import offers_to_continue
from web.http.rate_limits import BILLED_ASSISTANT_CHECKS, MAX_BILLED_ASSISTANT_CHECKS, count_request
from web.http.requests import request_look_up
from web.http.visitor import require_write_key, services, site
from web.rendering.costs import describe_coming_wait

_ASK_AGAIN = "Call get_domain in a minute, or after any wait that is named here."


def request_check(arguments: OneDomain) -> Answer:
    """Start reading a domain's ads from Google's archive, if they are unknown or outdated.

    This may spend paid searches, so call it only if the user wants current data. It says the
    price and when to ask again. It never agrees to a large check: the user does that on the site.
    """
    user_id = require_write_key().id
    domain = DomainName.parse(arguments.domain)
    page = services().catalogue.state(domain)
    if reason := _why_not_needed(page, user_id):
        return Answer(lines=[reason, describe_checks(page)], url=domain_url(domain))

    cost = "This site pays nothing for a check."
    if site().source.is_billed:
        cost = _approve_cost(page, user_id)
    # As after a click on a button that shows no price, the check stops at the default ceiling.
    check = request_look_up(domain, user_id, Trigger.CLICK, read_all=ReadAll.NO)

    status = describe_checks(services().catalogue.state(domain))
    if not services().requesters.include(check.id, user_id):
        # The user would have had to take over its cost, and cannot afford it or has not agreed.
        reason = "Nothing was requested, because the user cannot join the check that has begun."
        return Answer(lines=[reason, status], url=domain_url(domain))
    lines = [f"A check of {domain.name} is requested.", cost, status, _ASK_AGAIN]
    return Answer(lines=lines, url=domain_url(domain))


def _why_not_needed(page: DomainPage, user_id: int) -> str:
    """Say why a request would start nothing, so that it is not counted; otherwise return ""."""
    # A new check would pay again for the pages that the stopped one has read.
    if page.waiting.for_agreement or offers_to_continue(page, site().stale_window):
        return "The last check has stopped midway. Only the user can choose “Read all” on the site."
    check = page.latest
    is_active = check is not None and check.state is CheckState.ACTIVE
    if check and is_active and services().requesters.include(check.id, user_id):
        return f"The user has already requested this check. {_ASK_AGAIN}"
    if not page.freshness.is_stale(page.now, site().stale_window):
        return f"{page.domain.name} is up to date, so no check was started."
    return ""


def _approve_cost(page: DomainPage, user_id: int) -> str:
    """Count a billed check against the day's limit, and return a sentence on its price.

    Raises: NotAllowedNow if the check needs the user's agreement, or a limit is reached.
    """
    read, limits, url = services().catalogue.read, site().check_limits, domain_url(page.domain)
    price = read(read_price, page.domain.name, limits.depth)
    searches = describe_price(price.estimate, price.ceiling, is_minimum=not price.is_known)
    if price.needs_agreement:
        raise NotAllowedNow(
            f"No check was started, because it costs {searches}. The user can agree at {url}"
        )

    # The request would be refused at the user's own limits, and should not use up a check then.
    if refusal := read(limit_reached, user_id, limits.at_once, limits.pages_per_day):
        raise refusal
    try:
        count_request(BILLED_ASSISTANT_CHECKS)
    except TooManyRequests as error:
        wait = duration(timedelta(seconds=int(str(error.retry_after))))
        raise NotAllowedNow(
            f"No check was started: assistants may request {MAX_BILLED_ASSISTANT_CHECKS} a day for"
            f" each user, and the next one in {wait}. The user can start it now at {url}"
        ) from None

    if not page.checks:
        searches = f"one search for every 100 ads, at most {price.ceiling}"
    return f"It costs {searches}. {describe_coming_wait(price.estimate, Urgency.FIRST)}".rstrip()
