"""Request checks for a whole list of domains, in batches.

Each batch is one transaction. A domain is skipped if it is fresh (checked recently) or active
(being checked now).
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from itertools import islice

from ppcfetch.checks.lifecycle.postgres.bulk_request import BulkChecks, BulkRequest
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.list_import import ListEntry
from ppcfetch.queue.after_commit import publish_committed
from ppcfetch.queue.ports import Publisher

BATCH = 500
MAX_REFUSED = 1000
"""At most this many invalid lines are reported individually; further ones are only counted."""


@dataclass(frozen=True, slots=True)
class ImportResult:
    """The running totals of an import: how many input lines had each outcome.

    The fields are the keys of `ppcfetch import --json`.
    """

    lines: int = 0
    """The number of the last line that was processed."""
    asked: int = 0
    """The number of checks that were created, or would be in a dry run."""
    duplicate: int = 0
    fresh: int = 0
    active: int = 0
    refusals: int = 0
    refused: tuple[ListEntry, ...] = ()
    """The first `MAX_REFUSED` lines without a valid domain; `refusals` counts all such lines."""

    @property
    def valid(self) -> int:
        """The number of lines with a valid domain, including duplicates."""
        return self.asked + self.duplicate + self.fresh + self.active


def import_domains(
    entries: Iterable[ListEntry],
    options: BulkRequest,
    *,
    imports: BulkChecks,
    publisher: Publisher,
    on_progress: Callable[[ImportResult], None],
    save_batch: Callable[[Sequence[DomainName]], object] = lambda _domains: None,
    dry_run: bool = False,
) -> ImportResult:
    """Request a check of each domain that is not fresh or active.

    `save_batch` is called with each batch's domains before they are requested, and `on_progress`
    with the totals afterwards. An interrupted import can safely be repeated.
    Raises: DatabaseUnavailable.
    """
    totals, seen = ImportResult(), set[str]()
    remaining = iter(entries)
    while batch := list(islice(remaining, BATCH)):
        domains = _take_unseen_domains(batch, seen)
        if dry_run:
            result = imports.count_skipped(domains, options)
        else:
            save_batch(domains)
            result = imports.request_checks(domains, options)
        totals = _add_batch(totals, batch, domains, fresh=result.fresh, active=result.active)
        publish_committed(publisher, result.jobs)
        on_progress(totals)
    return totals


def request_domains(
    domains: Iterable[DomainName],
    options: BulkRequest,
    *,
    imports: BulkChecks,
    publisher: Publisher,
) -> ImportResult:
    """Call `import_domains` for parsed domains, putting a list's clients before their rivals."""
    clients_first = sorted(domains, key=lambda domain: domain in options.rivals)
    entries = (ListEntry(number, domain) for number, domain in enumerate(clients_first, 1))
    return import_domains(
        entries, options, imports=imports, publisher=publisher, on_progress=lambda _report: None
    )


def _take_unseen_domains(batch: Sequence[ListEntry], seen: set[str]) -> list[DomainName]:
    domains = []
    for entry in batch:
        if entry.domain is not None and entry.domain.name not in seen:
            seen.add(entry.domain.name)
            domains.append(entry.domain)
    return domains


def _add_batch(
    totals: ImportResult,
    batch: Sequence[ListEntry],
    domains: Sequence[DomainName],
    *,
    fresh: int,
    active: int,
) -> ImportResult:
    refused = tuple(entry for entry in batch if entry.domain is None)
    valid = len(batch) - len(refused)
    return ImportResult(
        lines=batch[-1].line,
        asked=totals.asked + len(domains) - fresh - active,
        duplicate=totals.duplicate + valid - len(domains),
        fresh=totals.fresh + fresh,
        active=totals.active + active,
        refusals=totals.refusals + len(refused),
        refused=(totals.refused + refused)[:MAX_REFUSED],
    )
