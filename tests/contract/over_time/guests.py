"""Guests who try to empty the plan, for the months of `test_random_spending`."""

from collections import Counter
from itertools import count
from random import Random

from ppcfetch.accounts.administration import delete_user
from ppcfetch.accounts.users import EmailAddress
from tests.contract.over_time.year.installation import Person

LIMIT = "joint limit of searches"


class Guests:
    """Plays one guest after another, and judges all users outside the team by the provider's count.

    Ada is the team. The guests have their own random numbers, and a new domain for each request.
    """

    def __init__(self, site, seed):
        self.site, self.random, self.numbers = site, Random(f"guests {seed}"), count()
        self.guest = self.invite()
        self.spent = Counter()
        """The searches of outsiders' look-ups, by the beginning of the plan's period."""
        self.refusals = 0

    def invite(self):
        return Person(self.site.site, f"guest-{next(self.numbers)}", operator=False)

    def new_domain(self):
        domain = f"guest-{next(self.numbers)}.example"
        self.site.emulator.aliases[domain] = f"ads-{self.random.choice([5, 150, 500])}.example"
        return domain

    def act(self):
        """Request some checks, perhaps share one with Ada, and perhaps leave before they run."""
        domain = self.new_domain()
        response = self.random.choice([self.look_up, self.make_list, self.call_api])(domain)
        self.refusals += LIMIT in response.text
        if self.random.random() < 1 / 4:
            assert LIMIT not in self.site.ada.post(f"/domains/{domain}/refresh").text
        if self.random.random() < 1 / 3:
            delete_user(self.site.site.engine, EmailAddress(self.guest.email))
            self.guest = self.invite()

    def look_up(self, domain):
        return self.guest.post(f"/domains/{domain}/refresh")

    def make_list(self, domain):
        domains = f"{domain} {self.new_domain()} {self.new_domain()}"
        created = self.guest.post("/lists", name=domain, domains=domains, max_searches=99)
        return self.guest.get(created.headers["Location"])

    def call_api(self, domain):
        key = {"Authorization": f"Bearer {self.guest.key}"}
        return self.guest.browser.post(f"/api/v1/domains/{domain}/checks", headers=key)

    def note_bill(self, job, searches):
        """Count what a job has just been billed, if only users outside the team have wanted it."""
        [(is_outsiders,)] = self.site.postgres.run(
            """
            SELECT reason <> 'schedule' AND asked_by IS DISTINCT FROM :ada
                AND NOT EXISTS (SELECT FROM followers WHERE fetch_id = id AND user_id = :ada)
                AND NOT also_wanted
            FROM fetches WHERE job_id = :job
            """,
            ada=self.site.ada.id,
            job=job.id,
        )
        if is_outsiders and searches:
            period = self.site.quota.began_at
            self.spent[period] += searches
            assert self.spent[period] <= self.site.billing.state()["left"] / 2

    def judge_team(self, ordinary):
        """The limit has ended no check that Ada wanted, before she would have been asked anyway."""
        ended = self.site.postgres.run(
            """
            SELECT domain FROM fetches JOIN jobs ON jobs.id = job_id
            JOIN followers ON followers.fetch_id = fetches.id
            WHERE user_id = :ada AND jobs.error LIKE :limit AND jobs.searches < :ordinary
            """,
            ada=self.site.ada.id,
            limit=f"%{LIMIT}%",
            ordinary=ordinary,
        )
        assert not ended, "the team waits for the limit of outsiders"
