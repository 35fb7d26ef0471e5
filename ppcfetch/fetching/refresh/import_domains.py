"""Import a list: request each domain that is stale, many in one transaction."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import islice

from ppcfetch.domains.domain_list import Entry
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.fetching.refresh.postgres.bulk_request import BulkRequest, PostgresImports
from ppcfetch.queue.after_commit import publish_committed
from ppcfetch.queue.ports import Publisher

BATCH = 500
MAX_REFUSED = 1000
"""Refused lines that are reported one by one; more are counted."""


@dataclass(frozen=True, slots=True)
class Report:
    """What became of a list's lines."""

    lines: int = 0
    """The last line that was processed."""
    asked: int = 0
    """Fetches that were made, or would be in a dry run."""
    duplicate: int = 0
    fresh: int = 0
    active: int = 0
    refusals: int = 0
    refused: tuple[Entry, ...] = ()
    """The first MAX_REFUSED of the refusals."""

    @property
    def valid(self) -> int:
        """Lines with a domain, each domain counted as often as it is there."""
        return self.asked + self.duplicate + self.fresh + self.active


def import_domains(
    entries: Iterable[Entry],
    wish: BulkRequest,
    *,
    imports: PostgresImports,
    publisher: Publisher,
    told: Callable[[Report], None],
    keep: Callable[[Sequence[DomainName]], object] = lambda _domains: None,
    dry_run: bool = False,
) -> Report:
    """Request every domain of a list that is neither fresh nor being fetched.

    `keep` is called with the domains of each batch before they are requested, `told` with the
    report afterwards. After an interruption the same list can be imported again: what is active or
    fresh by then is skipped.
    Raises: DatabaseUnavailable.
    """
    report, seen = Report(), set[str]()
    source = iter(entries)
    while batch := list(islice(source, BATCH)):
        names = _new(batch, seen)
        if not dry_run:
            keep(names)
        states = imports.look(names, wish) if dry_run else imports.ask(names, wish)
        report = _added(report, batch, names, fresh=states.fresh, active=states.active)
        publish_committed(publisher, states.jobs)
        told(report)
    return report


def request_domains(
    domains: Iterable[DomainName],
    wish: BulkRequest,
    *,
    imports: PostgresImports,
    publisher: Publisher,
) -> Report:
    """Request those of the domains that are neither fresh nor being fetched."""
    clients_first = sorted(domains, key=lambda domain: domain in wish.rivals)
    entries = (Entry(number, domain) for number, domain in enumerate(clients_first, 1))
    return import_domains(
        entries, wish, imports=imports, publisher=publisher, told=lambda _report: None
    )


def _new(batch: Sequence[Entry], seen: set[str]) -> list[DomainName]:
    names = []
    for entry in batch:
        if entry.domain is not None and entry.domain.name not in seen:
            seen.add(entry.domain.name)
            names.append(entry.domain)
    return names


def _added(
    report: Report, batch: Sequence[Entry], names: Sequence[DomainName], *, fresh: int, active: int
) -> Report:
    refused = tuple(_refused(batch))
    valid = len(batch) - len(refused)
    return Report(
        lines=batch[-1].line,
        asked=report.asked + len(names) - fresh - active,
        duplicate=report.duplicate + valid - len(names),
        fresh=report.fresh + fresh,
        active=report.active + active,
        refusals=report.refusals + len(refused),
        refused=(report.refused + refused)[:MAX_REFUSED],
    )


def _refused(batch: Iterable[Entry]) -> Iterator[Entry]:
    return (entry for entry in batch if entry.domain is None)
