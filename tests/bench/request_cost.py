"""The CPU time of a request, in the site and its PostgreSQL processes together.

`open_releases` starts this file as a program twice: with the code of the earlier release, and with
this checkout's. Both serve the same database. They answer each request right after one another, so
that whatever slows the machine slows both.
"""

import gc
import json
import logging
import os
import subprocess
import sys
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import asdict, dataclass, field
from pathlib import Path
from statistics import median
from time import process_time

import structlog

from tests.support.logins import as_login
from tests.support.site import open_test_site
from tests.support.source import ROOT
from web.domain_page.cache import PageCache
from web.domain_page.polling import SharedProgress
from web.http.visitor import cookie_name

_BACKENDS = """
SELECT pid FROM pg_stat_activity
WHERE datname = current_database() AND backend_type = 'client backend' AND usename <> user
"""


@dataclass(frozen=True)
class Request:
    path: str
    headers: dict[str, str] = field(default_factory=dict)
    body: dict | None = None
    """The JSON of a POST request."""
    is_first_view: bool = False
    """Whether the site's caches are emptied before the request."""


@dataclass(frozen=True)
class Comparison:
    """The medians of several pairs of requests."""

    ratio: float
    ratio_of_fastest: float
    """Not a median: it compares the fastest request of each release."""
    ms: float
    earlier_ms: float
    statuses: set[int]
    earlier_statuses: set[int]

    def __str__(self):
        return f"{self.ratio:.2f} times the CPU ({self.ms:.1f} against {self.earlier_ms:.1f} ms)"


def with_session(token):
    return {"Cookie": f"{cookie_name(https=False)}={token}"}


def with_key(key):
    return {"Authorization": f"Bearer {key}"}


def series_lengths(rounds):
    """Return the rounds of a measurement, and of the one that replaces it if it misses its limit.

    A shared machine's speed can halve within seconds. That can spoil a short series, but hardly a
    long one.
    """
    return rounds, 3 * rounds


def cpu_of(site, action):
    """Return the milliseconds that an action takes here and in the site's database processes."""

    def backends():
        found = {}
        for (pid,) in site.run(_BACKENDS):
            with suppress(FileNotFoundError, ProcessLookupError):
                found[pid] = int(Path(f"/proc/{pid}/schedstat").read_text().split()[0]) / 1e6
        return found

    before, began = backends(), process_time()
    action()
    own = 1000 * (process_time() - began)
    return own + sum(spent - before.get(pid, 0) for pid, spent in backends().items())


def empty_caches(site):
    catalogue = site.services.catalogue
    site.app.extensions["ppcfetch.pages"] = PageCache(catalogue)
    site.app.extensions["ppcfetch.progress"] = SharedProgress(catalogue.state)


class Releases:
    """The processes of the earlier release and of this checkout."""

    def __init__(self, earlier, ours):
        self._earlier, self._ours = earlier, ours

    def compare(self, request, *, pairs, warm_ups):
        """Send a request to both releases several times. They take turns to go first."""
        earlier, ours = [], []
        order = [(self._earlier, earlier), (self._ours, ours)]
        for _ in range(warm_ups + pairs):
            for process, answers in order:
                print(json.dumps(asdict(request)), file=process.stdin, flush=True)
                line = process.stdout.readline()
                assert line, f"the site has ended at {request.path}"
                answers.append(json.loads(line))
            order.reverse()
        earlier_times = [answer["ms"] for answer in earlier[warm_ups:]]
        times = [answer["ms"] for answer in ours[warm_ups:]]
        return Comparison(
            ratio=median(new / old for new, old in zip(times, earlier_times, strict=True)),
            ratio_of_fastest=min(times) / min(earlier_times),
            ms=median(times),
            earlier_ms=median(earlier_times),
            statuses={answer["status"] for answer in ours},
            earlier_statuses={answer["status"] for answer in earlier},
        )

    def over_limits(self, title, limits, *, pairs, warm_ups):
        """Print the cost of each `(name, request, limit)`; return the ratios above their limits."""
        over = {}
        for name, request, limit in limits:
            for length in series_lengths(pairs):
                cost = self.compare(request, pairs=length, warm_ups=warm_ups)
                assert cost.statuses == cost.earlier_statuses == {200}, name
                if cost.ratio <= limit:
                    break
            print(f"\n{title}, {name}: {cost}; the limit is {limit}")
            if cost.ratio > limit:
                over[name] = cost.ratio
        return over


@contextmanager
def open_releases(earlier_source, database_url, redis_url):
    """Yield both releases' sites on these servers."""
    as_login(database_url, "site")  # Otherwise both would create the login at the same moment.
    with ExitStack() as stack:
        processes = []
        for source in (earlier_source, ROOT):
            process = subprocess.Popen(
                [sys.executable, "-P", __file__, database_url, redis_url],
                env=os.environ | {"PYTHONPATH": str(source), "PYTHONHASHSEED": "0"},
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                text=True,
            )
            processes.append(stack.enter_context(process))
            stack.callback(process.kill)
        yield Releases(*processes)


def _answer(site, request):
    if request.is_first_view:
        empty_caches(site)
    for limiter in site.app.extensions["limiter"]:
        limiter.reset()
    browser, answer = site.app.test_client(use_cookies=False), {}

    def send():
        if request.body is None:
            response = browser.get(request.path, headers=request.headers)
        else:
            response = browser.post(request.path, headers=request.headers, json=request.body)
        answer["status"] = response.status_code

    answer["ms"] = cpu_of(site, send)
    return answer


def _serve(database_url, redis_url):
    """Read one request from each line of the input, and print its status and CPU time."""
    structlog.configure(
        wrapper_class=structlog.make_filtering_bound_logger(logging.ERROR),
        logger_factory=structlog.PrintLoggerFactory(sys.stderr),
    )
    with open_test_site(database_url, redis_url) as site:
        gc.freeze()  # Otherwise a request that happens to collect all garbage takes far longer.
        for line in sys.stdin:
            print(json.dumps(_answer(site, Request(**json.loads(line)))), flush=True)


if __name__ == "__main__":
    _serve(*sys.argv[1:])
