"""Build a worker's handlers: the function that runs each kind of job.

When a user asks who advertises for `tarnside.example`, a *check* job pages through the domain's ads
at the configured source: Google's archive, a paid provider or the emulator. Other jobs search the
same source for countries, details, profiles and names. The rest download previews (the ads'
pictures and scripts), or send notifications.

Each handler is an ordinary function of its package, with this worker's clients and limits bound.
"""

from collections.abc import Iterator, Mapping
from datetime import timedelta
from functools import partial

from ppcfetch.ad_content.countries import read_countries
from ppcfetch.ad_content.details import read_details, read_many_details
from ppcfetch.ad_content.picture_cache import PictureCache
from ppcfetch.ad_content.previews import SAVE_BATCH_SIZE, PreviewAccess, read_previews
from ppcfetch.ad_content.profile import read_profile
from ppcfetch.ad_content.request import COUNTRIES, DETAILS, PREVIEWS, PROFILE
from ppcfetch.ad_content.summary import finish_check
from ppcfetch.archive.ad import PreviewKind
from ppcfetch.archive.client import ArchiveClient
from ppcfetch.archive.only_country import allowed_placements
from ppcfetch.archive.pace import RequestKind
from ppcfetch.archive.postgres.control_history import PostgresControlHistory
from ppcfetch.archive.postgres.failing_hosts import HostFailures
from ppcfetch.archive.preview.client import PreviewClient
from ppcfetch.archive.rate_limit.polite import PoliteRateLimiter
from ppcfetch.archive.sources.source import Feature, Source
from ppcfetch.checks.billing.meter import Meter
from ppcfetch.checks.lifecycle.check import CHECK_JOB
from ppcfetch.checks.paging.billing import Provider
from ppcfetch.checks.paging.fetch_page import ArchiveAccess
from ppcfetch.checks.paging.postgres.history import read_history
from ppcfetch.checks.paging.postgres.page_write import PostgresPages
from ppcfetch.checks.paging.run_job import run_job
from ppcfetch.errors import ConfigurationError
from ppcfetch.name_search.job import fetch_suggestions
from ppcfetch.name_search.request import SUGGESTIONS
from ppcfetch.notifications.delivery import NotificationSender, send_notification
from ppcfetch.notifications.due import MESSAGE
from ppcfetch.queue.postgres.kinds import JobStepStore
from ppcfetch.queue.worker_ports import Handler, JobRun
from ppcfetch.settings import Settings
from ppcfetch.wiring.addresses import find_source
from ppcfetch.wiring.connections import open_client
from ppcfetch.wiring.origin import with_database_country
from ppcfetch.wiring.pacing import Limiters, build_pace_limits
from ppcfetch.wiring.worker_tools import Tools, preview_slots, rate_limiters, search_gate


def build_handlers(tools: Tools) -> Mapping[str, Handler]:
    """Return the handler for each built-in kind of job."""
    settings = tools.settings
    source = find_source(settings)
    _require_usable_source(settings, source)
    limiters = rate_limiters(tools)
    archive, access = _open_archive(tools, source, limiters[RequestKind.SEARCHES])
    search_handlers = {
        CHECK_JOB: _check_handler(tools, source, access),
        **_content_handlers(tools, source, archive, access),
    }

    # A database may be restricted to one country, which then applies to every search.
    handlers: dict[str, Handler] = {}
    for kind, handler in search_handlers.items():
        handlers[kind] = with_database_country(tools.database, archive, tools.clock, handler)

    handlers[PREVIEWS] = partial(
        read_previews,
        access=_preview_access(tools, limiters),
        steps=tools.steps,
        # The number of a domain's ads whose content is read automatically.
        preview_limit=settings.previews,
    )
    sender = NotificationSender(settings.links_to, settings.mail_server, settings.private_networks)
    handlers[MESSAGE] = partial(
        send_notification, database=tools.database, steps=tools.steps, outlet=sender
    )
    return handlers


def _require_usable_source(settings: Settings, source: Source) -> None:
    if source.is_billed and not settings.is_billed:
        raise ConfigurationError(
            f"`ppcfetch up` uses {source.title}; so that this worker keeps to its plan too, set"
            f" PPCFETCH_SOURCE={source.name}"
        )
    unsupported = [code for code in settings.placements if not source.can_search(code)]
    if unsupported:
        raise ConfigurationError(
            f"PPCFETCH_COUNTRIES: {source.title} cannot search in {', '.join(unsupported)}"
        )


def _open_archive(
    tools: Tools, source: Source, rate_limiter: PoliteRateLimiter
) -> tuple[ArchiveClient, ArchiveAccess]:
    """Return the archive's client, and the rate and spending limits that all searches share."""
    settings = tools.settings
    # Under a rate limit, the gate decides which waiting job may send the next search.
    gate = None
    if settings.requests_per_second:
        gate = search_gate(tools)
    # At a paid provider, the meter counts each search and enforces the spending limits.
    meter = None
    pay = None
    if source.is_billed:
        meter = Meter(tools.database, build_pace_limits(settings), settings.pages_per_day)
        pay = meter.pay

    archive = open_client(
        tools.stack,
        settings,
        tools.addresses.archive,
        rate_limiter,
        connect=tools.connect,
        clock=tools.clock,
        pay=pay,
        control_history=PostgresControlHistory(tools.database),
    )
    # `hurry` makes a provider's client give up slow requests, so that the worker can stop in time.
    tools.stopping.callback(archive.hurry)
    max_wait = settings.limits.lease
    return archive, ArchiveAccess(archive, rate_limiter, tools.clock, max_wait, gate, meter)


def _check_handler(tools: Tools, source: Source, access: ArchiveAccess) -> Handler:
    """Return the handler that pages through a domain's ads."""
    settings = tools.settings
    finish = partial(
        finish_check,
        previews=settings.previews,
        with_countries=False,
        placements=settings.placements,
    )
    read_check_history = partial(read_history, tools.database)
    provider = None
    if source.is_billed:
        ordinary_searches = build_pace_limits(settings).ordinary_searches
        provider = Provider(source.name, read_check_history, ordinary_searches)
    return partial(
        run_job,
        archive=access.archive,
        pages=PostgresPages(tools.database, finish),
        rate_limiter=access.rate_limiter,
        clock=tools.clock,
        max_wait=access.max_wait,
        first_check_limit=settings.ask_above_pages,
        meter=access.meter,
        gate=access.gate,
        read_history=read_check_history,
        provider=provider,
    )


def _content_handlers(
    tools: Tools, source: Source, archive: ArchiveClient, access: ArchiveAccess
) -> dict[str, Handler]:
    """Return the handlers that request countries, ad details, profiles and name suggestions."""
    settings, database, steps = tools.settings, tools.database, tools.steps

    def if_supported(feature: Feature, handler: Handler) -> Handler:
        if source.offers(feature):
            return handler
        return partial(_skip_job, steps=steps)

    details_of_listed_ads = if_supported(
        Feature.DETAILS,
        partial(read_many_details, ad_pages=archive, access=access, database=database, steps=steps),
    )

    def countries(run: JobRun) -> Iterator[object]:
        # A task that lists specific ads ("creatives") reads their details instead of searching.
        if "creatives" in run.lease.job.task:
            return details_of_listed_ads(run)
        return read_countries(
            run,
            access=access,
            database=database,
            steps=steps,
            preview_limit=settings.previews,
            countries=allowed_placements(archive.only_country, settings.placements),
        )

    details = partial(read_details, ad_pages=archive, access=access, steps=steps)
    profile = partial(read_profile, access=access, steps=steps)
    suggestions = partial(
        fetch_suggestions, names=archive, access=access, database=database, steps=steps
    )
    return {
        COUNTRIES: countries,
        DETAILS: if_supported(Feature.DETAILS, details),
        PROFILE: if_supported(Feature.PROFILES, profile),
        SUGGESTIONS: if_supported(Feature.NAME_SEARCH, suggestions),
    }


def _skip_job(run: JobRun, *, steps: JobStepStore) -> Iterator[None]:
    """Finish a job that the source does not support, without a request or a result."""
    steps.save(run, {}, ended=True)
    yield


def _preview_access(tools: Tools, limiters: Limiters) -> PreviewAccess:
    """Return the client and rate limiters for downloading ads' pictures and scripts (previews)."""
    settings = tools.settings
    source = find_source(settings)
    failures = HostFailures(tools.database, tools.clock)
    # Previews come from Google's own hosts (None), unless an emulator or local server has them.
    preview_url = source.preview_address
    if preview_url:
        preview_url = tools.addresses.archive
    client = PreviewClient(
        preview_url,
        proxies=settings.parsed_proxies,
        connect=tools.connect,
        on_extra=limiters[RequestKind.PICTURES].charge,
        pictures=PictureCache(tools.database).get,
        on_response=failures.answered,
        on_failure=failures.failed,
    )
    tools.stack.callback(client.close)

    time_per_batch = timedelta(0)
    if settings.pictures_per_second:
        time_per_batch = timedelta(seconds=SAVE_BATCH_SIZE / settings.pictures_per_second)
    return PreviewAccess(
        previews=client,
        rate_limiters={
            PreviewKind.IMAGE: limiters[RequestKind.PICTURES],
            PreviewKind.PAGE: limiters[RequestKind.PICTURES],
            PreviewKind.SCRIPT: limiters[RequestKind.SCRIPTS],
        },
        pause=time_per_batch,
        database=tools.database,
        clock=tools.clock,
        max_wait=settings.limits.lease / 2,
        slots=preview_slots(settings),
    )
