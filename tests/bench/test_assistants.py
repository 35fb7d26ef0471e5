"""What an assistant's tool costs beyond the API calls that would answer the same question.

Both are sent in turn, for a domain of 300 ads and for one of two million. The figures are median
CPU times of the site and PostgreSQL. `request_check` is timed for a domain that is up to date.
"""

from functools import partial
from operator import sub
from statistics import median

import pytest

from ppcfetch.domains.domain_name import DomainName
from tests.bench.huge import HUGE, SMALL
from tests.bench.request_cost import cpu_of, series_lengths
from tests.bench.test_pages import site  # noqa: F401 - a fixture
from tests.support.assistant import Assistant
from tests.support.site import ADA

ROUNDS, WARM_UP = 9, 2
MAX_EXTRA_MS = 30


def questions(domain, list_id):
    """Return each tool's arguments, and the API calls that give the same facts."""
    about, week = f"GET /domains/{domain}", f"GET /lists/{list_id}?period=last-week"
    return {
        "get_domain": ({"domain": domain}, [about, week]),
        "list_ads": ({"domain": domain, "shown": "active"}, [about]),
        "search": (
            {"query": f"jackets domain:{domain}"},
            [f"GET /search?q=jackets+domain:{domain}&limit=100"],
        ),
        "list_lists": ({}, ["GET /lists"]),
        "get_list": ({"list_id": list_id}, [week]),
        "get_news": ({"list_id": list_id}, [f"GET /news?list={list_id}"]),
        "request_check": ({"domain": domain}, [f"POST /domains/{domain}/checks"]),
    }


def call_api(assistant, calls):
    for method, path in map(str.split, calls):
        response = assistant.browser.open(
            f"/api/v1{path}", method=method, headers=assistant.headers
        )
        assert response.status_code == 200, path


def time_in_turn(site, ask_tool, ask_api, rounds):  # noqa: F811 - not the fixture
    """Return the CPU times of a tool and of its API calls, in milliseconds."""
    tool_times, api_times = [], []
    for _round in range(WARM_UP + rounds):
        tool_times.append(cpu_of(site, ask_tool))
        api_times.append(cpu_of(site, ask_api))
        for limiter in site.app.extensions["limiter"]:
            limiter.reset()
    return tool_times[WARM_UP:], api_times[WARM_UP:]


@pytest.mark.parametrize("domain", [SMALL, HUGE])
def test_each_tool_against_the_api_calls_behind_it(site, domain):  # noqa: F811 - the fixture
    for limiter in site.app.extensions["limiter"]:
        limiter.reset()
    assistant = Assistant.of(site, ADA, may_request=True)
    list_id = site.services.lists.create(ADA.id, domain, [DomainName(domain)])

    extra = {}
    for tool, (arguments, calls) in questions(domain, list_id).items():
        ask_tool = partial(assistant.ask, tool, **arguments)
        ask_api = partial(call_api, assistant, calls)
        for rounds in series_lengths(ROUNDS):
            tool_times, api_times = time_in_turn(site, ask_tool, ask_api, rounds)
            extra[tool] = median(map(sub, tool_times, api_times))
            if extra[tool] <= MAX_EXTRA_MS:
                break
        tool_ms, api_ms = median(tool_times), median(api_times)
        print(f"\nassistants, {tool} for {domain}: {tool_ms:.1f} against {api_ms:.1f} ms")
    assert {tool: ms for tool, ms in extra.items() if ms > MAX_EXTRA_MS} == {}
