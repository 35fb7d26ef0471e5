"""Make a request about many domains wait for its turn; see `web.http.slots`.

The rows of a list of 4 domains take a few hundredths of a second, and those of 10,000 take seconds.
So a view calls one of these functions before it reads or changes a list, or reads a user's news.
A request about a short list never waits. Every function here may raise TooManyRequests.
"""

from flask import request

from ppcfetch.catalogue.search.query import LIST_FILTER, SearchWords
from ppcfetch.inbox.followed import read_domains
from ppcfetch.lists.lists import UserDomainList
from ppcfetch.lists.search import count_listed_domains
from web.http.permissions import ALWAYS_OPEN
from web.http.slots import take_costly_slot
from web.http.visitor import current_user, require_user, services

MAX_SHORT_LIST = 100
"""A request about more domains than this is costly."""
MAX_SHORT_BODY_BYTES = 8 * 1024
"""A larger form or file is taken to have more domains than a short list."""


def open_list(list_id: int, user_id: int) -> UserDomainList:
    """Return a list that the user may see, after waiting if it is long. Raises: NotFound."""
    domain_list = services().lists.get(list_id, user_id)
    wait_if_many(domain_list.domains, user_id)
    return domain_list


def wait_for_news(user_id: int, list_id: int | None = None) -> None:
    """Wait if a list has many domains or, without a list, if the user follows many."""
    wait_if_many(len(services().catalogue.read(read_domains, user_id, list_id)), user_id)


def wait_for_search(query: str) -> None:
    """Wait if a search query names lists with many domains, as in `tents list:Shops`."""
    filters = SearchWords.parse(query).filters
    lists = [filter_.value for filter_ in filters if filter_.name == LIST_FILTER]
    if lists and (user := current_user()):
        wait_if_many(services().catalogue.read(count_listed_domains, user.id, lists), user.id)


def wait_if_many(domain_count: int, user_id: int) -> None:
    """Wait if a request for this user is about many domains."""
    if domain_count > MAX_SHORT_LIST:
        _wait(user_id)


def wait_if_many_are_sent() -> None:
    """Wait if the request's body may have many domains. Parsing them is already costly."""
    if (request.content_length or 0) > MAX_SHORT_BODY_BYTES:
        _wait(require_user().id)


def _wait(user_id: int) -> None:
    # A user's secret URLs count as another requester. Otherwise, whoever floods one of them would
    # keep her from the page on which she can revoke it.
    is_secret_url = request.endpoint in ALWAYS_OPEN
    take_costly_slot((user_id, is_secret_url))
