"""What the archive lists, and how workers check and read it."""

from dataclasses import replace

from hypothesis import strategies as st
from hypothesis.stateful import rule

from tests.contract.over_time.year.installation import BEGINNING, DAY
from tests.contract.over_time.year.judge import expect
from tests.contract.over_time.year.model import (
    BRAND,
    DOMAINS,
    LARGE,
    OPERATOR,
    STRANGERS,
    TARGETS,
    YEAR,
    Walk,
    owner_of,
)
from tests.contract.over_time.year.stage import (
    Stage,
    domains,
    fates,
    people,
    picks,
    some_domains,
    users,
)


def _first_day_from(moment):
    """Return the first day whose ads were last shown at or after a moment."""
    return -((BEGINNING - DAY / 24 - moment) // DAY)


class Checks(Stage):
    @rule(advertiser=st.sampled_from(STRANGERS), names=some_domains, fates=fates, who=people)
    def advertiser_comes(self, advertiser, names, fates, who):
        for name in names:
            self.archive.start(name, advertiser, self.model.today, 20)
            self.product.postgres.ask(name)
        self.checks_run(fates)
        self.watchlist_is_read(who)

    @rule(advertiser=st.sampled_from(STRANGERS), name=domains, who=people)
    def advertiser_is_listed_late(self, advertiser, name, who):
        today = self.model.today
        self.archive.start(name, advertiser, -45, today + 65, late=today + 45)
        self._check_now(name)
        self.watchlist_is_read(who)

    @rule(name=domains, pick=picks, who=people)
    def advertiser_returns(self, name, pick, who):
        domain = self.model.domains[name]
        quiet = sorted({ad.advertiser for ad in domain.ads.values()} - domain.paying())
        if quiet:
            self.archive.resume(name, quiet[pick % len(quiet)], self.model.today)
            self._check_now(name)
            self.watchlist_is_read(who)

    @rule(name=st.sampled_from((LARGE, LARGE, BRAND)), checks=st.integers(1, 3), who=people)
    def ads_are_taken_down(self, name, checks, who):
        self._check_now(name)
        self.archive.take_down(name, self.model.today)
        for _ in range(checks):
            self._check_now(name)
        self.archive.start(name, self.chance.choice(STRANGERS), self.model.today, 20)
        self._check_now(name)
        self.watchlist_is_read(who)

    @rule(name=st.sampled_from(DOMAINS[:-1]), old_ads=st.sampled_from((2, 9)), who=people)
    def running_ads_are_taken_down(self, name, old_ads, who):
        """Old ads stay, so short checks end as usual. A stranger comes before the owner is back."""
        self._check_now(name)
        for first in range(-29, -27):
            self.archive.start(name, owner_of(name), self.model.today + first, 1)
        for _ in range(20):
            self.archive.start(name, owner_of(name), self.model.today - 20, 60)
        self._check_now(name)
        self.archive.take_down(name, self.model.today, old_ads=old_ads)
        for _ in range(2):
            self._check_now(name)
        self.days_pass(1, ("waits",))
        for advertiser in (STRANGERS[3], owner_of(name)):
            self.archive.start(name, advertiser, self.model.today, 20)
            self._check_now(name)
            self.domain_is_read(who, name)
        self.warnings_are_compared(who)

    @rule(count=st.sampled_from((3, 60)), who=people)
    def ads_age_out(self, count, who):
        """Only the monthly full checks read so far back: one finds the ads, the next does not."""
        name = DOMAINS[-1]
        for _ in range(count):
            self.archive.start(name, owner_of(name), -500, 550 + self.model.today - YEAR)
        for _month in range(2):
            self.days_pass(31, ("waits",))
            for _ in range(2):
                self._check_now(name)
        told = self.people[OPERATOR].get(f"/api/v1/domains/{name}").json["taken_down_on"]
        is_real = self.model.domains[name].taken_down is not None
        expect("ads that aged out are no takedown", bool(told), is_real)
        self.watchlist_is_read(who)

    @rule(name=domains, pick=picks)
    def old_ad_is_opened(self, name, pick):
        self._read(name, list(self.model.domains[name].ads.values())[pick::6])

    @rule(who=users, name=domains)
    def check_is_begun_and_stopped(self, who, name):
        if name not in self.product.running():
            self._post(who, f"/domains/{name}/refresh", may=None)
            self._post(who, f"/domains/{name}/stop", may=None)

    def _check_now(self, name):
        self.product.postgres.ask(name)
        self._check(name, self.product.running()[name], "finishes")

    @rule(fates=fates)
    def checks_run(self, fates):
        for name, check in self.product.running().items():
            if (outcome := fates[TARGETS.index(name) % len(fates)]) != "waits":
                self._check(name, check, outcome)

    def _check(self, name, check, outcome):
        model, job_id = self.model, check.job_id
        domain, ads = model.domains[name], self.archive.listed(name, model.today)
        lease = self.leases.pop(job_id, None) or self.product.lease(job_id)
        if outcome == "fails":
            self.product.fail(lease)
            domain.failing = domain.failing or model.moment()
            return
        until = _first_day_from(check.until) if check.kind == "refresh" else None
        is_short = outcome == "finishes" and until is not None and ads and ads[-1].last < until
        if is_short:
            ads = ads[: sum(ad.last >= until for ad in ads) + 1]
        ads = ads if outcome == "finishes" else ads[: len(ads) // 2 + 1]
        job = self.product.write(lease, ads, is_last=outcome == "finishes", is_short=is_short)
        found, stored, began = self.walks.setdefault(
            job_id, (set(), set(domain.ads), model.moment())
        )
        for ad in ads:
            found.add(ad.number)
            here = check.id, name, began
            model.found[ad.number] = min(model.found.get(ad.number, here), here)
        model.note_ads_of_others(name, ads)
        model.see(name, ads)
        if outcome != "finishes":
            self.leases[job_id] = replace(lease, job=job)
            return
        [(mark,)] = self.product.run("SELECT start_mark FROM fetches WHERE id = :id", id=check.id)
        depth = until if is_short else None, mark and _first_day_from(mark - DAY)
        walk = Walk(check.id, _first_day_from(check.asked_at) - 1, found, stored, *depth)
        domain.complete(model.moment(), model.today, walk)
        active = domain.active(model.today)
        window = sorted(active, key=lambda ad: (-ad.last, -ad.first))[: model.most_read]
        self.unread += [(name, ad) for ad in window if ad.number not in model.read]
        if not self.is_reading_late and self.chance.random() < 0.7:
            self.reading_goes_on(1)

    @rule(step=st.sampled_from((1, 2, 3)))
    def reading_goes_on(self, step):
        """Read all ads that wait, or only some, in any order of old and new ones."""
        for name, ad in self.unread[::step]:
            self._read(name, [ad])
        del self.unread[::step]
        self._judge_wordings()

    @rule(name=st.sampled_from(DOMAINS[:-1]), who=people, step=st.sampled_from((1, 1, 2)))
    def reading_lags_for_hours(self, name, who, step):
        """A notification and a visit come between a check and the words of its ads."""
        self.archive.start(name, owner_of(name), self.model.today, 20, is_original=True)
        self.is_reading_late = True
        self._check_now(name)
        self.is_reading_late = False
        self._judge_wordings()
        self.product.wait(21 / 24)
        self.model.today += 1
        self._send_messages()
        self._visit(who)
        self.product.wait(3 / 24)
        self.reading_goes_on(step)
        self.watchlist_is_read(who)

    def _judge_wordings(self):
        self.product.judge_wordings()
        self.model.judge_wordings()

    def _read(self, name, ads):
        for ad in ads:
            if ad.number not in self.model.read:
                self.words[f"CR{ad.number:04}"] = self.product.read_preview(name, ad)
                self.model.read[ad.number] = ad
