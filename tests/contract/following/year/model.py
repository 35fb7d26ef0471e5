"""What the archive holds and what people must be told, in plain Python without product code.

Days are numbers. `moment` orders what happens within a day.
"""

from dataclasses import dataclass, field, replace
from random import Random
from zlib import crc32

from tests.contract.following.year.alert import SUSPECT, Alert

DOMAINS = ("alder.example", "birch.example", "cedar.example", "maple.example")
STRANGERS = ("Summit Deals", "Harbor Media", "Quartz Ads", "Violet Agency")
PEOPLE = ("ada", "bob", "olga")
OPERATOR = "olga"
ACTIVE, RECENT = 30, 7


def owner_of(domain):
    return f"{domain.partition('.')[0].title()} Ltd"


def id_of(advertiser):
    return f"AR{crc32(advertiser.encode()):020}"


def target_of(name):
    return name if name in DOMAINS else id_of(name)


ADVERTISERS = {id_of(name): name for name in (*STRANGERS, *map(owner_of, DOMAINS))}
TARGETS = (*DOMAINS, *ADVERTISERS)
BRAND = DOMAINS[0]


@dataclass(frozen=True)
class Ad:
    number: int
    advertiser: str
    first: int
    last: int
    late: int = 0
    """Days until the archive lists it."""


class Archive:
    """The truth: all ads of all time, of which a check sees those that have begun."""

    def __init__(self, seed):
        self.ads = {domain: [] for domain in DOMAINS}
        chance = Random(seed)
        for domain in DOMAINS[:-1]:
            self.start(domain, owner_of(domain), -50, chance.choice((10, 90, 999)))
            for first in chance.sample(range(-40, 365), 16):
                who = chance.choice((owner_of(domain), *STRANGERS[:2]))
                self.start(domain, who, first, chance.randrange(60), late=chance.choice((0, 0, 3)))

    def start(self, domain, advertiser, first, days, *, late=0):
        number = sum(map(len, self.ads.values())) + 1
        self.ads[domain].append(Ad(number, advertiser, first, first + days, late))

    def listed(self, domain, today):
        """Return what a check finds today, the last shown first."""
        ads = [
            ad
            for name in DOMAINS
            for ad in self.ads[name]
            if domain in {name, id_of(ad.advertiser)} and ad.first + ad.late <= today
        ]
        return sorted(
            (replace(ad, last=min(ad.last, today)) for ad in ads), key=lambda ad: -ad.last
        )


@dataclass(frozen=True)
class Check:
    """A complete check. Each new ad and advertiser belongs to exactly one."""

    moment: int
    day: int
    new: int
    newcomers: set[str]
    ads: dict[int, Ad]

    @classmethod
    def after(cls, before, moment, day, ads):
        known, then = (before.ads, before.day) if before else ({}, day)
        new = {ad for ad in ads.values() if ad.number not in known and ad.first > then - RECENT}
        earlier = {ad.advertiser for ad in ads.values() if ad not in new}
        return cls(moment, day, len(new), {ad.advertiser for ad in new} - earlier, ads)


@dataclass
class Domain:
    """What checks have brought to light."""

    ads: dict[int, Ad] = field(default_factory=dict)
    checks: list[Check] = field(default_factory=list)
    failing: int | None = None
    """The moment of the first failure since then."""
    is_advertiser: bool = False

    def complete(self, moment, today):
        before = self.checks[-1] if self.checks else None
        self.checks.append(Check.after(before, moment, today, dict(self.ads)))
        self.failing = None

    def forget_until(self, day):
        """Without its old checks, the oldest one that is left counts as the first."""
        left = [check for check in self.checks if check.day > day] or self.checks[-1:]
        self.checks = [Check.after(None, one.moment, one.day, one.ads) for one in left[:1]] + left[
            1:
        ]

    def paying(self, check=None):
        """Return the advertisers with active ads at a check, by default the last one."""
        if not self.checks:
            return set()
        day = (check or self.checks[-1]).day
        return {ad.advertiser for ad in self.ads.values() if ad.last > day - ACTIVE}

    def figures(self):
        """Return how many ads are active, new and stored."""
        if not self.checks:
            return None, None, None
        day, ads = self.checks[-1].day, self.ads.values()
        active = sum(ad.last > day - ACTIVE for ad in ads)
        return active, sum(ad.first > day - RECENT for ad in ads), len(ads)

    def news(self, moment):
        """Return the number of new ads since a moment, who has come and who has gone."""
        later = [check for check in self.checks if check.moment > moment]
        if not later:
            return 0, set(), set()
        base = self.checks[max(0, len(self.checks) - len(later) - 1)]
        came = set().union(*(check.newcomers for check in later)) & self.paying()
        came = set() if self.is_advertiser else came
        return sum(check.new for check in later), came, self.paying(base) - self.paying()


@dataclass
class List:
    owner: str
    domains: dict[str, int]
    """With the moment at which each was added, as for watchers."""
    watchers: dict[str, int] = field(default_factory=dict)
    shared: bool = False
    daily: bool = False

    def is_visible_to(self, who):
        return self.shared or self.owner == who


@dataclass
class Subscription:
    who: str
    list_id: int | None
    rhythm: str
    even_if_nothing: bool
    told: int
    """The moment until which everything was told."""
    is_first: bool = True


@dataclass
class Link:
    """A secret link to a report."""

    who: str
    list_id: int
    client: str
    rivals: set[str]
    made: int


class Model:
    """People and what they follow."""

    def __init__(self):
        self.today = 0
        self.days = [0]
        """The day of each moment."""
        self.domains = {name: Domain(is_advertiser=name in ADVERTISERS) for name in TARGETS}
        self.alerts: dict[str, Alert] = {}
        """By owner. All are about `BRAND`."""
        self.read, self.swept = {}, set()
        """Ads with words by target and number, and the keys that a sweep has seen."""
        self.lists: dict[int, List] = {}
        self.watches = {who: {} for who in PEOPLE}
        self.subscriptions: dict[str, Subscription] = {}
        self.links: dict[str, Link] = {}
        """By path."""
        self.disabled = set()
        self.verdicts = {}
        """By domain and advertiser, then by author."""

    def moment(self):
        self.days.append(self.today)
        return len(self.days) - 1

    def moment_before(self, day):
        return sum(one < day for one in self.days) - 1

    def watched_by(self, who):
        """Return a person's domains, each with the moment since which they watch it."""
        ways = list(self.watches[who].items())
        for one in self.lists.values():
            if who in one.watchers and one.is_visible_to(who):
                ways += [(name, max(at, one.watchers[who])) for name, at in one.domains.items()]
        return dict(sorted(ways, reverse=True))

    def wanted_by(self, who):
        if who in self.disabled:
            return set()
        daily = [one.domains for one in self.lists.values() if one.daily and one.owner == who]
        return set(self.watched_by(who)).union(*daily, self.alerted(who))

    def alerted(self, who):
        return {BRAND, *self.alerts[who].checked} if who in self.alerts else set()

    def review(self, who, name):
        """Return what the owner of an alert has said. A domain follows its advertisers."""
        finding = self.alerts[who].findings.get(name)
        said = self.verdicts.get((BRAND, name), {}).get(who) or (finding and finding.review)
        if said or name not in DOMAINS:
            return said or "unknown"
        payers = {self.review(who, ad.advertiser) for ad in self.domains[name].ads.values()}
        return min(payers) if payers and payers.isdisjoint(SUSPECT) else "unknown"

    def plan(self, who):
        suspects = (one for one in self.alerts[who].shown() if self.review(who, one) in SUSPECT)
        self.alerts[who].checked = set(map(target_of, suspects))

    def sweep(self, answered):
        moment = self.moment()
        for who, alert in self.alerts.items():
            for key, ad in reversed(self.read.items()):
                alert.see_ad(ad, moment, is_fresh=key not in self.swept)
            is_enabled = who not in self.disabled
            if is_enabled and answered & {word.lower() for word in alert.words}:
                for name in (*ADVERTISERS.values(), *DOMAINS[1:]):
                    alert.see_name(name, moment)
            if is_enabled or any(one.said == moment for one in alert.findings.values()):
                self.plan(who)
        self.swept = set(self.read)

    def findings_for(self, subscription):
        """Return what a subscription has not heard of its owner's alert."""
        who, told = subscription.who, subscription.told
        since = self.followed_by(subscription).get(BRAND) if subscription.list_id else 0
        if since is None or who not in self.alerts:
            return {}
        news = self.alerts[who].news(0 if subscription.is_first or since > told else told)
        return {name: ads for name, ads in news.items() if self.review(who, name) in SUSPECT}

    def wanted(self):
        return set().union(*map(self.wanted_by, PEOPLE))

    def followed_by(self, subscription):
        if subscription.list_id is None:
            return self.watched_by(subscription.who)
        chosen = self.lists[subscription.list_id]
        return chosen.domains if chosen.is_visible_to(subscription.who) else {}

    def judge(self, who, domain, advertiser, verdict):
        said = self.verdicts.setdefault((domain, advertiser), {})
        said.pop(who, None)
        if verdict:
            said[who] = verdict

    def account(self, who, domain, advertiser):
        """Return whose account an advertiser is for a person. Owners are there first."""
        said = self.verdicts.get((domain, advertiser), {})
        by_name = "own" if advertiser == owner_of(domain) else "unknown"
        return said.get(who) or said.get(OPERATOR) or by_name

    def paying_as(self, account, who, domain):
        paying = self.domains[domain].paying() if domain in DOMAINS else ()
        return {one for one in paying if self.account(who, domain, one) == account}

    def named_by(self, link):
        """Return the domains of a report; none if its link has ended."""
        kept = self.lists.get(link.list_id)
        listed = kept.domains if kept and kept.is_visible_to(link.who) else {}
        named = {
            name for name in (link.client, *link.rivals) if 0 < listed.get(name, 0) < link.made
        }
        return named if link.client in named else set()

    def delete_list(self, list_id):
        del self.lists[list_id]
        self.subscriptions = {
            name: one for name, one in self.subscriptions.items() if one.list_id != list_id
        }

    def delete_person(self, who, seniority):
        """Hand shared lists to the oldest enabled account that uses them. Verdicts stay."""
        self.subscriptions = {
            name: one for name, one in self.subscriptions.items() if one.who != who
        }
        self.watches[who] = {}
        self.alerts.pop(who, None)
        self.links = {path: one for path, one in self.links.items() if one.who != who}
        self.disabled.discard(who)
        for list_id, one in list(self.lists.items()):
            one.watchers.pop(who, None)
            heirs = {each.who for each in self.subscriptions.values() if each.list_id == list_id}
            heirs |= set(one.watchers)
            if one.owner == who and one.shared and heirs:
                one.owner = min(heirs, key=lambda heir: (heir in self.disabled, seniority[heir]))
            elif one.owner == who:
                self.delete_list(list_id)
        for said in self.verdicts.values():
            if who in said:
                said[f"{who} {seniority[who]}"] = said.pop(who)
