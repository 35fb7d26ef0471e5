"""What the site needs to know about where it runs."""

from dataclasses import dataclass, field
from datetime import timedelta
from urllib.parse import urlsplit

from ppcfetch.accounts.registration import Registration
from ppcfetch.archive.sources import GOOGLE
from ppcfetch.archive.sources.source import Source
from ppcfetch.fetching.refresh.fetch import WalkScope
from ppcfetch.settings import Settings
from ppcfetch.wiring.addresses import (
    EXAMPLES,
    PUBLIC_ARCHIVE,
    find_source,
    is_loopback,
    secret_key,
)

LOOPBACK = ("localhost", "127.0.0.1", "[::1]")


@dataclass(frozen=True, slots=True)
class SiteConfig:
    """The site's own settings."""

    secret_key: str = field(repr=False)
    https: bool = False
    trusted_hosts: tuple[str, ...] = ()
    """Accepted Host headers; empty accepts all."""
    proxy_hops: int = 0
    """How many proxies in front of the site set forwarded headers."""
    address: str = "http://localhost"
    """Where people open the site, for links in mail."""
    registration: Registration = Registration()  # noqa: RUF009 - frozen
    signed_in_only: bool = False
    """Whether pages can only be read by people who are signed in."""
    public: bool = True
    """Whether strangers see which domains were looked up here."""
    stale_window: timedelta = timedelta(hours=24)
    reach: WalkScope = field(default_factory=WalkScope)
    session_length: timedelta = timedelta(days=14)
    limiter_storage: str = field(default="memory://", repr=False)
    archive_site: str | None = None
    """The archive's own website, if there is one to link to."""
    invented: bool = False
    """The archive is an emulator."""
    examples: tuple[str, ...] = ()
    """Domains that the start page suggests."""
    fetches_at_once: int = 20
    """Active fetches that a person may have."""
    pages_per_day: int | None = None
    """Pages of the archive that a person may have read, None for no limit."""
    contact: str | None = None
    """Where people write to who want a name removed."""
    sends_mail: bool = False
    metrics_token: str | None = field(default=None, repr=False)
    """What a monitoring system must send to read the metrics; None if nobody may."""
    schedule_every: timedelta | None = timedelta(days=1)
    """The age at which watched domains are refreshed automatically, if they are."""
    previous_secret_key: str | None = field(default=None, repr=False)
    source: Source = GOOGLE
    """Where the ads come from, and what can be asked there."""
    ask_above_pages: int | None = None
    """The pages after which a first check waits for consent, if it does."""
    is_public_as_demo: bool = False
    """Whether `public` was not chosen, but follows from the emulator."""
    source_problem: str = ""
    """Why nothing is checked: a drill, or a source with the wrong kind of ads."""
    source_advice: str = ""
    previews: int = 2_000
    """The most ads of a domain that are read unasked."""
    is_drill: bool = False
    outdated: str = ""
    """Why this release is too old for the schema, and serves no pages."""
    only_country: str | None = None
    """The database's country; None for all countries."""

    @property
    def prefix(self) -> str:
        """The path that a proxy serves the site under, such as `/ads`; mostly empty."""
        return urlsplit(self.address).path.rstrip("/")

    @property
    def accepted_keys(self) -> list[str]:
        """The keys whose signatures count; the last one signs."""
        return [key for key in (self.previous_secret_key, self.secret_key) if key is not None]


def config_of(settings: Settings, limiter_storage: str) -> SiteConfig:
    """Return the site's settings.

    A site that listens on loopback only and names no hosts accepts only loopback names, so that
    no page from elsewhere can reach it under another name.
    """
    source = find_source(settings)
    invented = source.is_invented
    token, previous = settings.metrics_token, settings.previous_secret_key
    named = tuple(filter(None, map(str.strip, settings.trusted_hosts.split(","))))
    return SiteConfig(
        secret_key=secret_key(settings),
        previous_secret_key=previous.get_secret_value() if previous else None,
        https=settings.https,
        trusted_hosts=named or _own_names(settings.host),
        proxy_hops=settings.proxy_hops,
        address=settings.links_to,
        registration=Registration.parse(settings.registration),
        signed_in_only=settings.readers == "signed-in",
        public=invented if settings.public is None else settings.public,
        stale_window=settings.stale_after,
        reach=settings.reach,
        limiter_storage=limiter_storage,
        archive_site=None if invented else PUBLIC_ARCHIVE,
        invented=invented,
        examples=EXAMPLES if invented else (),
        fetches_at_once=settings.fetches_at_once,
        pages_per_day=settings.pages_per_day,
        contact=settings.contact,
        sends_mail=settings.mail_server is not None,
        metrics_token=token.get_secret_value() if token else None,
        schedule_every=settings.schedule_every,
        source=source,
        ask_above_pages=settings.ask_above_pages,
        is_public_as_demo=invented and settings.public is None,
        previews=settings.previews,
    )


def _own_names(host: str) -> tuple[str, ...]:
    """Return the names of a site that listens only for its own machine; none for any other."""
    return (*LOOPBACK, f"[{host}]" if ":" in host else host) if is_loopback(host) else ()
