"""User actions that start checks: watch domains, or create, extend and check a list.

The site and the API both call this module, so they enforce the same limits. If a provider bills
each request (a *search*), a check has a *ceiling*, the most searches that it may use. Say Ada's
button showed a total ceiling of 140. If that ceiling has risen since, no check is started, unless
their expected cost is within the default ceiling, which needs nobody's agreement.
"""

from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import timedelta
from string.templatelib import Template

from sqlalchemy import Connection

from ppcfetch.archive.pace import read_default_ceiling
from ppcfetch.archive.postgres.quota import read_quota
from ppcfetch.catalogue.failing import IS_FAILING_SQL
from ppcfetch.catalogue.reader import Catalogue
from ppcfetch.checks.billing.total_cost import read_cost
from ppcfetch.checks.billing.user_limits import BudgetUsed, describe_next_check
from ppcfetch.checks.lifecycle.check import CheckReason, CheckState
from ppcfetch.checks.lifecycle.import_domains import request_domains
from ppcfetch.checks.lifecycle.postgres.bulk_request import BulkChecks, BulkRequest
from ppcfetch.checks.lifecycle.request import (
    AlreadyFresh,
    CheckLimits,
    CheckRequest,
    Checks,
    ReadAll,
    Trigger,
    request_check,
)
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.followed import list_domains_sql, wanted_domains_sql
from ppcfetch.formatting import _
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.lists.cancelling import list_requester
from ppcfetch.lists.lists import ListEdit, Lists
from ppcfetch.lists.roles import Role, read_roles
from ppcfetch.lists.rows import read_list_rows
from ppcfetch.queue.ports import Publisher
from ppcfetch.watches.watches import Watches


@dataclass(frozen=True, slots=True, kw_only=True)
class UserActions:
    """Starts checks on behalf of users, within the site's limits.

    A watch or a change to a list is saved even if its checks cannot start. Such methods return a
    *refusal*: a sentence that explains why not all domains are being checked, or an empty string
    on success. `check_now` and `check_list` save nothing else, and raise `BudgetUsed` instead.
    """

    catalogue: Catalogue
    """Database access: `catalogue.read(f, *args)` returns `f(connection, *args)`."""
    lists: Lists
    watches: Watches
    checks: Checks
    imports: BulkChecks
    publisher: Publisher
    limits: CheckLimits
    accepts: int | None = None
    """The ceiling in searches that the user has been shown for this action."""
    is_unattended: bool = True
    """Whether the caller is a program such as an API client, which cannot be shown a cost."""

    def check_now(self, domains: Iterable[DomainName], user_id: int) -> int:
        """Start an interactive check of each outdated domain; return how many are being checked.

        If all the domains are failing, they are retried however fresh they are.
        Raises: TooManyActive, BudgetUsed.
        """
        targets = list(domains)
        max_age, depth = self.limits.max_age, self.limits.depth
        is_retry = self.catalogue.read(_are_all_failing, targets)
        if is_retry:
            max_age = timedelta(0)
        active_count = 0
        # If the user has accepted the total, each check gets its own ceiling, not the default.
        is_accepted = self._verify_accepted_cost(targets, max_age)
        for domain in targets:
            ceiling = None
            if is_accepted:
                ceiling = self.catalogue.read(read_cost, [domain], max_age, depth).ceiling or None
            request = CheckRequest(
                domain,
                CheckReason.PERSON,
                asked_by=user_id,
                force=is_retry,
                limits=self.limits,
                trigger=Trigger.PROGRAM if self.is_unattended else Trigger.CLICK,
                read_all=ReadAll.NO,
                accepted_ceiling=ceiling,
            )
            with suppress(AlreadyFresh):
                result = request_check(request, checks=self.checks, publisher=self.publisher)
                if result.check.state is CheckState.ACTIVE:  # A stopped check stays stopped.
                    active_count += 1
        return active_count

    def watch(self, domains: Sequence[DomainName], user_id: int, role: Role | None = None) -> str:
        """Watch a few domains and check the outdated ones; return the refusal, if any."""
        for domain in domains:
            self.watches.add(user_id, domain, role)
        return self.check_in_bulk(domains, user_id, wanted_domains_sql(user_id))

    def create_list(
        self,
        name: str,
        domains: Sequence[DomainName],
        user_id: int,
        rivals: Sequence[DomainName] = (),
    ) -> tuple[int, str]:
        """Create a list and check its outdated domains; return its ID and the refusal, if any."""
        list_id = self.lists.create(user_id, name, domains, rivals)
        return list_id, self._check_added(list_id, user_id, [*domains, *rivals])

    def add_to_list(
        self,
        list_id: int,
        domains: Sequence[DomainName],
        user_id: int,
        rivals: Sequence[DomainName] = (),
    ) -> tuple[int, str]:
        """Add domains and check the outdated ones; return how many are new, and the refusal."""
        added_count = self.lists.add(list_id, user_id, domains, rivals)
        return added_count, self._check_added(list_id, user_id, [*domains, *rivals])

    def edit_list(self, list_id: int, edit: ListEdit, user_id: int, *, accepts_losses: bool) -> str:
        """Change a list, and check the added domains that are outdated; return the refusal."""
        self.lists.edit(list_id, user_id, edit, accepts_losses=accepts_losses)
        added = [*edit.clients, *edit.rivals]
        if not added:
            return ""
        return self._check_added(list_id, user_id, added)

    def check_list(self, list_id: int, user_id: int, *, failed: bool = False) -> None:
        """Check a list's outdated domains, or instead retry the `failed`. Raises: BudgetUsed."""
        self.lists.require_editor(list_id, user_id)
        rows = self.catalogue.read(read_list_rows, list_id).rows
        if failed:
            domains = [row.domain for row in rows if row.needs_retry]
            # A maximum age of 0 forces the retry.
            self._request_for_list(list_id, user_id, domains, max_age=timedelta(0))
        else:
            domains = [row.domain for row in rows if not row.needs_retry]
            self._request_for_list(list_id, user_id, domains)

    def check_in_bulk(
        self, domains: Iterable[DomainName], user_id: int, wanted: Template | None = None
    ) -> str:
        """Queue background checks of the outdated domains; return the refusal, if any.

        `wanted` is SQL for the domains that are still wanted; see `BulkRequest`.
        """
        try:
            targets = list(domains)
            request = self.bulk_request(user_id)
            is_accepted = self._verify_accepted_cost(targets, request.window)
            request = replace(request, is_accepted=is_accepted, payer=user_id, wanted=wanted)
            request_domains(targets, request, imports=self.imports, publisher=self.publisher)
        except BudgetUsed as error:
            return str(error)
        return ""

    def bulk_request(self, user_id: int, max_age: timedelta | None = None) -> BulkRequest:
        """Build the bulk request for a user's domains. `max_age` overrides the site's."""
        if max_age is None:
            max_age = self.limits.max_age
        return BulkRequest(
            reason=CheckReason.IMPORT,
            window=max_age,
            requester=list_requester(user_id),
            depth=self.limits.depth,
            asked_by=user_id,
            pages_per_day=self.limits.pages_per_day,
            is_unattended=self.is_unattended,
        )

    def _check_added(self, list_id: int, user_id: int, domains: Iterable[DomainName]) -> str:
        try:
            self._request_for_list(list_id, user_id, dict.fromkeys(domains))
        except BudgetUsed as error:
            return str(error)
        return ""

    def _request_for_list(
        self,
        list_id: int,
        user_id: int,
        domains: Iterable[DomainName],
        max_age: timedelta | None = None,
    ) -> None:
        """Request checks, charged to the list's owner. Large checks are charged to `user_id`."""
        owner_id = self.lists.get(list_id, user_id).user_id
        targets = list(domains)
        request = self.bulk_request(owner_id, max_age)
        request = replace(
            request,
            is_accepted=self._verify_accepted_cost(targets, request.window),
            payer=user_id,
            rivals=frozenset(self.catalogue.read(read_roles, list_id).rivals),
            wanted=list_domains_sql(list_id),
        )
        try:
            request_domains(targets, request, imports=self.imports, publisher=self.publisher)
        except BudgetUsed:
            if owner_id == user_id:
                raise
            reason = _("This list’s checks count against its owner’s allowance, which is used up.")
            next_check = self.catalogue.read(
                describe_next_check, owner_id, self.limits.pages_per_day
            )
            raise BudgetUsed(f"{reason} {next_check}".rstrip()) from None

    def _verify_accepted_cost(self, domains: Sequence[DomainName], max_age: timedelta) -> bool:
        """Return whether the user has accepted the cost, so checks may pass the default ceiling.

        Raises: BudgetUsed if the cost needs agreement, and has outgrown what the user was shown.
        """
        read = self.catalogue.read
        if self.is_unattended:
            return False  # No cost was shown.
        if read(read_quota) is None:
            return False  # No provider bills the searches.
        cost = read(read_cost, domains, max_age, self.limits.depth)
        if cost.ceiling <= (self.accepts or 0):
            return True
        if cost.searches > read(read_default_ceiling):
            template = _(
                "No check was started: that now costs {}, which you have not agreed to yet."
            )
            raise BudgetUsed(template.format(cost.describe()))
        return False  # The checks are cheap enough to need no agreement.


def _are_all_failing(connection: Connection, domains: Sequence[DomainName]) -> bool:
    names = [domain.name for domain in domains]
    count_failing = t"SELECT count(*) FROM domains WHERE domain = ANY({names}) AND {IS_FAILING_SQL}"
    return run_sql(connection, count_failing).scalar() == len(set(names))
