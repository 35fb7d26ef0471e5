"""`ppcfetch fetch`: refresh one domain, and watch it if wanted."""

import sys
import time
from dataclasses import asdict, replace
from functools import partial

import click

from ppcfetch.archive.only_country import country_note
from ppcfetch.archive.postgres.country import country_of_checks
from ppcfetch.archive.postgres.origin import read_origin, require_same_country
from ppcfetch.archive.postgres.quota import read_quota
from ppcfetch.catalogue.reader import Catalogue
from ppcfetch.catalogue.views import DomainPage, DomainSummary
from ppcfetch.catalogue.words import (
    MALFORMED,
    SHRUNK,
    advise_on_check,
    count_ads,
    count_pages,
    describe_changes,
    describe_no_ads,
    describe_scope,
    describe_state,
)
from ppcfetch.cli.earlier_keys import UNSPLIT_FETCH
from ppcfetch.cli.terminal import json_option, print_json, print_rows, printable, progress_bar
from ppcfetch.domains.targets import parse_target
from ppcfetch.errors import NotAllowedNow
from ppcfetch.fetching.refresh.fetch import Fetch, FetchReason, FetchState, WalkScope
from ppcfetch.fetching.refresh.postgres.spending import read_price
from ppcfetch.fetching.refresh.price import describe_price
from ppcfetch.fetching.refresh.request import Request, request_refresh
from ppcfetch.settings import load_settings
from ppcfetch.tracking.shares.cost import describe_rest_price
from ppcfetch.wiring.commands import open_commands
from ppcfetch.words import _, plural

POLL_SECONDS = 0.25


@click.command()
@click.argument("domain")
@click.option("--wait", is_flag=True, help="Watch the fetch to its end, then show who advertises.")
@click.option("--if-stale", is_flag=True, help="Do nothing if the domain is fresh.")
@click.option("--full", is_flag=True, help="Read all of it again, however much is known.")
@click.option("--read-all", is_flag=True, help="Continue a check that has stopped to ask.")
@json_option
def fetch(
    domain: str, *, wait: bool, if_stale: bool, full: bool, as_json: bool, read_all: bool = False
) -> None:
    """Refresh DOMAIN from the archive, or join the fetch that is already reading it.

    In place of DOMAIN, an advertiser's ID (AR...) or its link in the archive reads all its ads.

    With --wait, the exit code is 0 only if the domain was read to its end, or if it is fresh and
    --if-stale was given. It is 1 for an advertiser that the archive does not know.
    """
    settings = load_settings()
    name = parse_target(domain)
    request = Request(
        name,
        FetchReason.COMMAND,
        force=not if_stale,
        window=settings.stale_after,
        reach=replace(settings.reach, full=full),
        gives_consent=read_all or None,
    )
    with open_commands(settings) as services:
        _print_country(services.catalogue, settings.only_country)
        _print_price(services.catalogue, request)
        try:
            result = request_refresh(
                request, fetches=services.fetches, publisher=services.publisher
            )
        except NotAllowedNow as fresh:
            # No person's limit applies here, so freshness is the only reason to refuse.
            if as_json:
                nothing = {"fetch": None, "domain": str(name), "joined": False}
                print_json({**nothing, "reason": str(fresh)})
            else:
                click.echo(f"Nothing to do: {fresh}.")
            return
        if warning := services.catalogue.read(read_origin).warning:
            click.echo(warning, err=True)
        for pool in sorted({pool for _job, pool in result.jobs}):
            if pause := services.pauses.pause_of(pool):
                waits = "it waits until then, or for" if pause.ends_at else "it waits for"
                resume = f"{waits}: ppcfetch resume {pool}"
                click.echo(f"The pool {pool} is paused {pause.told}; {resume}", err=True)
        question = partial(_question, services.catalogue)
        if not wait:
            if asked := question(result.fetch):
                click.echo(asked, err=True)
            _print_requested(result.fetch, joined=result.joined, as_json=as_json)
            return
        if not as_json:
            click.echo(f"If this takes long: ppcfetch explain {name} says why.", err=True)
        ended = _watch(result.fetch, services.catalogue, quiet=as_json)
        if asked := question(ended):
            click.echo(asked, err=True)
        summary = services.catalogue.summary(name)
        state = services.catalogue.state(name)
    _print_ended(ended, summary, state, as_json=as_json)
    sys.exit(ended.state is not FetchState.DONE or state.is_unknown_advertiser)


def _print_country(catalogue: Catalogue, setting: str | None) -> None:
    """Name the only country, if any. Raises: ConfigurationError if the setting is another."""
    country = catalogue.read(country_of_checks, setting)
    require_same_country(country, setting or country)
    if country:
        click.echo(country_note(country), err=True)


def _print_price(catalogue: Catalogue, request: Request) -> None:
    """Say what a provider will bill, if that is more than for an ordinary look-up."""
    if catalogue.read(read_quota) is None:
        return
    page = catalogue.state(request.domain)
    latest = page.latest
    running = latest if latest and latest.state is FetchState.ACTIVE else None
    if latest and latest.needs_consent and latest.finished_at:
        is_kept = request.gives_consent or page.now - latest.finished_at < request.window
        running = latest if is_kept else None
    price = catalogue.read(read_price, request.domain.name, request.reach, running)
    if running and request.gives_consent and price.needs_agreement:
        click.echo(describe_rest_price(running, price), err=True)
    is_new = not running and (request.force or page.freshness.is_stale(page.now, request.window))
    if is_new and price.needs_agreement:
        words = f"This check costs {describe_price(price.estimate, price.unattended)}."
        if price.estimate > price.unattended:
            words = f"This check needs about {price.estimate:,} searches."
            words += f" It stops at {price.unattended:,} to ask."
        click.echo(words, err=True)


def _print_requested(fetch: Fetch, *, joined: bool, as_json: bool) -> None:
    if as_json:
        print_json({"fetch": fetch.id, "domain": str(fetch.domain), "joined": joined})
        return
    state = "has stopped" if fetch.needs_consent else "is running" if joined else "was requested"
    click.echo(f"Fetch {fetch.id} of {fetch.domain} {state}.")
    click.echo(f"To see its progress: ppcfetch explain {fetch.domain}")


def _question(catalogue: Catalogue, fetch: Fetch) -> str:
    """Return what to say if the fetch has ended at its ceiling."""
    if not fetch.needs_consent:
        return ""
    cost = ""
    if catalogue.read(read_quota):
        price = catalogue.read(read_price, fetch.domain.name, WalkScope(), fetch)
        cost = f" {describe_rest_price(fetch, price)}"
    how = f"To read it: ppcfetch fetch {fetch.domain} --read-all"
    return f"The check has stopped at {count_ads(fetch.found)}.{cost} {how}"


def _watch(fetch: Fetch, catalogue: Catalogue, *, quiet: bool) -> Fetch:
    """Follow a fetch until it ends, with a bar on a terminal, and advice if the source fails."""
    bar = progress_bar("{task.fields[progress]}", quiet=quiet)
    advised = {""}
    with bar:
        task = bar.add_task(str(fetch.domain), total=None, progress="queued")
        while fetch.state is FetchState.ACTIVE:
            time.sleep(POLL_SECONDS)
            fetch = catalogue.fetch(fetch.id)
            page = catalogue.state(fetch.domain)
            if (advice := advise_on_check(page)) not in advised:
                advised.add(advice)
                error = page.latest.error if page.latest else None
                why = error or page.waiting.error or page.waiting.pace.sentence
                click.echo(f"ppcfetch: {printable(why)}\n{advice}", file=sys.stderr)
            if fetch.pages:
                total = fetch.total.upper if fetch.total and fetch.total.upper else None
                progress = f"{fetch.pages:,} pages, {fetch.found:,} ads, {fetch.new:,} new"
                done = min(fetch.found, total or fetch.found)
                bar.update(task, total=total, completed=done, progress=progress)
    return fetch


def _print_ended(ended: Fetch, summary: DomainSummary, state: DomainPage, *, as_json: bool) -> None:
    why_none = {"is_unknown": state.is_unknown_advertiser, "is_political": state.is_political}
    if as_json:
        found = {"fetch": asdict(ended) | UNSPLIT_FETCH, "summary": asdict(summary)}
        print_json(found | why_none)
        return
    rows = [
        {"advertiser": name or "name not given", "id": advertiser_id, "ads": ads}
        for advertiser_id, name, ads in summary.advertisers
    ]
    title, empty = f"Who advertises {ended.domain}", "No ads are stored."
    if ended.domain.advertiser_id:
        title = "Ads of the advertiser"
        if ended.state is FetchState.DONE:
            empty = describe_no_ads(**why_none, is_confirmed=state.is_confirmed_advertiser)
    print_rows(rows, as_json=False, title=title, empty=empty)
    click.echo(describe_fetch(ended))
    if ended.warnings:
        click.echo(MALFORMED)
    if ended.shrunk:
        click.echo(SHRUNK)


def describe_fetch(fetch: Fetch, *, is_job_queued: bool = False) -> str:
    """Return in one line where a fetch is, what it reads and what it found."""
    found = f"{count_pages(fetch.pages)}, {count_ads(fetch.found)}, {describe_changes(fetch)}"
    warnings = f", {plural(fetch.warnings, '{} warning', '{} warnings')}" if fetch.warnings else ""
    error = f" ({fetch.error})" if fetch.error else ""
    name = _("Fetch {}").format(fetch.id)
    state = describe_state(fetch, is_job_queued=is_job_queued)
    return f"{name}: {state}; {describe_scope(fetch)}; {found}{warnings}{error}"
