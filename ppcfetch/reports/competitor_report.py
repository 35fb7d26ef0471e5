"""Build the report that an agency sends to a client: rivals' news, brand use, figures and ads.

`web.reports` calls `read_competitor_report` with the report options. Each piece of news is a row,
which the author can untick by its key. A legacy link (`options.listed_by` is set) has no stored
page and is rebuilt on each visit, so content that its author never saw must be filtered out.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime
from functools import partial

from sqlalchemy import Connection, text

from ppcfetch.catalogue.titles import read_brand_names
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.checks.lifecycle.early_count import EarlyCount
from ppcfetch.checks.lifecycle.postgres.early_counts import read_early_counts
from ppcfetch.days import ARCHIVE_LAG, archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import _
from ppcfetch.news.event import Event
from ppcfetch.news.grouping.ranking import MAX_RIVAL_ROWS
from ppcfetch.news.queries.history import is_unfinished
from ppcfetch.news.queries.selection import PeriodRule, read_ads_by_key
from ppcfetch.news.queries.volume_details import without_third_parties
from ppcfetch.reports.active_ads import count_active_ads
from ppcfetch.reports.brand_use import BrandUse, read_brand_uses
from ppcfetch.reports.changes import (
    RivalChange,
    RivalChanges,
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
from ppcfetch.reports.unticked import Unticked, read_repeats
from ppcfetch.watches.known_days import read_known_days

# The events found after a link was created (:listed_by). An event does not count if it replaces an
# older one about the same ads (`earlier`), because the author has already read that news.
_SELECT_LATER_EVENTS = text("""
SELECT id FROM events later
WHERE id = ANY(CAST(:ids AS bigint[])) AND known_at > :listed_by AND NOT EXISTS (
    SELECT FROM events earlier
    WHERE domain = later.domain AND day BETWEEN :first AND :last AND known_at <= :listed_by
        AND is_superseded AND creative_ids && later.creative_ids
)
""")


@dataclass(frozen=True, slots=True)
class Example:
    """A saved ad that the author shows to the client, with the author's note."""

    ad: StoredAd
    note: str = ""
    change: RivalChange | None = None
    revealed_rivals: Sequence[str] = ()
    """The rivals whose advertiser ran the ad. A secret link loses the ad with any of them."""


@dataclass(frozen=True, slots=True)
class CompetitorReport:
    """The content of a client report, plus the unticked rows that only the author's form shows."""

    options: ReportOptions
    made_at: datetime
    changes: Sequence[RivalChanges]
    brand_uses: Sequence[BrandUse]
    compared: Mapping[DomainName, int]
    """Each checked domain's number of active ads, in descending order."""
    unchecked: int
    """How many domains have had no complete check since the period began."""
    unchecked_names: Sequence[DomainName]
    examples: Sequence[Example]
    is_unfinished: bool
    """Whether the domains' ads are still being read, or their history is being backfilled."""
    choices: Sequence[RivalChanges] = ()
    """Each rival's changes including the unticked rows, for the author to choose from."""
    names: Mapping[str, str] = field(default_factory=dict)
    """Each domain's display name."""
    left_out: Collection[str] = ()
    """The keys of the rows that are unticked, or unconfirmed and not ticked."""
    shops: Sequence[Shop] = ()
    """The offer table: what the client and the largest rivals offer at the period's end."""
    more_shops: int = 0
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
    def offered_rows(self) -> Sequence[RivalChange]:
        """The rows that the author can tick and reword."""
        changes = (row for rival in self.choices for row in (*rival.listed, *rival.further))
        return [*(row for rival in self.mentions for row in rival.rows), *changes]


def read_competitor_report(
    connection: Connection, options: ReportOptions, *, is_over: bool | None = None
) -> CompetitorReport:
    """Build a client report. Raises: NotAllowedNow if a domain is not in the list.

    `is_over` says whether the period has ended in the reader's time zone (default: the archive's).
    """
    # Count the ads. `standings` has an entry per checked domain, the largest first.
    base = read_base_report(connection, options)
    if is_over is None:
        is_over = options.period.last < archive_day(base.made_at)
    domains = [entry.domain for entry in base.standings]
    rivals = [domain for domain in domains if domain != options.client]
    early_counts = _read_early_counts(connection, base)
    brand_names = read_brand_names(connection, {*domains, *base.unchecked_names, *early_counts})
    names = {domain: options.edits.names.get(domain, name) for domain, name in brand_names.items()}
    # Read all news. Each rival has main rows (`listed`) and collapsed rows (`further`).
    mentions = read_mention_rows(connection, options, names)
    hidden = HiddenDomains(connection, options)
    all_changes = read_changes(
        connection,
        rivals,
        options.period,
        options.user_id,
        names=names,
        in_detail=rivals[:MAX_DETAILED_RIVALS],
        with_volume_changes=options.with_volume_changes,
        unticked=options.unticked,
        listed=MAX_RIVAL_ROWS if options.is_concise else 2 * MAX_RIVAL_ROWS,
        with_feeds=options.is_concise,
        with_payers=options.listed_by is None,
        is_over=is_over,
        # A link without a stored page must gain no row that its author has not seen.
        rule=PeriodRule.HAPPENED if options.listed_by else PeriodRule.HAPPENED_OR_FOUND,
        filter_events=partial(redact_events, hidden),
    )
    all_changes = [options.edits.promote(_split_off_unconfirmed(rival)) for rival in all_changes]
    left_out = _read_left_out_keys(connection, options, all_changes)
    ticked = (without_unticked(rival, left_out) for rival in all_changes)
    reported = [rival for rival in ticked if rival.listed or rival.more]
    changes = with_mentions(reported, mentions, options.ticked or ())
    # Read the other sections, in which the news that was left out must not reappear.
    uses = read_brand_uses(connection, options, options.findings)
    saved = read_ticked_ads(connection, options)
    if options.listed_by:  # In the form, the author decides on those that reveal a hidden domain.
        uses, saved = redact_brand_uses(hidden, uses), redact_saved_ads(hidden, saved)
    choices = [with_unticked_keys(rival, options.unticked) for rival in all_changes]
    left_out |= keys_of_offers(all_changes, options.unticked)
    featured = _read_ads_of_rows(connection, changes) if options.is_concise else ()
    quotes = {} if options.listed_by else {rival.domain: rival.unticked for rival in mentions}
    unticked = Unticked(left_out, choices, quotes=quotes)
    facts = redact_facts(
        hidden, _read_facts(connection, base, unticked, featured=featured, is_over=is_over)
    )
    # The author of a legacy link never saw the offer table, and could not untick its entries.
    shops = () if options.ticked is None else read_shops_of_report(connection, base)
    return CompetitorReport(
        options=options,
        made_at=base.made_at,
        changes=changes,
        brand_uses=uses,
        compared=_read_comparison(connection, base),
        unchecked=base.unchecked,
        unchecked_names=base.unchecked_names,
        examples=_read_examples(connection, options, saved),
        is_unfinished=is_unfinished(connection, domains),
        choices=choices,
        names=names,
        mentions=mentions,
        left_out=left_out,
        facts=facts,
        repeats=read_repeats(
            connection, [ad for entry in facts.values() for ad in entry.ads], options.unticked
        ),
        shops=unticked.shorten_quotes(connection, redact_shops(hidden, shops)),
        more_shops=base.listed - len(shops),
        early_counts=early_counts,
        news_warnings=_describe_missing_news(connection, options, names),
    )


def _read_examples(
    connection: Connection, options: ReportOptions, saved: Sequence[SavedAd]
) -> list[Example]:
    ads = read_ads_by_key(connection, {ad.key for ad in saved})
    rivals = [rival.name for rival in options.rivals or ()]
    revealed = HiddenDomains(connection, options).revealed_by(saved, rivals)
    return [
        Example(ads[ad.key], ad.note, revealed_rivals=revealed.get(ad.id, ()))
        for ad in saved
        if ad.key in ads
    ]


def _describe_missing_news(
    connection: Connection, options: ReportOptions, names: Mapping[str, str]
) -> Mapping[str, str]:
    """Return a sentence for each domain, so that a stored link can drop it with its rival.

    A legacy link gets none, since its author never saw them.
    """
    if options.listed_by:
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
    if options.listed_by or not base.unchecked:
        return {}
    counts = read_early_counts(
        connection, [options.client, *(options.rivals or base.unchecked_names)]
    )
    latest = options.period.last + ARCHIVE_LAG
    return {domain: count for domain, count in counts.items() if count.day <= latest}


def _read_left_out_keys(
    connection: Connection, options: ReportOptions, changes: Sequence[RivalChanges]
) -> set[str]:
    """Return the keys of unticked rows, rows newer than a legacy link, and unconfirmed rows.

    An unconfirmed row is included in the report if the author has ticked it.
    """
    left_out = _read_unseen_keys(connection, options, changes).union(options.unticked)
    if options.ticked is not None:
        left_out |= unconfirmed_keys(changes).difference(options.ticked)
    return left_out


def _read_unseen_keys(
    connection: Connection, options: ReportOptions, changes: Sequence[RivalChanges]
) -> set[str]:
    """Return the keys of the rows that were found only after a link had been created."""
    if options.listed_by is None:
        return set()
    rows = [row for rival in changes for row in (*rival.listed, *rival.further)]
    parameters = {
        "ids": [event_id for row in rows for event_id in row.event_ids],
        "listed_by": options.listed_by,
    }
    days = {"first": options.period.first, "last": options.period.last}
    later_ids = set(connection.scalars(_SELECT_LATER_EVENTS, parameters | days))
    return {row.key for row in rows if later_ids.issuperset(row.event_ids)}


def _split_off_unconfirmed(changes: RivalChanges) -> RivalChanges:
    """Give each unconfirmed offer nested under a volume change its own row, to be ticked."""
    rows = (*changes.listed, *changes.further)
    added = [
        replace(child, place=row.place) for row in rows for child in row.under if child.is_doubted
    ]
    return replace(changes, further=[*changes.further, *added], more=changes.more + len(added))


def _read_ads_of_rows(
    connection: Connection, changes: Sequence[RivalChanges]
) -> Sequence[StoredAd]:
    """Return the example ad of each listed launch, offer change and mention that has one."""
    keys = [row.ad_key for rival in changes for row in rival.listed if row.sentence and row.ad_key]
    ads = read_ads_by_key(connection, set(keys))
    return [ads[key] for key in keys if key in ads]


def _read_facts(
    connection: Connection,
    base: Report,
    unticked: Unticked,
    *,
    featured: Sequence[StoredAd],
    is_over: bool,
) -> Mapping[DomainName, Facts]:
    """Return each domain's figures, chart markers and sample ads, minus what is left out."""
    options = base.options
    domains = [*(entry.domain for entry in base.standings), *base.unchecked_names]
    by_domain = read_facts(connection, domains, options.period, options.user_id, is_over=is_over)
    ranked = sorted(
        by_domain,
        key=lambda domain: (domain != options.client, -(by_domain[domain].numbers.ads or 0)),
    )
    if not options.with_volume_changes:
        # The author of this legacy link saw no chart markers or ads.
        return {domain: replace(by_domain[domain], volume_changes=()) for domain in ranked}
    if options.listed_by:  # No legacy link showed the volume changes of third parties.
        by_domain = {
            domain: replace(entry, volume_changes=without_third_parties(entry.volume_changes))
            for domain, entry in by_domain.items()
        }
    volume_changes = [event for entry in by_domain.values() for event in entry.volume_changes]
    unticked = replace(unticked, volume_changes=volume_changes)

    def has_marker(event: Event) -> bool:
        is_unseen = options.listed_by is not None and event.known_at > options.listed_by
        return not (is_unseen or unticked.hides_event(event))

    facts = {
        domain: replace(
            by_domain[domain],
            volume_changes=list(filter(has_marker, by_domain[domain].volume_changes)),
        )
        for domain in ranked
    }
    rivals = [domain for domain in domains if domain != options.client]
    return with_newest_ads(
        connection,
        facts,
        rivals,
        options.user_id,
        filter_ads=partial(unticked.filter_ads, connection),
        featured=featured,
        clients=(),
        with_longest=True,
    )


def _read_comparison(connection: Connection, base: Report) -> Mapping[DomainName, int]:
    domains = [entry.domain for entry in base.standings]
    active = count_active_ads(connection, domains, base.options.period)
    domains.sort(key=lambda domain: (-active[domain], domain.name))
    return {domain: active[domain] for domain in domains}
