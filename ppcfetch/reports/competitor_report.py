"""Build the report that an agency sends to a client: rivals' news, brand use, figures and ads.

Ada prepares July's report to Oak. Each piece of news, such as "Elm cut a price", is a *row* with a
checkbox. A row is *left out* if Ada unticks it, and then no other section may show that news.
A row whose amount OCR may have misread is left out until she confirms it with a tick.

A new link stores its page, so a report is built for a sent link (`options.is_sent`) only if that is
a *legacy link*, which has no stored page. Such a report must not gain anything that its author
never saw: neither news that was found later, nor sections that later releases have added.
The older the link, the more it lacks: `ReportOptions` says which option marks which layout.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime
from functools import partial

from sqlalchemy import Connection

from ppcfetch.catalogue.titles import read_brand_names
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.checks.lifecycle.early_count import EarlyCount
from ppcfetch.checks.lifecycle.postgres.early_counts import read_early_counts
from ppcfetch.days import ARCHIVE_LAG, archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import _
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news.event import Event
from ppcfetch.news.grouping.ranking import MAX_RIVAL_ROWS
from ppcfetch.news.queries.details import read_ads_by_key
from ppcfetch.news.queries.event_filter import PeriodRule
from ppcfetch.news.queries.history import is_unfinished
from ppcfetch.news.queries.volume_details import without_third_parties
from ppcfetch.reports.active_ads import count_active_ads
from ppcfetch.reports.brand_use import BrandUse, read_brand_uses
from ppcfetch.reports.changes import (
    ReportRow,
    RivalRows,
    keys_of_offers,
    read_changes,
    unconfirmed_keys,
    with_unticked_keys,
    without_unticked,
)
from ppcfetch.reports.current_offers import Shop, read_shops_of_report
from ppcfetch.reports.facts import Facts, read_facts, with_newest_ads
from ppcfetch.reports.hidden_domains import HiddenDomains
from ppcfetch.reports.mention_rows import MentionRows, read_mention_rows, with_mentions
from ppcfetch.reports.redaction import (
    redact_brand_uses,
    redact_events,
    redact_facts,
    redact_saved_ads,
    redact_shops,
)
from ppcfetch.reports.report import (
    MAX_DETAILED_RIVALS,
    Report,
    ReportOptions,
    read_base_report,
    read_ticked_ads,
)
from ppcfetch.reports.saved_ads import SavedAd
from ppcfetch.reports.unticked import LeftOutFilter, read_repeats
from ppcfetch.watches.known_days import read_known_days


@dataclass(frozen=True, slots=True)
class Example:
    """A saved ad that the author shows to the client, with the author's note."""

    ad: StoredAd
    note: str = ""
    change: ReportRow | None = None
    revealed_rivals: Sequence[str] = ()
    """The rivals whose advertiser ran the ad. If one leaves the list, shared links drop the ad."""


@dataclass(frozen=True, slots=True)
class CompetitorReport:
    """The content of a client report, plus the unticked rows that only the author's form shows."""

    options: ReportOptions
    made_at: datetime
    ticked_changes: Sequence[RivalRows]
    """Each rival's rows that the client gets."""
    brand_uses: Sequence[BrandUse]
    compared: Mapping[DomainName, int]
    """Each checked domain's number of active ads, in descending order."""
    unchecked: int
    """How many domains have had no complete check since the period began."""
    unchecked_names: Sequence[DomainName]
    examples: Sequence[Example]
    is_unfinished: bool
    """Whether the domains' ads are still being read, or their history is being backfilled."""
    all_changes: Sequence[RivalRows] = ()
    """Each rival's changes including the unticked rows, for the author to choose from."""
    names: Mapping[str, str] = field(default_factory=dict)
    """Each domain's display name."""
    left_out: Collection[str] = ()
    """The keys of the rows that are unticked, or unconfirmed and not ticked."""
    shops: Sequence[Shop] = ()
    """The offer table: what the client and the largest rivals offer at the period's end."""
    more_shops: int = 0
    """How many of the report's domains the offer table omits."""
    facts: Mapping[DomainName, Facts] = field(default_factory=dict)
    """Each domain's figures and sample ads: the client first, then rivals by running ads."""
    mentions: Sequence[MentionRows] = ()
    """The ads in which rivals name the client. Only the ticked ones are among the changes."""
    repeats: Mapping[str, str] = field(default_factory=dict)
    """Maps the key of each duplicate (same text or picture) of an unticked ad to that ad's key."""
    early_counts: Mapping[DomainName, EarlyCount] = field(default_factory=dict)
    """Provisional ad counts of the partly checked domains, which have no `facts`."""
    news_warnings: Mapping[str, str] = field(default_factory=dict)
    """For each domain whose news of the period may be missing, the sentence that says why."""

    @property
    def offered_rows(self) -> Sequence[ReportRow]:
        """The rows that the author can tick and reword."""
        rows: list[ReportRow] = []
        for mentions in self.mentions:
            rows += mentions.rows
        return rows + [row for rival in self.all_changes for row in rival.rows]


def read_competitor_report(
    connection: Connection, options: ReportOptions, *, is_over: bool | None = None
) -> CompetitorReport:
    """Build a client report. Raises: NotAllowedNow if a domain is not in the list.

    `is_over` says whether the period has ended in the reader's time zone (default: the archive's).
    """
    base = read_base_report(connection, options)
    if is_over is None:
        is_over = options.period.last < archive_day(base.made_at)
    domains = [entry.domain for entry in base.standings]
    early_counts = _read_early_counts(connection, base)
    brand_names = read_brand_names(connection, {*domains, *base.unchecked_names, *early_counts})
    names = {domain: options.edits.names.get(domain, name) for domain, name in brand_names.items()}
    hidden = HiddenDomains(connection, options)

    # The author's form offers all news, but the client gets only the ticked rows.
    mentions = read_mention_rows(connection, options, names)
    all_changes = _read_all_changes(connection, base, names, hidden, is_over=is_over)
    rekeyed_changes = [with_unticked_keys(rival, options.unticked) for rival in all_changes]
    left_out_row_keys = _read_left_out_keys(connection, options, all_changes)
    ticked_changes = _select_ticked(options, all_changes, mentions, left_out_row_keys)

    brand_uses = read_brand_uses(connection, options, options.findings)
    saved_ads = read_ticked_ads(connection, options)
    if options.is_sent:  # In the form, the author decides on those that reveal a hidden domain.
        brand_uses = redact_brand_uses(hidden, brand_uses)
        saved_ads = redact_saved_ads(hidden, saved_ads)

    # The news that was left out must not reappear in charts, sample ads or the table of offers.
    left_out = left_out_row_keys | keys_of_offers(all_changes, options.unticked)
    unticked_mentions = {}
    if not options.is_sent:
        unticked_mentions = {rival.domain: rival.unticked for rival in mentions}
    content_filter = LeftOutFilter(left_out, rekeyed_changes, unticked_mentions=unticked_mentions)

    featured: Sequence[StoredAd] = ()
    if options.is_concise:
        featured = _read_ads_of_rows(connection, ticked_changes)
    facts = _read_facts(connection, base, content_filter, featured=featured, is_over=is_over)
    facts = redact_facts(hidden, facts)
    sample_ads = [ad for entry in facts.values() for ad in entry.ads]

    shops = _read_offer_table(connection, base)

    return CompetitorReport(
        options=options,
        made_at=base.made_at,
        ticked_changes=ticked_changes,
        brand_uses=brand_uses,
        compared=_read_comparison(connection, base),
        unchecked=base.unchecked,
        unchecked_names=base.unchecked_names,
        examples=_read_examples(connection, options, saved_ads),
        is_unfinished=is_unfinished(connection, domains),
        all_changes=rekeyed_changes,
        names=names,
        mentions=mentions,
        left_out=left_out,
        facts=facts,
        repeats=read_repeats(connection, sample_ads, options.unticked),
        shops=content_filter.shorten_quotes(connection, redact_shops(hidden, shops)),
        more_shops=base.domain_count - len(shops),
        early_counts=early_counts,
        news_warnings=_describe_missing_news(connection, options, names),
    )


def _read_offer_table(connection: Connection, base: Report) -> Sequence[Shop]:
    # A legacy link that records no ticks is older than the table of offers. Its author never saw
    # that table, and could not untick its entries.
    if base.options.confirmed is None:
        return ()
    return read_shops_of_report(connection, base)


def _read_all_changes(
    connection: Connection,
    base: Report,
    names: Mapping[str, str],
    hidden: HiddenDomains,
    *,
    is_over: bool,
) -> list[RivalRows]:
    options = base.options
    rivals = [entry.domain for entry in base.standings if entry.domain != options.client]
    main_rows = MAX_RIVAL_ROWS if options.is_concise else 2 * MAX_RIVAL_ROWS
    rule = PeriodRule.HAPPENED_OR_FOUND
    if options.is_sent:
        rule = PeriodRule.HAPPENED  # The link must gain no row that its author has not seen.

    all_changes = read_changes(
        connection,
        rivals,
        options.period,
        options.user_id,
        names=names,
        in_detail=rivals[:MAX_DETAILED_RIVALS],
        with_volume_changes=options.with_volume_changes,
        unticked=options.unticked,
        main_row_limit=main_rows,
        with_feeds=options.is_concise,
        with_payers=not options.is_sent,
        is_over=is_over,
        rule=rule,
        filter_events=partial(redact_events, hidden),
    )
    return [options.edits.promote(_split_off_unconfirmed(rival)) for rival in all_changes]


def _select_ticked(
    options: ReportOptions,
    all_changes: Sequence[RivalRows],
    mentions: Sequence[MentionRows],
    left_out: Collection[str],
) -> Sequence[RivalRows]:
    """Return the rows that the client gets, for each rival that has any."""
    ticked_changes = []
    for rival in all_changes:
        ticked = without_unticked(rival, left_out)
        if ticked.main_rows or ticked.more:
            ticked_changes.append(ticked)
    return with_mentions(ticked_changes, mentions, options.confirmed or ())


def _read_examples(
    connection: Connection, options: ReportOptions, saved: Sequence[SavedAd]
) -> list[Example]:
    ads = read_ads_by_key(connection, {ad.key for ad in saved})
    rivals = [rival.name for rival in options.rivals or ()]
    revealed = HiddenDomains(connection, options).domains_revealed_by_ads(saved, rivals)
    return [
        Example(ads[ad.key], ad.note, revealed_rivals=revealed.get(ad.id, ()))
        for ad in saved
        if ad.key in ads
    ]


def _describe_missing_news(
    connection: Connection, options: ReportOptions, names: Mapping[str, str]
) -> Mapping[str, str]:
    """Return a warning for each domain whose news may be incomplete; none for a legacy link.

    Each domain gets its own sentence, so that a shared link can drop it if that rival is removed.
    """
    if options.is_sent:
        return {}
    known = read_known_days(connection, names, options.period.first, options.period.last)
    sentences = {}
    for warning in known.warnings:
        for domain, known_until in warning.domains.items():
            if domain != options.client.name:
                sentences[domain] = warning.describe(domain, names[domain])
            elif known_until and warning.has_unknown_days:  # Only its figures are reported.
                sentences[domain] = warning.describe(domain, _("your site"))
    return sentences


def _read_early_counts(connection: Connection, base: Report) -> Mapping[DomainName, EarlyCount]:
    """Return the provisional counts of partly checked domains, unless too late for the period.

    A legacy link gets none, since its author never saw them.
    """
    options = base.options
    if options.is_sent or not base.unchecked:
        return {}
    rivals = options.rivals or base.unchecked_names
    counts = read_early_counts(connection, [options.client, *rivals])
    latest = options.period.last + ARCHIVE_LAG
    return {domain: count for domain, count in counts.items() if count.day <= latest}


def _read_left_out_keys(
    connection: Connection, options: ReportOptions, changes: Sequence[RivalRows]
) -> set[str]:
    """Return the keys of unticked rows, rows newer than a legacy link, and unconfirmed rows.

    An unconfirmed row is included in the report if the author has ticked it.
    """
    left_out = _read_unseen_keys(connection, options, changes).union(options.unticked)
    if options.confirmed is not None:
        left_out |= unconfirmed_keys(changes).difference(options.confirmed)
    return left_out


def _read_unseen_keys(
    connection: Connection, options: ReportOptions, changes: Sequence[RivalRows]
) -> set[str]:
    """Return the keys of the rows that were found only after a link had been created."""
    if not options.is_sent:
        return set()
    rows = [row for rival in changes for row in rival.rows]
    event_ids = [event_id for row in rows for event_id in row.event_ids]
    sent_at = options.sent_at
    query = t"""
        SELECT id
        FROM events later
        WHERE id = ANY(CAST({event_ids} AS bigint[])) AND known_at > {sent_at}
            -- If it replaces an older event about the same ads, the author has read that news.
            AND NOT EXISTS (
                SELECT FROM events earlier
                WHERE earlier.domain = later.domain
                    AND earlier.day BETWEEN {options.period.first} AND {options.period.last}
                    AND earlier.known_at <= {sent_at}
                    AND earlier.is_superseded AND earlier.creative_ids && later.creative_ids
            )
    """
    unseen_ids = set(run_sql(connection, query).scalars())
    return {row.key for row in rows if unseen_ids.issuperset(row.event_ids)}


def _split_off_unconfirmed(changes: RivalRows) -> RivalRows:
    """Give each unconfirmed offer nested under a volume change its own row, to be ticked."""
    added = []
    for row in changes.rows:
        for nested in row.nested_rows:
            if nested.is_doubted:
                added.append(replace(nested, rank=row.rank))
    return replace(
        changes, collapsed_rows=[*changes.collapsed_rows, *added], more=changes.more + len(added)
    )


def _read_ads_of_rows(connection: Connection, changes: Sequence[RivalRows]) -> Sequence[StoredAd]:
    """Return the example ad of each main row that has one: a launch, offer change or mention."""
    keys = []
    for rival in changes:
        keys += [row.ad_key for row in rival.main_rows if row.sentence and row.ad_key]
    ads = read_ads_by_key(connection, set(keys))
    return [ads[key] for key in keys if key in ads]


def _read_facts(
    connection: Connection,
    base: Report,
    content_filter: LeftOutFilter,
    *,
    featured: Sequence[StoredAd],
    is_over: bool,
) -> Mapping[DomainName, Facts]:
    """Return each domain's figures, chart markers and sample ads, minus what is left out."""
    options = base.options
    domains = [*(entry.domain for entry in base.standings), *base.unchecked_names]
    by_domain = read_facts(connection, domains, options.period, options.user_id, is_over=is_over)

    def client_then_largest(domain: DomainName) -> tuple[bool, float]:
        running_ads = by_domain[domain].comparison.ads or 0
        return domain != options.client, -running_ads

    facts = {domain: by_domain[domain] for domain in sorted(by_domain, key=client_then_largest)}
    if not options.with_volume_changes:
        # The author of this legacy link saw no chart markers or ads.
        return {domain: replace(entry, volume_changes=()) for domain, entry in facts.items()}

    # Each volume change gets a marker in its domain's chart, unless its row is left out.
    all_volume_changes: list[Event] = []
    for domain, entry in by_domain.items():
        volume_changes = entry.volume_changes
        if options.is_sent:  # No legacy link showed the volume changes of third parties.
            volume_changes = without_third_parties(volume_changes)
        all_volume_changes += volume_changes

        marked = []
        for event in volume_changes:
            is_unseen = options.sent_at is not None and event.known_at > options.sent_at
            if not (is_unseen or content_filter.hides_event(event)):
                marked.append(event)
        facts[domain] = replace(entry, volume_changes=marked)

    content_filter = replace(content_filter, volume_changes=all_volume_changes)
    rivals = [domain for domain in domains if domain != options.client]
    return with_newest_ads(
        connection,
        facts,
        rivals,
        options.user_id,
        filter_ads=partial(content_filter.filter_ads, connection),
        featured=featured,
        clients=(),
        with_longest=True,
    )


def _read_comparison(connection: Connection, base: Report) -> Mapping[DomainName, int]:
    domains = [entry.domain for entry in base.standings]
    active = count_active_ads(connection, domains, base.options.period)
    domains.sort(key=lambda domain: (-active[domain], domain.name))
    return {domain: active[domain] for domain in domains}
