"""What all rules of the year share: the product, the model, and what is drawn for them."""

from random import Random

from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, precondition

from tests.contract.over_time.year.installation import DEFAULTS, TIGHT
from tests.contract.over_time.year.judge import expect
from tests.contract.over_time.year.model import (
    DOMAINS,
    PEOPLE,
    Archive,
    Model,
)

FATES = ("finishes", "finishes", "finishes", "fails", "stops halfway", "waits")
DAYS = (1, 2, 7, 20, 45)
MOST_LINKS = 3

people = st.sampled_from(PEOPLE)
users = st.sampled_from(PEOPLE[:2])
domains = st.sampled_from(DOMAINS)
some_domains = st.sampled_from((DOMAINS, DOMAINS[:2], DOMAINS[1:], DOMAINS[2:3]))
picks = st.sampled_from(range(6))
frequencies = st.sampled_from(("daily", "weekly", "at once"))
verdicts = st.sampled_from(("other", "partner", "own", ""))
fates = st.tuples(*[st.sampled_from(FATES)] * len(DOMAINS))
brand_words = st.sampled_from((("Alder",), ("Alder", "Quartz"), ("Birch", "Maple")))
reviews = st.sampled_from(("unrelated", "other", "partner", "own", "unknown"))
with_alerts = precondition(lambda year: year.model.alerts)
with_lists = precondition(lambda year: year.model.lists)


class Stage(RuleBasedStateMachine):
    def __init__(self, product, seed):
        super().__init__()
        self.settings = TIGHT if seed % 4 == 3 else DEFAULTS
        self.product, self.archive = product, Archive(seed)
        self.model = Model(self.settings.previews)
        self.finale = seed % 3
        self.may_restore = seed % 50 == 1  # it takes longer than the rest of a year
        self.has_team = seed % 2 == 0
        self.chance = Random(seed)
        self.people, self.leases, self.words = {}, {}, {}
        self.all_links, self.all_addresses, self.walks = [], [], {}
        self.stated = {}
        self.sent, self.turns = None, Random(seed) if seed % 3 == 1 else None
        self.unread, self.is_reading_late = [], False

    def _post(self, who, path, *, may=True, **fields):
        """Send a form; return whether the model has to follow."""
        if who in self.model.disabled:
            return False
        status = self.people[who].post(path, accept_losses="yes", **fields).status_code
        if may is not None:
            expect("a form works for those who may send it", status == 303, may)
        return may

    def _pick(self, pick):
        return list(self.model.lists.items())[pick % len(self.model.lists)]

    def _seniority(self):
        return {who: one.id for who, one in self.people.items()}

    def _toggle(self, moments, key):
        if not moments.pop(key, None):
            moments[key] = self.model.moment()
