"""A link whose rivals edit ads, and whose claims are withdrawn and judged again during the year.

Its author and domains are unknown to the model, so that their news changes no other expectation.
"""

import re
from dataclasses import dataclass, field, replace

from hypothesis.stateful import invariant
from lxml import html

from ppcfetch.ad_content.store import PreviewResult, store_preview_results
from ppcfetch.ad_content.window import DueAd
from ppcfetch.ad_copy.postgres.rules_upgrade import queue_outdated
from ppcfetch.archive.ad import AdFormat
from ppcfetch.archive.content import AdContent, Words
from ppcfetch.catalogue.views import ContentState
from tests.contract.over_time.year.installation import BEGINNING, DAY, Person
from tests.contract.over_time.year.judge import expect
from tests.contract.over_time.year.model import Ad, id_of, owner_of
from tests.contract.over_time.year.stage import Stage
from tests.contract.pages_rig import PICTURE
from tests.support.links import corrections_in, gained, statements_in, words_in

CLIENT, LARCH, ELM = "fernhill.example", "larch.example", "elm.example"
MENTION, SALE, BEDS = "Cheaper Than Fernhill", "40% Off Sofas", "Beds From £199"
OF_STOP = ("stopped advertising", "none since")
CLAIMS = (f"“{MENTION}”", "Larch launched", f"“{SALE}”", BEDS, *OF_STOP)
NOT_STOPPED = (
    "Elm had not stopped. Google listed more of its ads later, so its figures here are too low."
)
NOT_NEW = f"Larch had advertised “{SALE}” before this period. We found its older ads later."


@dataclass
class SentLink:
    author: Person
    day: int
    turns: list
    """What is still to happen."""
    ads: dict = field(default_factory=lambda: {LARCH: [], ELM: []})
    list_id: int = 0
    path: str = ""
    page: str = ""
    counts: dict = field(default_factory=dict)
    """How often the page must make each claim."""
    corrections: set = field(default_factory=set)


def _count_claims(page):
    said = " ".join(statements_in(page))
    return {claim: said.count(claim) for claim in CLAIMS}


class Corrections(Stage):
    @invariant()
    def sent_link_loses_only_what_is_withdrawn(self):
        if self.turns and self.people:
            if self.sent is None:
                self._send_link()
            elif self.sent.turns and self.turns.random() < 0.4:
                self.sent.turns.pop()()
            self._judge_link()

    def remaining_turns_are_taken(self):
        while self.sent and self.sent.turns:
            self.sent.turns.pop()()
            self._judge_link()

    def all_is_judged_again(self):
        """End the year with new rules for all domains, and then take a rival off the list."""
        if sent := self.sent:
            self._judge_again("%")
            self.links_only_lose()
            self._judge_link()
            sent.author.post(f"/lists/{sent.list_id}/remove", domains=ELM, accept_losses="yes")
            sent.corrections.remove(NOT_STOPPED)
            self._judge_link()
            form = sent.author.get(f"/lists/{sent.list_id}/report").text
            expect("an author sees the corrections", corrections_in(form), [NOT_NEW])

    def _send_link(self):
        turns = [self._edit_ads, self._undo_stop, self._undo_offer, self._judge_again]
        self.turns.shuffle(turns)
        author, today = Person(self.product.site, "rita", operator=False), self.model.today
        self.sent = sent = SentLink(author, today, turns)
        self._list(ELM, ("Elm Chairs", 8, -200, -20))
        steady = (MENTION, 1, -200, 0), ("Larch Tables", 5, -200, 0)
        self._list(LARCH, *steady, (SALE, 8, -10, 0), (BEDS, 4, -10, 0))
        author.post("/lists", name="Sent", domains=CLIENT, rivals=f"{LARCH}\n{ELM}")
        sent.list_id = self.product.postgres.lists.named(author.id, "Sent")
        for name, check in self.product.running().items():
            if name in {CLIENT, LARCH, ELM}:
                lease = self.product.lease(check.job_id)
                self.product.write(lease, sent.ads.get(name, ()), is_last=True, is_daily=True)
        self._update_alerts()
        form = f"/lists/{sent.list_id}/report"
        first, last = (f"{BEGINNING + day * DAY:%F}" for day in (today - 29, today))
        boxes = html.fromstring(author.get(f"{form}?from={first}&to={last}").text)
        [mention] = boxes.xpath("//*[@id='mentions']//input[@type='checkbox']/@value")
        fields = {"client": CLIENT, "rival": [LARCH, ELM], "from": first, "to": last}
        author.post(f"{form}/links", confirmed=mention, **fields)
        sent.path = re.search(r"/reports/\w+", author.get(form).text)[0]
        sent.page = self.product.site.visitor().get(sent.path).text
        sent.counts = _count_claims(sent.page)
        expect("a new link makes all claims", [key for key in CLAIMS if not sent.counts[key]], [])

    def _judge_link(self):
        sent = self.sent
        before, now = sent.page, self.product.site.visitor().get(sent.path).text
        expect("a link loses only what is withdrawn", _count_claims(now), sent.counts)
        expect(
            "each withdrawal is corrected", sorted(corrections_in(now)), sorted(sent.corrections)
        )
        expect("a link gains no word", gained(words_in(before), words_in(now)), None)
        if corrections_in(now) == corrections_in(before):
            expect("a link loses nothing in silence", now, before)
        sent.page = now

    def _edit_ads(self):
        self._list(LARCH)
        for ad in self.sent.ads[LARCH]:
            if self.words[f"CR{ad.number}"] in {MENTION, BEDS}:
                self._say(LARCH, ad, "Made To Last")
        self._judge_wordings()

    def _undo_stop(self):
        self._list(ELM, ("Elm Stools", 8, -40, 0))
        self.sent.counts |= dict.fromkeys(OF_STOP, 0)
        self.sent.corrections.add(NOT_STOPPED)

    def _undo_offer(self):
        """Ads that are listed late show that the sale had run all along."""
        self._list(LARCH, (SALE, 12, -200, 0))
        self._judge_again()
        self.sent.counts[f"“{SALE}”"] = 0
        self.sent.corrections.add(NOT_NEW)

    def _judge_again(self, domains=LARCH):
        self.product.run("UPDATE phrase_rules SET rules = 0 WHERE domain LIKE :like", like=domains)
        queue_outdated(self.product.engine)
        self._judge_wordings()

    def _list(self, name, *campaigns):
        """Check a rival with further ads: a headline, their number, and days from the link's."""
        ads, day, new = self.sent.ads[name], self.sent.day, {}
        for headline, count, first, last in campaigns:
            for _ in range(count):
                number = 9000 + sum(map(len, self.sent.ads.values()))
                ads.append(Ad(number, owner_of(name), day + first, day + last))
                new[ads[-1]] = headline
        listed = [replace(ad, last=self.model.today) if ad.last == day else ad for ad in ads]
        self.product.postgres.ask(name)
        lease = self.product.lease(self.product.running()[name].job_id)
        self.product.write(lease, listed, is_last=True, is_daily=True)
        for ad, headline in new.items():
            self._say(name, ad, headline)
        self._judge_wordings()

    def _say(self, name, ad, headline):
        due = DueAd(id_of(ad.advertiser), f"CR{ad.number}", AdFormat.TEXT, PICTURE, PICTURE.url)
        reading = PreviewResult(due, ContentState.READ, AdContent(Words(headline), None))
        with self.product.engine.begin() as connection:
            store_preview_results(connection, name, [reading])
        self.words[due.creative_id] = headline
