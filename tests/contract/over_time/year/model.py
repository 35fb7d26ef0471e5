"""What the archive holds and what people must be told, in plain Python without product code.

Days are numbers. `moment` orders what happens within a day.
"""

from dataclasses import dataclass, field, replace
from random import Random
from zlib import crc32

from tests.contract.over_time.year.alert import SUSPECT, Alert

DOMAINS = ("alder.example", "birch.example", "cedar.example", "maple.example")
STRANGERS = ("Summit Deals", "Harbor Media", "Quartz Ads", "Violet Agency")
PEOPLE = ("ada", "bob", "olga")
OPERATOR = "olga"
GUARDIAN, PLANNER = "gus", "pia"
"""They watch nothing: one only has a brand alert, the other a list that is checked daily."""
EVERYBODY = (*PEOPLE, GUARDIAN, PLANNER)
YEAR = 365
ACTIVE, RECENT, LATE, LAG = 30, 7, 30, 3
LARGE = DOMAINS[2]
"""It has enough ads for their loss to be doubted."""


def owner_of(domain):
    return f"{domain.partition('.')[0].title()} Ltd"


def id_of(advertiser):
    return f"AR{crc32(advertiser.encode()):020}"


def target_of(name):
    return name if name in DOMAINS else id_of(name)


def wording_of(ad):
    return ad.number if ad.is_original else ad.number % 12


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
    is_original: bool = False
    """Whether no other ad has its wording."""


class Archive:
    """The truth: all ads of all time, of which a check sees those that have begun."""

    def __init__(self, seed):
        self.ads = {domain: [] for domain in DOMAINS}
        self.count, chance = 0, Random(seed)
        for domain in DOMAINS[:-1]:
            self.start(domain, owner_of(domain), -50, chance.choice((10, 90, 999)))
            for first in chance.sample(range(-40, 365), 16):
                who = chance.choice((owner_of(domain), *STRANGERS[:2]))
                self.start(domain, who, first, chance.randrange(60), late=chance.choice((0, 0, 3)))
        for _ in range(20):
            self.start(LARGE, owner_of(LARGE), -50, 1)

    def start(self, domain, advertiser, first, days, **more):
        self.count += 1
        self.ads[domain].append(Ad(self.count, advertiser, first, first + days, **more))

    def resume(self, domain, advertiser, today):
        """Show an advertiser's oldest ad again."""
        for place, ad in enumerate(self.ads[domain]):
            if ad.advertiser == advertiser and ad.last < today:
                self.ads[domain][place] = replace(ad, last=today + 20)
                return

    def take_down(self, domain, today, *, old_ads=0):
        """Remove the ads that have begun, but for some of those that ended a week ago."""
        old = [ad for ad in self.ads[domain] if ad.last < today - RECENT][:old_ads]
        self.ads[domain] = [ad for ad in self.ads[domain] if ad.first > today or ad in old]

    def listed(self, domain, today):
        """Return what a check finds today, the last shown first."""
        ads = [
            ad
            for name in DOMAINS
            for ad in self.ads[name]
            if domain in {name, id_of(ad.advertiser)}
            and ad.first + ad.late <= today <= ad.last + YEAR
        ]
        return sorted(
            (replace(ad, last=min(ad.last, today)) for ad in ads), key=lambda ad: -ad.last
        )


@dataclass(frozen=True)
class Check:
    """A complete check. Each new ad belongs to exactly one."""

    moment: int
    day: int
    ads: dict[int, Ad]
    lost: int
    """The ads of a takedown."""
    check_id: int
    paying: set[str]
    came: set[str]
    gone: set[str]
    returned: set[str] | None
    """If it ends a takedown, those who have come and were active until the takedown."""

    def new_since(self, before, warning=()):
        """Return the new ads. Those with a number in `warning` are new at any age."""
        known, then = (before.ads, before.day) if before else ({}, self.day)
        old_until = min(then - RECENT, self.day - LATE - 1) if before else then - RECENT
        found = (ad for ad in self.ads.values() if ad.number not in known)
        return {ad for ad in found if ad.first > old_until or (before and ad.number in warning)}


@dataclass(frozen=True)
class Walk:
    """A check that has reached its end."""

    check_id: int
    asked: int
    found: set[int]
    stored: set[int]
    """The ads that were known before it began."""
    until: int | None
    """The last day shown down to which a short check had to read. None for a full one."""
    running_from: int | None
    """The same day for the next check."""


@dataclass
class Domain:
    """What checks have brought to light."""

    ads: dict[int, Ad] = field(default_factory=dict)
    checks: list[Check] = field(default_factory=list)
    failing: int | None = None
    """The moment of the first failure since then."""
    is_advertiser: bool = False
    day: int | None = None
    """Of the last check that reached the end, even if it was not believed."""
    listed: set[int] = field(default_factory=set)
    """The ads that the archive is believed to list."""
    known: set[int] | None = None
    """The ads that were known after the last check that was not doubted."""
    running_from: int | None = None
    hit: set[str] = field(default_factory=set)
    """The advertisers that have lost ads in the takedown that lasts."""
    left: set[int] = field(default_factory=set)
    """The ads that it has left."""
    is_doubted: bool = False
    taken_down: int | None = None
    """The day of a takedown that lasts."""
    removals: list[tuple[int, set[int], set[int], set[int]]] = field(default_factory=list)
    """Each takedown whose ads are gone: its day, the ads before, those left, those seen since."""
    removed: set[str] = field(default_factory=set)
    may_warn: set[Ad] = field(default_factory=set)
    """The ads that were running when first found, of advertisers marked as somebody else."""
    waiting: set[int] = field(default_factory=set)
    """The new ads that were read in time, but before all older ones, even removed ones, were."""
    judged: set[int] = field(default_factory=set)
    """The ads of which it is known whether their wording is new."""
    wordings: list[tuple[int, Check, int]] = field(default_factory=list)
    """The moment at which each became news, the check that found it, and its number."""

    def resumed_among(self, ads):
        """Return the ads that had gone quiet and are active again, each with its former end."""
        quiet = -999 if self.day is None else self.day - ACTIVE
        known = ((ad, self.ads[ad.number].last) for ad in ads if ad.number in self.ads)
        return [
            (ad, last)
            for ad, last in known
            if last <= min(quiet, ad.last - ACTIVE) and ad.last > quiet
        ]

    def see(self, ads):
        self.ads |= {ad.number: ad for ad in ads}
        self.listed |= {ad.number for ad in ads}
        for *_, seen in self.removals:
            seen.update(ad.number for ad in ads)
        self.removed -= {ad.advertiser for ad in ads}

    def _miss(self, walk, ads):
        """Return the missing ones of some ads, whether next to none are left, and of many."""
        known = walk.stored if self.known is None else self.known
        expected = [
            ad
            for ad in ads
            if ad.number in known & self.listed
            and (ad.number in walk.found or ad.last > walk.asked - YEAR + RECENT)
        ]
        payers = {ad.advertiser for ad in expected}
        left = sum(ad.number in walk.found and ad.advertiser in payers for ad in ads)
        has_shrunk = len(expected) >= 20 and left * 20 < len(expected)
        missing = [ad for ad in expected if ad.number not in walk.found]
        return missing, has_shrunk or bool(expected and not left), has_shrunk

    def _judge(self, walk):
        """Return the ads that a check misses, if it looks like a takedown, and whether of many."""
        since = self.running_from if walk.until is None else walk.until
        running = [ad for ad in self.ads.values() if since is not None and ad.last >= since]
        missing, is_loss, has_shrunk = self._miss(walk, running)
        if walk.until is None:
            missing, is_loss, has_all_shrunk = self._miss(walk, self.ads.values())
            is_loss, has_shrunk = is_loss or has_shrunk, has_shrunk or has_all_shrunk
        return missing if is_loss else [], has_shrunk

    def complete(self, moment, today, walk):
        """End a check."""
        missing, has_shrunk = self._judge(walk)
        lost, day_before = len(missing) if self.is_doubted else 0, self.day
        self.day, self.is_doubted = today, bool(missing) and not lost
        if not self.is_doubted:
            self.known, self.running_from = set(self.ads), walk.running_from
            self.listed = set(walk.found) if walk.until is None else self.listed
        elif has_shrunk:
            self.failing = self.failing or moment
            return
        if lost:
            gone = {ad.advertiser for ad in self.ads.values()}
            self.removed |= gone - {self.ads[number].advertiser for number in walk.found}
            self.hit |= {ad.advertiser for ad in missing}
            self.taken_down, self.left = day_before, set(walk.found)
            self.removals.append((day_before, set(walk.stored), self.left, set()))
        paying, came, gone = self._changes_of_advertisers()
        returned = None
        if self.hit & {self.ads[number].advertiser for number in self.listed - self.left}:
            ads, quiet = self.checks[-1].ads.values(), self.taken_down - ACTIVE
            returned = came & {ad.advertiser for ad in ads if ad.last > quiet}
            self.taken_down, self.hit = None, set()
        if returned is not None or (self.taken_down is None and walk.until is None):
            self.removals = [one for one in self.removals if not self._is_undone(*one)]
        changes = paying, came, gone, returned
        self.checks.append(Check(moment, today, dict(self.ads), lost, walk.check_id, *changes))
        self.failing = None

    def _is_undone(self, day, before, left, seen):
        missing = [one for one in before - left - seen if self.ads[one].last >= day - ACTIVE]
        return len(before & seen) > len(missing)

    def _changes_of_advertisers(self):
        """Return who pays now, and who has come and gone since the check before."""
        shown = (ad for ad in self.ads.values() if ad.last > self.day - ACTIVE)
        paying = {ad.advertiser for ad in shown} - self.removed
        if not self.checks:
            old = {ad.advertiser for ad in self.ads.values() if ad.first <= self.day - RECENT}
            return paying, set() if self.is_advertiser else paying - old, set()
        before = self.checks[-1]
        came = set() if self.is_advertiser and not before.ads else paying - before.paying
        return paying, came, before.paying - paying - self.removed

    def paying(self):
        """Return the advertisers with active ads at the last check."""
        return set() if self.day is None else {ad.advertiser for ad in self.active(self.day)}

    def active(self, day):
        return [ad for ad in self.ads.values() if ad.last > self._after(day - ACTIVE)]

    def _after(self, day):
        return max([day, *(removal[0] for removal in self.removals)])

    def figures(self):
        """Return how many ads are active, new and stored."""
        if self.day is None:
            return None, None, None
        new = sum(ad.first > self._after(self.day - RECENT) for ad in self.ads.values())
        return len(self.active(self.day)), new, len(self.ads)

    def since(self, moment):
        """Return each check since a moment, after the one before it."""
        pairs = zip((None, *self.checks), self.checks, strict=False)
        return [(before, check) for before, check in pairs if check.moment > moment]

    def news(self, moment, warning=()):
        """Return the number of new ads since a moment, who has come and gone, and what is lost."""
        later = self.since(moment)
        return (
            sum(len(check.new_since(before, warning)) for before, check in later),
            sorted(who for _, check in later for who in check.came),
            sorted(who for _, check in later for who in check.gone),
            max((check.lost for _, check in later), default=0),
        )

    def judge_wordings(self, moment, today, read, most_read):
        """Note what only new ads say, given the numbers of the ads that are read."""
        said = {number: wording_of(ad) for number, ad in self.ads.items() if number in read}
        for before, check in self.since(-1):
            found = check.ads.keys() - (before.ads if before else ())
            in_time = found & (read if check.day > today - ACTIVE else self.waiting)
            if before and in_time:
                old = {n for n, ad in self.ads.items() if ad.first <= before.day - RECENT}
                old -= {
                    ad.number
                    for ad in self.ads.values()
                    if ad.first >= check.day - LATE and ad.last >= before.day - LAG
                }
                old.update(before.ads)
                active = {n for n, ad in self.ads.items() if ad.last > self.day - ACTIVE}
                if len(active) <= most_read and not active & old <= read:
                    self.waiting |= in_time
                    continue
                known = {said[one] for one in old & read} | {one for *_, one in self.wordings}
                new = {said[one] for one in in_time - old - self.judged} - known
                self.wordings += [(moment, check, one) for one in new]
            self.judged |= found & read

    def new_wordings(self, moment):
        return {wording for known, _, wording in self.wordings if known > moment}


@dataclass
class List:
    owner: str
    domains: dict[str, int]
    """With the moment at which each was added, as for watchers."""
    watchers: dict[str, int] = field(default_factory=dict)
    shared: bool = False
    daily: bool = False
    rivals: set[str] = field(default_factory=set)
    team: set[str] = field(default_factory=set)
    """The model's own set while the list is open to the team."""

    def is_edited_by(self, who):
        return self.owner == who or who in self.team

    def is_visible_to(self, who):
        return self.shared or self.is_edited_by(who)

    def is_followed_by_team(self):
        return self.daily or self.owner in self.watchers


@dataclass
class Subscription:
    who: str
    list_id: int | None
    frequency: str
    even_if_nothing: bool
    told: int
    """The moment until which everything was told."""
    is_first: bool = True
    mentions: set[tuple[str, str, str]] = field(default_factory=set)
    """The client, rival and ad of each mention that it was sent."""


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

    def __init__(self, most_read):
        self.most_read = most_read
        self.today = 0
        self.days = [0]
        """The day of each moment."""
        self.domains = {name: Domain(is_advertiser=name in ADVERTISERS) for name in TARGETS}
        self.alerts: dict[str, Alert] = {}
        """By owner. All are about `BRAND`."""
        self.read, self.swept = {}, set()
        """Ads with words by number, and the numbers that a sweep has seen."""
        self.resumed = {}
        """By number: the moment at which an ad was found to be resumed, and its last day then."""
        self.seen = {}
        """By person: the moment at which they last marked the inbox as read."""
        self.found = {}
        """By number: the first check that found an ad, its target, and the moment it began."""
        self.lists: dict[int, List] = {}
        self.watches = {who: {} for who in EVERYBODY}
        self.subscriptions: dict[str, Subscription] = {}
        self.links: dict[str, Link] = {}
        """By path."""
        self.disabled = set()
        self.verdicts = {}
        """By domain and advertiser, then by author, the latest last."""
        self.team = {OPERATOR}
        self.team_verdicts = set()
        """The domain, advertiser and author of each verdict that counts for the team."""
        self.addresses = {}
        """By path: whose secret CSV address it is, and of which list."""

    def moment(self):
        self.days.append(self.today)
        return len(self.days) - 1

    def see(self, name, ads):
        """Take in a page of a check. Two targets may notice the end of the same pause."""
        moment = self.moment()
        for ad, paused in self.domains[name].resumed_among(ads):
            if self.resumed.get(ad.number, (0, paused))[1] <= paused:
                self.resumed[ad.number] = moment, ad.last
                self.swept.discard(ad.number)
        self.domains[name].see(ads)

    def judge_wordings(self):
        moment = self.moment()
        for domain in self.domains.values():
            domain.judge_wordings(moment, self.today, set(self.read), self.most_read)

    def follows(self, who):
        """Return the domains whose news a person gets in every way, each since a moment."""
        ways = list(self.watched_by(who).items())
        chosen = {one.list_id for one in self.subscriptions.values() if one.who == who}
        for key, one in self.lists.items():
            if (one.daily and one.owner == who) or (key in chosen and one.is_visible_to(who)):
                ways += one.domains.items()
        if who in self.alerts:
            ways.append((BRAND, self.alerts[who].made))
        return dict(sorted(ways, reverse=True))

    def is_recent(self, ad, ends):
        """Return whether an ad was new in a recent check, given the days on which checks ended."""
        check, name, began = self.found[ad.number]
        ended = ends.get(check, self.today - ACTIVE)
        earlier = [one.day for one in self.domains[name].checks if one.moment < began]
        return ended > self.today - ACTIVE and ad.first > max(earlier, default=ended) - RECENT

    def is_late_news(self, ad, who, ends):
        """Return whether an ad that was listed late is new to a person's alert."""
        check, name, began = self.found[ad.number]
        ended = ends.get(check, self.today - ACTIVE)
        earlier = [one.day for one in self.domains[name].checks if one.moment < began]
        is_before_alert = began < self.alerts[who].moment and ended <= self.alerts[who].day
        if not earlier or ended <= self.today - ACTIVE or is_before_alert:
            return False
        is_other = self.review(who, ad.advertiser) == "other"
        return ad.first >= ended - LATE or (is_other and ad.last >= max(earlier) - LAG)

    def note_ads_of_others(self, name, ads):
        domain = self.domains[name]
        for ad in ads:
            is_running = domain.day is not None and ad.last >= domain.day - LAG
            is_marked = "other" in self.verdicts.get((name, ad.advertiser), {}).values()
            if is_running and is_marked and ad.number not in domain.ads:
                domain.may_warn.add(ad)

    def warning_ads(self, who, name):
        ads = self.domains[name].may_warn
        return {ad.number for ad in ads if self.account(who, name, ad.advertiser) == "other"}

    def moment_before(self, day):
        return sum(one < day for one in self.days) - 1

    def watched_by(self, who, *, with_team=True):
        """Return a person's domains, each with the moment since which they watch it."""
        ways = list(self.watches[who].items())
        for one in self.lists.values():
            if with_team and who in one.team and one.is_followed_by_team():
                ways += one.domains.items()
            if who in one.watchers and one.is_visible_to(who):
                ways += [(name, max(at, one.watchers[who])) for name, at in one.domains.items()]
        return dict(sorted(ways, reverse=True))

    def wanted_by(self, who):
        if who in self.disabled:
            return set()
        daily = [one.domains for one in self.lists.values() if one.daily and one.owner == who]
        return set(self.watched_by(who, with_team=False)).union(*daily, self.alerted(who))

    def is_rival_for(self, who, name):
        """Return whether a domain that a person follows is a client nowhere."""
        chosen = {one.list_id for one in self.subscriptions.values() if one.who == who}
        return not (
            name in self.watches[who]
            or (name == BRAND and who in self.alerts)
            or any(
                name in one.domains.keys() - one.rivals
                for key, one in self.lists.items()
                if one.is_edited_by(who) or (one.shared and (who in one.watchers or key in chosen))
            )
        )

    def overdue(self, who):
        """Return what a person wants and has waited for longer than its rhythm."""
        cleared = self.alerts[who].cleared if who in self.alerts else ()
        weekly = {one for one in self.alerted(who) if one in cleared or not self.domains[one].ads}
        return {
            name
            for name in self.wanted_by(who)
            if (day := self.domains[name].day) is not None
            and self.today - day >= (9 if name in weekly else 2)
        }

    def alerted(self, who):
        return {BRAND, *self.alerts[who].checked} if who in self.alerts else set()

    def review(self, who, name):
        """Return what the owner of an alert has said. Domains and advertisers follow each other."""
        if said := self._said(who, name):
            return said
        if name in DOMAINS:
            payers = {self._said(who, ad.advertiser) for ad in self.domains[name].ads.values()}
            return min(payers) if payers and all(payers) else "unknown"
        marked = (self.domains[one] for one in DOMAINS if self._said(who, one) == "other")
        payers = {ad.advertiser for domain in marked for ad in domain.ads.values()}
        return "other" if name in payers else "unknown"

    def _said(self, who, name):
        finding = self.alerts[who].findings.get(name)
        return self.own_verdict(who, BRAND, name) or (finding and finding.review) or None

    def plan(self, who):
        """A domain that only its payers have cleared stays checked, but weekly."""
        alert = self.alerts[who]
        suspects = {one for one in alert.shown() if self.review(who, one) in SUSPECT}
        unmarked = {name for name, one in alert.shown().items() if not one.review}
        alert.cleared = unmarked.intersection(DOMAINS) - suspects
        alert.checked = set(map(target_of, suspects)) | alert.cleared

    def sweep(self, answered, ends):
        moment = self.moment()
        for who, alert in self.alerts.items():
            for key, ad in reversed(self.read.items()):
                is_fresh = key not in self.swept and self.is_recent(ad, ends)
                resumed, _ = self.resumed.get(key, (0, 0))
                is_late = key in self.swept or self.days[resumed] <= self.today - ACTIVE
                is_new = key not in self.swept and self.is_late_news(ad, who, ends)
                is_new |= is_fresh and ad.first > alert.day - RECENT
                alert.see_ad(ad, moment, is_fresh=is_new, resumed=0 if is_late else resumed)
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
        return set().union(*map(self.wanted_by, EVERYBODY))

    def followed_by(self, subscription):
        if subscription.list_id is None:
            return self.follows(subscription.who)
        chosen = self.lists[subscription.list_id]
        return chosen.domains if chosen.is_visible_to(subscription.who) else {}

    def judge(self, who, domain, advertiser, verdict):
        said = self.verdicts.setdefault((domain, advertiser), {})
        if said.get(who) == verdict and who not in self.team:
            return
        is_shared = any(one.team and domain in one.domains for one in self.lists.values())
        if is_shared and who not in self.team and (domain, advertiser, who) in self.team_verdicts:
            said = self._leave_to_team(who, domain, advertiser)
        said.pop(who, None)
        self.team_verdicts.discard((domain, advertiser, who))
        if verdict:
            said[who] = verdict
            if who in self.team:
                self.team_verdicts.add((domain, advertiser, who))

    def _leave_to_team(self, who, domain, advertiser):
        """Of the verdicts that leavers have changed since, the team keeps the latest."""
        said = self.verdicts[domain, advertiser]
        latest = [one for one in said if one in {who, "the team"}][-1]
        self.team_verdicts.add((domain, advertiser, "the team"))
        self.verdicts[domain, advertiser] = {
            "the team" if one == latest else one: verdict
            for one, verdict in said.items()
            if one == latest or one not in {who, "the team"}
        }
        return self.verdicts[domain, advertiser]

    def own_verdict(self, who, domain, advertiser):
        """Return the latest of a person's own verdict and, on its domains, their team's."""
        is_shared = any(who in one.team and domain in one.domains for one in self.lists.values())
        for author, verdict in reversed(self.verdicts.get((domain, advertiser), {}).items()):
            if author == who or (is_shared and (domain, advertiser, author) in self.team_verdicts):
                return verdict
        return None

    def join_team(self, who):
        self.team.add(who)
        self.team_verdicts |= {(*key, who) for key, said in self.verdicts.items() if who in said}

    def hand_over_team_lists(self, who, seniority):
        heir = min(self.team - self.disabled - {who}, key=seniority.get)
        for one in self.lists.values():
            if one.team and one.owner == who:
                one.owner = heir
                if who in one.watchers:
                    one.watchers.setdefault(heir, one.watchers[who])

    def end_access(self, who, list_id):
        """End all that somebody has on a list that they edit no longer."""
        lost = who, list_id
        self.links = {key: one for key, one in self.links.items() if (one.who, one.list_id) != lost}
        self.addresses = {path: one for path, one in self.addresses.items() if one != lost}
        self.subscriptions = {
            name: one for name, one in self.subscriptions.items() if (one.who, one.list_id) != lost
        }
        if not self.lists[list_id].shared:
            self.lists[list_id].watchers.pop(who, None)

    def account(self, who, domain, advertiser):
        """Return whose account an advertiser is for a person. Owners are there first."""
        said = self.verdicts.get((domain, advertiser), {})
        by_name = "own" if advertiser == owner_of(domain) else "unknown"
        return self.own_verdict(who, domain, advertiser) or said.get(OPERATOR) or by_name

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
        self.addresses = {path: one for path, one in self.addresses.items() if one[1] != list_id}
        self.subscriptions = {
            name: one for name, one in self.subscriptions.items() if one.list_id != list_id
        }

    def delete_person(self, who, seniority):
        """Hand shared lists to the oldest enabled account that uses them. Verdicts stay."""
        self.subscriptions = {
            name: one for name, one in self.subscriptions.items() if one.who != who
        }
        self.hand_over_team_lists(who, seniority)
        self.team.discard(who)
        self.addresses = {path: one for path, one in self.addresses.items() if one[0] != who}
        self.watches[who] = {}
        self.seen.pop(who, None)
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
        former = {who: f"{who} {seniority[who]}"}
        for key, said in self.verdicts.items():
            self.verdicts[key] = {former.get(one, one): verdict for one, verdict in said.items()}
        self.team_verdicts = {(*key, former.get(one, one)) for *key, one in self.team_verdicts}
