"""The site's configuration, derived from the operator's settings at start-up.

Views read it through `web.http.visitor.site()`. The archive is Google's ad archive, which an
emulator replaces in demos and tests. A check is one update of a domain's ads from it.
"""

from dataclasses import dataclass, field, replace
from datetime import timedelta
from typing import TypedDict
from urllib.parse import urlsplit

from ppcfetch.accounts.registration import Registration
from ppcfetch.archive.sources import GOOGLE
from ppcfetch.archive.sources.source import Source
from ppcfetch.checks.lifecycle.check import CheckDepth
from ppcfetch.checks.lifecycle.request import CheckLimits
from ppcfetch.settings import Settings
from ppcfetch.settings.access import default_access
from ppcfetch.wiring.addresses import PUBLIC_ARCHIVE, find_source, is_loopback
from ppcfetch.wiring.demo_shops import EXAMPLE_DOMAINS
from ppcfetch.wiring.site_security import secret_key

LOOPBACK_NAMES = ("localhost", "127.0.0.1", "[::1]")


class SiteAccess(TypedDict):
    """The fields of `SiteConfig` that say what a visitor without an account may do."""

    registration: Registration
    signed_in_only: bool
    public: bool


@dataclass(frozen=True, slots=True)
class SiteConfig:
    """The settings that views, templates and request hooks need."""

    secret_key: str = field(repr=False)
    https: bool = False
    trusted_hosts: tuple[str, ...] = ()
    """Accepted Host headers; empty accepts all."""
    proxy_hops: int = 0
    """How many proxies in front of the site set forwarded headers."""
    address: str = "http://localhost"
    """The site's external URL, used for links in e-mails."""
    registration: Registration = Registration()  # noqa: RUF009 - frozen
    signed_in_only: bool = False
    """Whether only signed-in users may read pages."""
    public: bool = True
    """Whether people outside the team may see which domains have been checked here."""
    stale_window: timedelta = timedelta(hours=24)
    """The age at which a domain's last check counts as outdated."""
    depth: CheckDepth = field(default_factory=CheckDepth)
    """How far back in the archive a check reads."""
    session_length: timedelta = timedelta(days=14)
    limiter_storage: str = field(default="memory://", repr=False)
    archive_site: str | None = None
    """The archive's own website, if there is one to link to."""
    invented: bool = False
    """Whether the ads are sample data from the emulator."""
    examples: tuple[str, ...] = ()
    """Domains that the demo suggests looking up."""
    checks_at_once: int = 20
    """The maximum number of concurrent interactive checks per user."""
    pages_per_day: int | None = None
    """How many archive pages a user's requests may use per day; None for no limit."""
    contact: str | None = None
    """The contact for requests to remove a name from the site."""
    sends_mail: bool = False
    metrics_token: str | None = field(default=None, repr=False)
    """The bearer token for `/metrics`; None disables that endpoint."""
    schedule_every: timedelta | None = timedelta(days=1)
    """The interval between automatic checks of watched domains; None disables them."""
    previous_secret_key: str | None = field(default=None, repr=False)
    source: Source = GOOGLE
    """How the archive is read (directly or through a provider), and the features available."""
    ask_above_pages: int | None = None
    """After this many pages, a domain's first check waits for somebody to agree to its cost; None
    if it never does."""
    access_to_real_ads: SiteAccess | None = None
    """Replaces the demo's open access if the database holds real ads; None changes nothing."""
    source_problem: str = ""
    """Why no checks can run, for example because real and sample ads would mix; normally empty."""
    source_advice: str = ""
    """What an operator can do about `source_problem`."""
    previews: int = 2_000
    """The maximum number of ads per domain whose content is downloaded automatically."""
    is_drill: bool = False
    """Whether the database is a copy for a restore rehearsal, which must contact nobody."""
    outdated: str = ""
    """Why this release is too old for the schema and serves no pages; normally empty."""
    is_closed: bool = False
    """Whether nobody gets in, after a restore; see `web.http.after_restore`."""
    only_country: str | None = None
    """The country that the database is restricted to; None for all countries."""

    def without_demo_access(self) -> SiteConfig:
        """Return this configuration without the access that only the demo's defaults allow."""
        return replace(self, **self.access_to_real_ads) if self.access_to_real_ads else self

    @property
    def check_limits(self) -> CheckLimits:
        """The limits on the checks that users request."""
        return CheckLimits(self.stale_window, self.depth, self.checks_at_once, self.pages_per_day)

    @property
    def prefix(self) -> str:
        """The path that a proxy serves the site under, such as `/ads`; usually empty."""
        return urlsplit(self.address).path.rstrip("/")

    @property
    def accepted_keys(self) -> list[str]:
        """The secret keys whose signatures are valid. New signatures use the last key."""
        return [key for key in (self.previous_secret_key, self.secret_key) if key is not None]


def build_site_config(settings: Settings, limiter_storage: str) -> SiteConfig:
    """Build the site's configuration. `limiter_storage` is the URL of the rate limiter's store.

    A site that listens on loopback only and names no hosts accepts only loopback names, so that
    no page from elsewhere can reach it under another name.
    """
    source = find_source(settings)
    invented = source.is_invented
    token, previous_key = settings.metrics_token, settings.previous_secret_key
    hosts = tuple(name.strip() for name in settings.trusted_hosts.split(",") if name.strip())
    return SiteConfig(
        secret_key=secret_key(settings),
        previous_secret_key=previous_key.get_secret_value() if previous_key else None,
        https=settings.https,
        trusted_hosts=hosts or _default_trusted_hosts(settings.host),
        proxy_hops=settings.proxy_hops,
        address=settings.links_to,
        **decide_access(settings, is_demo=invented and not settings.may_be_real),
        access_to_real_ads=decide_access(settings, is_demo=False),
        stale_window=settings.stale_after,
        depth=settings.depth,
        limiter_storage=limiter_storage,
        archive_site=None if invented else PUBLIC_ARCHIVE,
        invented=invented,
        examples=EXAMPLE_DOMAINS if invented else (),
        checks_at_once=settings.fetches_at_once,
        pages_per_day=settings.pages_per_day,
        contact=settings.contact,
        sends_mail=settings.mail_server is not None,
        metrics_token=token.get_secret_value() if token else None,
        schedule_every=settings.schedule_every,
        source=source,
        ask_above_pages=settings.ask_above_pages,
        previews=settings.previews,
    )


def decide_access(settings: Settings, *, is_demo: bool) -> SiteAccess:
    """Return what visitors may do, according to the settings or else their defaults."""
    defaults = default_access(is_demo=is_demo, public=settings.public)
    return SiteAccess(
        registration=Registration.parse(settings.registration or defaults.registration),
        signed_in_only=(settings.readers or defaults.readers) == "signed-in",
        public=defaults.public if settings.public is None else settings.public,
    )


def _default_trusted_hosts(host: str) -> tuple[str, ...]:
    """Return the loopback names if `host` is loopback; otherwise (), which trusts every name."""
    if not is_loopback(host):
        return ()
    is_ipv6 = ":" in host
    return (*LOOPBACK_NAMES, f"[{host}]" if is_ipv6 else host)
