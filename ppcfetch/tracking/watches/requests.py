"""What people do that starts checks, with one set of limits for the site and the API."""

from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import timedelta

from ppcfetch.archive.pace import read_ordinary_searches
from ppcfetch.archive.postgres.quota import read_quota
from ppcfetch.catalogue.reader import Catalogue
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.fetching.refresh.fetch import Fetch, FetchReason, WalkScope
from ppcfetch.fetching.refresh.import_domains import request_domains
from ppcfetch.fetching.refresh.postgres.budget import BudgetUsed, describe_next_check
from ppcfetch.fetching.refresh.postgres.bulk_request import BulkRequest, PostgresImports
from ppcfetch.fetching.refresh.request import AlreadyFresh, Fetches, Request, request_refresh
from ppcfetch.queue.ports import Publisher
from ppcfetch.tracking.lists.cancelling import requester_of
from ppcfetch.tracking.lists.lists import PostgresLists
from ppcfetch.tracking.lists.roles import Role, read_roles
from ppcfetch.tracking.lists.rows import Standing, read_list_rows
from ppcfetch.tracking.shares.cost import read_cost
from ppcfetch.tracking.watches.watches import PostgresWatches
from ppcfetch.words import _


@dataclass(frozen=True, slots=True, kw_only=True)
class Requests:
    """Requests of people. A refusal that is returned says why not all domains are checked now."""

    catalogue: Catalogue
    lists: PostgresLists
    watches: PostgresWatches
    fetches: Fetches
    imports: PostgresImports
    publisher: Publisher
    window: timedelta
    """The age at which a domain is outdated."""
    reach: WalkScope
    at_once: int
    pages_per_day: int | None
    accepts: int | None = None
    """The ceiling in searches that the person has been shown for this action."""
    is_unattended: bool = True
    """Whether a program acts, so that nobody can be shown a price."""

    def check(
        self,
        domain: DomainName,
        user_id: int,
        *,
        force: bool = False,
        gives_consent: bool | None = None,
        is_visit: bool = False,
    ) -> Fetch:
        """Return a new or running check. Raises: AlreadyFresh, TooManyActive, BudgetUsed."""
        wanted = Request(
            domain=domain,
            reason=FetchReason.PERSON,
            asked_by=user_id,
            force=force,
            window=self.window,
            reach=self.reach,
            limit=self.at_once,
            pages_per_day=self.pages_per_day,
            gives_consent=gives_consent,
            accepts=self.accepts,
            is_unattended=self.is_unattended,
            is_visit=is_visit,
        )
        return request_refresh(wanted, fetches=self.fetches, publisher=self.publisher).fetch

    def check_outdated(self, domains: Iterable[DomainName], user_id: int) -> None:
        """Check the outdated ones of a few domains at once. Raises: TooManyActive, BudgetUsed."""
        asked = list(domains)
        is_accepted = self._is_accepted(asked, self.window)
        for domain in asked:
            own = (
                self.catalogue.read(read_cost, [domain], self.window, self.reach)
                if is_accepted
                else None
            )
            with suppress(AlreadyFresh):
                each = replace(self, accepts=(own and own.ceiling) or None)
                each.check(domain, user_id, gives_consent=False)

    def watch(self, domains: Sequence[DomainName], user_id: int, role: Role | None = None) -> str:
        """Watch a few domains and check the outdated ones; return the refusal, if any."""
        for domain in domains:
            self.watches.add(user_id, domain, role)
        return self.check_in_bulk(domains, user_id)

    def create_list(
        self,
        name: str,
        domains: Sequence[DomainName],
        user_id: int,
        rivals: Sequence[DomainName] = (),
    ) -> tuple[int, str]:
        """Create a list and check its outdated domains; return its ID and the refusal, if any."""
        created = self.lists.create(user_id, name, domains, rivals)
        return created, self._check_added(created, user_id, [*domains, *rivals])

    def add_to_list(
        self,
        list_id: int,
        domains: Sequence[DomainName],
        user_id: int,
        rivals: Sequence[DomainName] = (),
    ) -> tuple[int, str]:
        """Add domains and check the outdated ones; return how many are new, and the refusal."""
        added = self.lists.add(list_id, user_id, domains, rivals)
        return added, self._check_added(list_id, user_id, [*domains, *rivals])

    def check_list(self, list_id: int, user_id: int, *, failed: bool = False) -> None:
        """Check a list's outdated domains, or those whose check has failed. Raises: BudgetUsed."""
        self.lists.require_editor(list_id, user_id)
        rows = self.catalogue.read(read_list_rows, list_id).rows
        chosen = (row.domain for row in rows if (row.standing is Standing.FAILED) is failed)
        self._request_for_list(list_id, user_id, chosen, timedelta(0) if failed else None)

    def check_in_bulk(self, domains: Iterable[DomainName], user_id: int) -> str:
        """Check the outdated ones of many domains; return the refusal, if any."""
        try:
            asked = list(domains)
            self._request(asked, self._agreed(asked, self.wish(user_id), user_id))
        except BudgetUsed as used:
            return str(used)
        return ""

    def wish(self, user_id: int, window: timedelta | None = None) -> BulkRequest:
        """Return what is wanted of the domains of a person's lists."""
        return BulkRequest(
            FetchReason.IMPORT,
            self.window if window is None else window,
            requester_of(user_id),
            self.reach,
            asked_by=user_id,
            pages_per_day=self.pages_per_day,
            is_unattended=self.is_unattended,
        )

    def _check_added(self, list_id: int, user_id: int, domains: Iterable[DomainName]) -> str:
        try:
            self._request_for_list(list_id, user_id, dict.fromkeys(domains))
        except BudgetUsed as used:
            return str(used)
        return ""

    def _request_for_list(
        self,
        list_id: int,
        user_id: int,
        domains: Iterable[DomainName],
        window: timedelta | None = None,
    ) -> None:
        """Request checks at the cost of the list's owner. Large ones cost the editor who asks."""
        owner = self.lists.get(list_id, user_id).user_id
        asked = list(domains)
        wish = self._agreed(asked, self.wish(owner, window), user_id)
        rivals = frozenset(self.catalogue.read(read_roles, list_id).rivals)
        try:
            self._request(asked, replace(wish, rivals=rivals))
        except BudgetUsed:
            if owner == user_id:
                raise
            used = _("This list’s checks count against its owner’s allowance, which is used up.")
            next_check = self.catalogue.read(describe_next_check, owner, self.pages_per_day)
            raise BudgetUsed(f"{used} {next_check}".rstrip()) from None

    def _request(self, domains: Sequence[DomainName], wish: BulkRequest) -> None:
        request_domains(domains, wish, imports=self.imports, publisher=self.publisher)

    def _agreed(self, domains: Sequence[DomainName], wish: BulkRequest, person: int) -> BulkRequest:
        return replace(wish, is_accepted=self._is_accepted(domains, wish.window), payer=person)

    def _is_accepted(self, domains: Sequence[DomainName], window: timedelta) -> bool:
        """Return whether the ceiling that was shown still covers the checks of the domains.

        Raises: BudgetUsed if it does not, and they cost more than an ordinary look-up.
        """
        read = self.catalogue.read
        if self.is_unattended or read(read_quota) is None:
            return False
        cost = read(read_cost, domains, window, self.reach)
        is_covered = cost.ceiling <= (self.accepts or 0)
        if not is_covered and cost.searches > read(read_ordinary_searches):
            words = _("No check was started: that now costs {}, which you have not agreed to yet.")
            raise BudgetUsed(words.format(cost.describe()))
        return is_covered
