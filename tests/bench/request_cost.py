"""Write the status and CPU time of one GET request as JSON. It runs with any release's code."""

import json
import logging
import sys
from pathlib import Path
from statistics import median

import structlog

from tests.bench.test_offers import cpu_of
from tests.support.site import ADA, open_test_site


def measure(site, path, rounds):
    client = site.signed_in()
    key = site.services.keys.create(ADA.id, "bench", may_request=False)
    headers = {"Authorization": f"Bearer {key}"} if path.startswith("/api/") else {}
    for limiter in site.app.extensions["limiter"]:
        limiter.enabled = False
    statuses = set()

    def request():
        statuses.add(client.get(path, headers=headers).status_code)

    times = [cpu_of(site, request) for _ in range(2 * rounds)]  # The first half is a warm-up.
    site.run("DELETE FROM api_keys")
    return {"status": max(statuses), "ms": median(times[rounds:])}


if __name__ == "__main__":
    database_url, redis_url, output, rounds, *paths = sys.argv[1:]
    structlog.configure(wrapper_class=structlog.make_filtering_bound_logger(logging.ERROR))
    with open_test_site(database_url, redis_url) as site:
        costs = {path: measure(site, path, int(rounds)) for path in paths}
    Path(output).write_text(json.dumps(costs), "utf-8")
