"""An agency's clients and their rivals, in an archive and on a calendar that the test moves."""

from dataclasses import dataclass, field
from datetime import UTC, datetime, time, timedelta

from tests.browser.walk_throughs import BUSY
from tests.e2e.deployment import Deployment
from tests.e2e.loopback import ask
from tests.support.waiting import wait_until

CLIENTS = {
    "Tern Boots": ("tern-boots.example", "wren-wool.example", "puffin-clogs.example"),
    "Dunlin Tea": ("dunlin-tea.example", "heron-pans.example", "stork-cups.example"),
    "Avocet Bikes": ("avocet-bikes.example", "rook-spokes.example", "ibis-wheels.example"),
}
"""For each list its client, and then the rivals."""

_CHECKED = f"""
SELECT NOT EXISTS (
    {BUSY}
    UNION ALL SELECT FROM wording_queue JOIN list_domains USING (domain)
    UNION ALL SELECT FROM event_queue WHERE retry_at IS NULL OR task IN ('activity', 'summary')
    UNION ALL SELECT FROM list_domains LEFT JOIN domains USING (domain)
        WHERE (attempted_at > now() - interval '1 day') IS NOT true
)
"""  # noqa: S608 - our own statement


def owner_of(domain):
    return f"{domain.removesuffix('.example').replace('-', ' ').title()} Ltd"


def last_month(week, days=0, hour=20):
    """Return a time some days after last month's first, second or third Monday."""
    first = (datetime.now(UTC).date().replace(day=1) - timedelta(days=1)).replace(day=1)
    day = first + timedelta(weeks=week - 1, days=-first.weekday() % 7 + days)
    return datetime.combine(day, time(hour), UTC)


@dataclass
class Market:
    """Who advertises what. Each running headline gets a fresh ad before every round of checks."""

    deployment: Deployment
    running: dict[tuple[str, str], str] = field(default_factory=dict)
    """The advertiser of each domain and headline."""

    def start(self, domain, headline, advertiser=None):
        self.running[domain, headline] = advertiser or owner_of(domain)

    def stop(self, domain, headline):
        del self.running[domain, headline]

    def take_down(self, domain):
        self.running = {key: name for key, name in self.running.items() if key[0] != domain}
        self._tell("removals", target=domain)

    def show_ads(self, when):
        for (domain, headline), advertiser in self.running.items():
            ad = {"domain": domain, "advertiser": advertiser, "headline": headline}
            self._tell("ads", **ad, shown_at=when.isoformat())

    def set_clock(self, when):
        self.deployment.query(
            "UPDATE simulated.clock SET ahead = %s - pg_catalog.now() RETURNING 1", when
        )

    def settle(self):
        wait_until(lambda: self.deployment.one(_CHECKED), describe="all lists are checked and read")

    def go_to(self, when):
        """Let the days pass, and wait for the checks that become due by themselves."""
        self.show_ads(when - timedelta(days=1))
        self.set_clock(when)
        self.settle()

    def _tell(self, what, **body):
        ask(
            f"{self.deployment.archive}/_emulator/{what}", method="POST", json=body
        ).raise_for_status()
