"""What each page, file, API call and assistant's tool costs, against the earlier release.

It is measured on the used site and on a tenth of it, signed out and signed in, with the caches of
the application empty. Among so many short measurements, some are slow by chance. So a request that
seems slow is measured again with more pairs, and counts as slower only if it is so every time.
"""

from statistics import geometric_mean

from tests.bench.request_cost import Request, open_releases
from tests.bench.test_assistants import questions
from tests.bench.test_routes import store_styles
from tests.bench.used_site.addresses import addresses_on, credentials_for
from tests.bench.used_site.market import DOMAINS
from tests.support.assistant import Assistant, tool_call
from tests.support.site import open_test_site
from web.assistants.tools import TOOLS

LIMIT = 1.1
PAIRS_OF_ATTEMPTS = (2, 6, 20)


def requests_on(site):
    """Return all requests by name."""
    requests = {}
    for address in addresses_on(site):
        requests[f"signed out {address}"] = Request(address, is_first_view=True)
        headers = credentials_for(address)
        requests[f"signed in  {address}"] = Request(address, headers, is_first_view=True)

    key = site.services.keys.create(1, "assistant", may_request=True)
    assistant = Assistant(site, key)
    for domain in (DOMAINS[0], DOMAINS[29]):
        tools = questions(domain, list_id=1)
        assert tools.keys() == TOOLS.keys()
        for tool, (arguments, _api_calls) in tools.items():
            assistant.ask(tool, **arguments)  # A refusal would have the status 200 too.
            call = tool_call(tool, **arguments)
            request = Request("/mcp", assistant.headers, call, is_first_view=True)
            requests[f"tool       {tool} {arguments}"] = request
    return requests


def test_on_the_small_site(tenth_of_site, guarded_source, redis_url):
    assert find_slower("small", tenth_of_site, guarded_source, redis_url) == []


def test_on_the_large_site(used_site, guarded_source, redis_url):
    assert find_slower("large", used_site, guarded_source, redis_url) == []


def find_slower(size, database_url, earlier_source, redis_url):
    """Print the cost of each request, and return the names of those above the limit."""
    with open_test_site(database_url, redis_url) as site:
        store_styles(site)
        requests = requests_on(site)

    print()
    ratios, slower = [], []
    with open_releases(earlier_source, database_url, redis_url) as releases:
        for name, request in requests.items():
            warm_ups = 1
            for pairs in PAIRS_OF_ATTEMPTS:
                cost = releases.compare(request, pairs=pairs, warm_ups=warm_ups)
                is_new = cost.earlier_statuses == {404} != cost.statuses
                if is_new or cost.ratio <= LIMIT:
                    break
                warm_ups = 0
            assert max(cost.statuses) < 500, name
            if is_new:
                print(f"{size}   new {cost.ms:7.1f} ms {name}")
                continue
            assert cost.statuses == cost.earlier_statuses, name
            print(f"{size} {cost.ratio:5.2f} {cost.ms:7.1f} ms {name}")
            ratios.append(cost.ratio)
            if cost.ratio > LIMIT:
                slower.append(f"{name}: {cost}")

    print(f"{size}: {len(ratios)} requests take {geometric_mean(ratios):.2f} times the CPU;")
    print(f"{len(slower)} take over {LIMIT} times as much", *slower, sep="\n")
    return slower
