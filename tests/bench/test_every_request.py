"""What each page, file, API call and assistant's tool costs, against the earlier release.

It is measured on the used site and on a tenth of it, signed out and signed in, with the caches of
the application empty. Among so many short measurements, some are slow by chance. So a request that
seems slow is measured again in a later pass, with new processes and more pairs. It counts as slower
only if it is so in every pass.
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
PAIRS_OF_PASSES = (3, 7, 21)


def requests_on(site):
    """Return all requests by name."""
    requests = {}
    for address in addresses_on(site):
        requests[f"signed out {address}"] = Request(address, is_first_view=True)
        headers = credentials_for(address)
        requests[f"signed in {address}"] = Request(address, headers, is_first_view=True)

    key = site.services.keys.create(1, "assistant", may_request=True)
    assistant = Assistant(site, key)
    for domain in (DOMAINS[0], DOMAINS[29]):
        tools = questions(domain, list_id=1)
        assert tools.keys() == TOOLS.keys()
        for tool, (arguments, _api_calls) in tools.items():
            assistant.ask(tool, **arguments)  # A refusal would have the status 200 too.
            call = tool_call(tool, **arguments)
            request = Request("/mcp", assistant.headers, call, is_first_view=True)
            requests[f"the tool {tool} {arguments}"] = request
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
    costs, suspects = {}, list(requests)
    for pairs in PAIRS_OF_PASSES:
        with open_releases(earlier_source, database_url, redis_url) as releases:
            for name in suspects:
                cost = releases.compare(requests[name], pairs=pairs, warm_ups=1)
                assert max(cost.statuses) < 500, name
                if cost.earlier_statuses == {404} and cost.statuses != {404}:
                    print(f"{size}, new: {cost.ms:.1f} ms for {name}")
                    continue
                assert cost.statuses == cost.earlier_statuses, name
                print(f"{size}, {pairs} pairs: {cost} for {name}")
                costs[name] = cost
        # In a short series, one disturbed request of the earlier release could hide a loss.
        suspects = []
        for name, cost in costs.items():
            if max(cost.ratio, cost.ratio_of_fastest) > LIMIT:
                suspects.append(name)

    slower = [name for name in suspects if costs[name].ratio > LIMIT]
    mean = geometric_mean(cost.ratio for cost in costs.values())
    print(f"{size}: {len(costs)} requests take {mean:.2f} times the CPU on average")
    for name in slower:
        print(f"{size}, SLOWER: {costs[name]} for {name}")
    return slower
