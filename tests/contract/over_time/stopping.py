"""Users who stop a check or give up a list midway, for tests and for the benchmark of searches."""

from datetime import timedelta

from tests.contract.over_time.shops import Account
from tests.contract.over_time.slow_provider import Workers

SHOP = "shop.example"
MINUTE = timedelta(minutes=1)


def call_api(person, method, path, **body):
    key = {"Authorization": f"Bearer {person.key}"}
    return person.site.visitor().open(f"/api/v1{path}", method=method, headers=key, json=body)


def create_list(site, person, domains, name="Shops"):
    """Send the form with any price accepted; return the list's address."""
    person.post("/lists", name=name, domains="\n".join(domains), max_searches=100_000)
    return f"/lists/{site.postgres.lists.named(person.id, name)}"


def read_until_page(site, workers, page):
    """Work until the provider has billed this many more searches. The last is still unanswered."""
    billed = site.billed
    workers.run(until=lambda: site.billed >= billed + page)


def look_up_until_page(site, *, ads, page):
    site.shops[SHOP] = [Account(ads, running=50)]
    workers = Workers(site)
    site.press(SHOP)
    read_until_page(site, workers, page)
    return workers


def pause(site, workers, length):
    """Let the workers run, and the rest of the time pass."""
    took = workers.run(seconds=length.total_seconds())
    site.worker.passes(max(length - took, timedelta(0)))


def delete_list_while_adding(site, rivals):
    """Add rivals through the API, and delete the list before their checks are queued."""
    address = create_list(site, site.ada, ["ads-7.example"])
    site.worker.work()
    imports = site.site.services.imports
    ask = imports.request_checks

    def delete_and_ask(domains, options):
        assert call_api(site.ada, "DELETE", address).status_code == 204
        return ask(domains, options)

    imports.request_checks = delete_and_ask
    try:
        assert call_api(site.ada, "PATCH", address, add_rivals=rivals).status_code == 404
    finally:
        del imports.request_checks
