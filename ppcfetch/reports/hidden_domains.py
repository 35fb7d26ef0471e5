"""Find the domains that a client report must not give away, and the advertisers that would.

An agency's list may hold oak.example, elm.example and ash.example. In a report to Oak about Elm,
ash.example is *hidden*: it is another client, or a rival that the author left out. Ash Ltd, which
advertises it, is *revealing*: if it also has ads to Elm's site, the report must not name it.
"""

from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass
from functools import cached_property

from sqlalchemy import Connection

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.followed import visible_list_entries_sql
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.reports.report import ReportOptions, read_report_domains
from ppcfetch.reports.saved_ads import SavedAd
from ppcfetch.verdicts import Verdict
from ppcfetch.verdicts.accounts import read_verdicts_and_owners
from ppcfetch.verdicts.store import read_given_verdicts


@dataclass(frozen=True)
class HiddenDomains:
    """The hidden domains of one report. They are read on first use."""

    connection: Connection
    options: ReportOptions

    @cached_property
    def domains(self) -> Sequence[str]:
        """The domains that are or were in the list, and that the report must not reveal."""
        options = self.options
        if options.rivals is None:
            return []  # The oldest reports do not record their rivals.

        if options.is_sent:
            # What the client has received stays, except for rivals that have left the list since.
            still_listed = read_report_domains(self.connection, options)
            return [rival.name for rival in options.rivals if rival.name not in still_listed]

        # A new report hides every domain that was ever in the list, except those that it covers.
        query = t"""
            SELECT domain FROM (
                SELECT list_id, domain FROM ({visible_list_entries_sql(options.user_id)}) listed
                UNION SELECT list_id, domain FROM removed_list_domains
            ) ever_listed
            WHERE list_id = {options.list_id} AND domain <> {options.client.name}
                AND domain <> ALL(CAST({options.rival_names} AS text[]))
        """
        return run_sql(self.connection, query, plan_once=True).scalars().all()

    @cached_property
    def shown_domains(self) -> Sequence[DomainName]:
        """The client, and the report's rivals that are not hidden."""
        reported = (self.options.client, *(self.options.rivals or ()))
        return [domain for domain in reported if domain.name not in self.domains]

    def revealing_advertisers(self, advertiser_ids: Iterable[str | None]) -> Collection[str]:
        """Return those of the advertisers that advertise a hidden domain."""
        candidates = set(filter(None, advertiser_ids))
        if not candidates:
            return ()  # This saves reading the hidden domains.
        return self._read_advertised_domains(candidates, self.domains).keys()

    def names_to_redact(self) -> list[str | None]:
        """Return the names of the revealing advertisers that also have ads to a shown domain."""
        if not self.domains:
            return []
        shown = [str(domain) for domain in self.shown_domains]
        query = t"""
            SELECT advertiser_id, name FROM advertisers
            WHERE advertiser_id IN (
                SELECT advertiser_id FROM domain_advertisers
                WHERE domain = ANY(CAST({self.domains} AS text[]))
                INTERSECT
                SELECT advertiser_id FROM domain_advertisers
                WHERE domain = ANY(CAST({shown} AS text[]))
            )
        """
        candidates = run_sql(self.connection, query).all()
        revealing = self.revealing_advertisers(row.advertiser_id for row in candidates)
        return [row.name for row in candidates if row.advertiser_id in revealing]

    def domains_revealed_by_ads(
        self, ads: Sequence[SavedAd], domains: Sequence[str]
    ) -> dict[int, list[str]]:
        """Map the ID of each saved ad that would reveal any of `domains` to those domains.

        Ash Ltd's ad to Elm's site reveals Ash, but not if Ash Ltd counts as Elm's own advertiser,
        as an agency of both would.
        """
        advertised = self._read_advertised_domains({ad.advertiser_id for ad in ads}, domains)
        suspect_ads = [ad for ad in ads if ad.advertiser_id in advertised]
        accounts = {(ad.domain.name, ad.advertiser_id) for ad in suspect_ads}
        _verdicts, own_accounts = read_verdicts_and_owners(
            self.connection, accounts, self.options.user_id
        )
        revealed = {}
        for ad in suspect_ads:
            if (ad.domain.name, ad.advertiser_id) not in own_accounts:
                revealed[ad.id] = advertised[ad.advertiser_id]
        return revealed

    def _read_advertised_domains(
        self, advertiser_ids: set[str], domains: Sequence[str]
    ) -> dict[str, list[str]]:
        """Map each advertiser that advertises any of `domains` to those domains.

        A coupon site's ads to Ash's site do not give Ash away. So a domain does not count if the
        author has marked the advertiser as a third party there.
        """
        if not (advertiser_ids and domains):
            return {}
        query = t"""
            SELECT domain, advertiser_id FROM domain_advertisers
            WHERE advertiser_id = ANY(CAST({list(advertiser_ids)} AS text[]))
                AND domain = ANY(CAST({domains} AS text[]))
        """
        rows = run_sql(self.connection, query, plan_once=True)
        accounts = sorted((row.domain, row.advertiser_id) for row in rows)
        verdicts = read_given_verdicts(self.connection, accounts, self.options.user_id)
        advertised: dict[str, list[str]] = {}
        for domain, advertiser_id in accounts:
            if verdicts.get((domain, advertiser_id)) is not Verdict.OTHER:
                advertised.setdefault(advertiser_id, []).append(domain)
        return advertised
