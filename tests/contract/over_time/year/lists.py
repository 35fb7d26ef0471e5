"""What people do with lists, watches, verdicts and reports."""

import re

from hypothesis import strategies as st
from hypothesis.stateful import invariant, rule

from ppcfetch.notifications.frequency import Frequency
from ppcfetch.notifications.subscriptions import SubscriptionOptions
from tests.contract.over_time.year import judge
from tests.contract.over_time.year.hostile import make_mischief
from tests.contract.over_time.year.installation import BEGINNING, DAY
from tests.contract.over_time.year.judge import expect
from tests.contract.over_time.year.model import (
    DOMAINS,
    Link,
    List,
    Subscription,
    id_of,
)
from tests.contract.over_time.year.stage import (
    MOST_LINKS,
    Stage,
    domains,
    frequencies,
    people,
    picks,
    some_domains,
    users,
    verdicts,
    with_lists,
)
from tests.support.links import corrections_in, gained, statements_in, words_in

_AS_EARLIER = """
WITH link AS (UPDATE reports SET with_changes = false WHERE secret = :secret RETURNING id)
DELETE FROM report_pages USING link WHERE report_id = id
"""


class Lists(Stage):
    @rule(who=people, names=some_domains)
    def list_is_made(self, who, names):
        moment = self.model.moment()
        if self._post(who, "/lists", name=f"List {moment}", domains="\n".join(names)):
            list_id = self.product.postgres.lists.named(self.people[who].id, f"List {moment}")
            self.model.lists[list_id] = List(who, dict.fromkeys(names, moment))

    @with_lists
    @rule(who=users, pick=picks, shared=st.booleans(), daily=st.booleans())
    def list_is_changed(self, who, pick, shared, daily):
        list_id, kept = self._pick(pick)
        form = {"shared": "yes" if shared else "no", "refresh": "daily" if daily else ""}
        may = kept.owner == who or (who in kept.team and shared == kept.shared)
        if self._post(who, f"/lists/{list_id}/change", may=may, **form):
            if daily != kept.daily and kept.owner not in kept.watchers:
                self._toggle(kept.watchers, kept.owner)
            kept.shared, kept.daily = shared, daily

    @with_lists
    @rule(pick=picks, name=domains)
    def domain_is_added_or_removed(self, pick, name):
        list_id, kept = self._pick(pick)
        action = "remove" if name in kept.domains else "add"
        if self._post(kept.owner, f"/lists/{list_id}/{action}", domains=name):
            self._toggle(kept.domains, name)
            kept.rivals.discard(name)

    @with_lists
    @rule(who=people, pick=picks, watch=st.booleans())
    def list_is_watched(self, who, pick, watch):
        list_id, kept = self._pick(pick)
        may = kept.is_visible_to(who) or not watch
        is_done = self._post(
            who, f"/lists/{list_id}/watch", may=may, watch="yes" if watch else "no"
        )
        watcher = kept.owner if who in kept.team else who
        for one in ({watcher} if watch else {watcher, who}) if is_done else ():
            if watch != (one in kept.watchers):
                self._toggle(kept.watchers, one)
        if is_done and not watch and watcher == kept.owner:
            kept.daily = False

    @with_lists
    @rule(who=users, pick=picks)
    def list_is_deleted(self, who, pick):
        list_id, kept = self._pick(pick)
        before = self.product.running()
        if not self._post(who, f"/lists/{list_id}/delete", may=kept.owner == who):
            return
        self.model.delete_list(list_id)
        own = {
            name
            for name, check in before.items()
            if name in kept.domains
            and check.asked_by == self.people[who].id
            and not check.also_wanted
        }
        others = [other.domains for other in self.model.lists.values() if other.owner == who]
        ended = before.keys() - self.product.running().keys()
        # A shared check ends too, if the others have withdrawn before.
        shared = {name for name in kept.domains if name in before and before[name].also_wanted}
        still_wanted = self.model.wanted_by(who).union(*others)
        ended -= shared - still_wanted
        expect("a list's own checks end with it", ended, own - still_wanted)

    @rule(who=people, name=domains)
    def domain_is_watched_or_not(self, who, name):
        action = "unwatch" if name in self.model.watches[who] else "watch"
        if self._post(who, f"/domains/{name}/{action}"):
            self._toggle(self.model.watches[who], name)

    @rule(who=people, pick=picks, frequency=frequencies, even_if_nothing=st.booleans())
    def somebody_subscribes(self, who, pick, frequency, even_if_nothing):
        if sum(one.who == who for one in self.model.subscriptions.values()) > 1:
            return
        seen = [*(key for key, one in self.model.lists.items() if one.is_visible_to(who)), None]
        list_id, moment = seen[pick % len(seen)], self.model.moment()
        always, name = even_if_nothing and frequency != "at once", f"hook{moment}"
        choice = SubscriptionOptions(list_id, Frequency(frequency), even_if_nothing=always)
        subscriptions = self.product.site.services.subscriptions
        subscriptions.add(self.people[who].id, choice, self.product.webhook(name))
        self.model.subscriptions[name] = Subscription(who, list_id, frequency, always, moment)

    @rule(who=people, zone=st.sampled_from(("Europe/Berlin", "America/New_York")))
    def time_zone_is_changed(self, who, zone):
        self._post(who, "/messages/time-zone", zone=zone)

    @rule(pick=picks, said=st.lists(st.tuples(people, verdicts), min_size=1, max_size=3))
    def verdicts_are_given(self, pick, said):
        paying = [(name, one) for name in DOMAINS for one in self.model.domains[name].paying()]
        for who, verdict in said if paying else ():
            self._give_verdict(who, *sorted(paying)[pick % len(paying)], verdict)
        for place, kept in enumerate(list(self.model.lists.values())[:1]):
            self.list_is_read(kept.owner, place)

    def _give_verdict(self, who, name, advertiser, verdict):
        form = {"advertiser": id_of(advertiser), "verdict": verdict}
        if self._post(who, f"/domains/{name}/verdicts", **form):
            self.model.judge(who, name, advertiser, verdict)

    # Reports, and somebody who wants to change them

    @with_lists
    @rule(who=users, pick=picks, place=picks, rivals=some_domains)
    def link_is_made(self, who, pick, place, rivals):
        list_id, kept = self._pick(pick)
        client, today = (
            sorted(kept.domains or DOMAINS)[place % (len(kept.domains) or 1)],
            self.model.today,
        )
        rivals = set(rivals) & set(kept.domains)
        form = {"client": client, "rival": sorted(rivals), "title": f"No. {len(self.all_links)}"}
        form |= {
            "from": f"{BEGINNING + (today - 29) * DAY:%F}",
            "to": f"{BEGINNING + today * DAY:%F}",
        }
        may, page = kept.is_visible_to(who) and client in kept.domains, f"/lists/{list_id}/report"
        if len(self.model.links) < MOST_LINKS and self._post(who, f"{page}/links", may=may, **form):
            path = re.search(r"/reports/\w+", self.people[who].get(page).text)[0]
            if len(self.all_links) % 2 == 0:  # Links of earlier releases list every verdict.
                self.product.run(_AS_EARLIER, secret=path.rpartition("/")[2])
            else:
                page = self.product.site.visitor().get(path).text
                self.stated[path] = page, {client, *rivals}
            self.model.links[path] = Link(who, list_id, client, rivals, self.model.moment())
            self.all_links.append(path)
            self.reports_are_read()

    @invariant()
    def links_end_for_good(self):
        links = self.model.links
        self.model.links = {path: one for path, one in links.items() if self.model.named_by(one)}

    @invariant()
    def links_only_lose(self):
        """A link that stores its page loses only what has left the list or is corrected."""
        for path, (before, named_before) in list(self.stated.items()):
            link = self.model.links.get(path)
            if (
                link
                and link.who not in self.model.disabled
                and (named := self.model.named_by(link))
            ):
                now = self.product.site.visitor().get(path).text
                expect("a link gains no word", gained(words_in(before), words_in(now)), None)
                if named == named_before and corrections_in(now) == corrections_in(before):
                    expect("a link loses nothing in silence", *map(statements_in, (now, before)))
                self.stated[path] = now, named

    @rule()
    def reports_are_read(self):
        for path in self.all_links:
            judge.judge_report(self.model, path, self.product.site.visitor())

    @rule(said=st.tuples(*[verdicts] * len(DOMAINS)))
    def hostile_account_acts(self, said):
        """The model never hears of it, so every later message is judged as without it."""
        visitor = self.product.site.visitor()
        before = judge.statements(self.model, self.people, visitor)
        for _step in make_mischief(self.product, self.model, said):
            after = judge.statements(self.model, self.people, visitor)
            expect("a hostile account changes nothing for others", after, before)
