"""Read the ads in which a rival names a client, for news and reports.

Ada's domain list has the client `oak.example` and the rival `elm.example`. When Elm advertises
"Cheaper Than Oak", that is a *mention*. Only the list's editors see it, and only ads from Elm's own
advertiser accounts count.

`mention_search` stores just a checksum of the phrase with the name. The quote is taken from the ad
as it is stored now, so a mention disappears when an OCR error is corrected or a name is hidden.
"""

import re
from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from datetime import date, datetime
from string.templatelib import Template
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.brand_alerts.findings import EDITED_BEFORE_FOUND_SQL, AdExcerpt
from ppcfetch.brand_alerts.mention_search import AD_TEXTS_SQL, phrases_with
from ppcfetch.catalogue.titles import read_brand_names
from ppcfetch.days import archive_day_sql
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.followed import alerts_including_paused_sql, user_alerts_sql
from ppcfetch.formatting import sanitise_text
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.lists.rivalries import visible_mentions
from ppcfetch.news.queries.event_filter import EventFilter
from ppcfetch.verdicts import Verdict
from ppcfetch.verdicts.accounts import read_verdicts_and_owners
from ppcfetch.verdicts.store import AdvertiserKey

_MAX_SHORT_NAME_LENGTH = 4
_MIN_LOWER_CASE_TEXTS = 2
_MAX_QUOTE_LENGTH = 140
_CONTEXT_LENGTH = 60
"""An excerpt of a long text starts at most this many characters before the client's name."""


@dataclass(frozen=True, slots=True)
class Mention:
    """The ads of one rival that name one client."""

    client: DomainName
    rival: DomainName
    name: str
    """The rival's display name."""
    advertiser_id: str
    """The advertiser of the quoted ad: the newest ad, preferring exact text to OCR."""
    quote: AdExcerpt
    ads: int
    since: date | None
    """The day on which the earliest of the ads was first shown, or was found edited to say this."""
    found_at: datetime
    position: int | None
    """Its serial number in the news; None if it is not news."""
    known_before_alert: Collection[str] = ()
    """The creative IDs of the ads that were known before the client's brand alert found them."""


def read_mentions(
    connection: Connection,
    user_id: int,
    span: EventFilter,
    list_id: int | None = None,
    *,
    omit_alerted_ads: bool = False,
) -> Sequence[Mention]:
    """Return one mention per client and rival, in all lists that a user edits or in `list_id`.

    `span` selects ads by the days shown. If it limits the position or the time found, it selects
    only news. With `found_in`, it selects the phrases that were first found in that period.
    `omit_alerted_ads` leaves out the ads that the user's brand alerts report.
    A client whose name is a common word has no mentions.
    """
    rows_in_span = _select_mentions(connection, user_id, list_id, span)
    rows = list(rows_in_span)
    if omit_alerted_ads:
        rows = [row for row in rows if not row.is_reported_by_alert]
    if not rows:
        return []

    # Whether a name is a common word is judged by all mentions, not just by the news.
    sample = rows_in_span
    if _selects_only_news(span) or span.found_in:
        sample = _select_mentions(connection, user_id, list_id, EventFilter())
    client_names = {row.client_name for row in rows}
    common_words = {name for name in client_names if _is_common_word(name, sample)}
    rows = [row for row in rows if row.client_name not in common_words]
    return _group_into_mentions(connection, rows, user_id, by_quote=False)


def read_mentions_by_quote(
    connection: Connection, user_id: int, span: EventFilter, list_id: int | None
) -> Sequence[Mention]:
    """Return one mention per distinct text, even of a common word, for a report's author."""
    rows = _select_mentions(connection, user_id, list_id, span)
    return _group_into_mentions(connection, rows, user_id, by_quote=True)


def _group_into_mentions(
    connection: Connection, rows: Sequence[Row[Any]], user_id: int, *, by_quote: bool
) -> list[Mention]:
    """Group the rivals' own ads by client and rival, and with `by_quote` also by text."""
    if not rows:
        return []
    account_keys = {(row.rival, row.advertiser_id) for row in rows}
    rival_accounts = read_own_accounts(connection, account_keys, user_id)
    groups = defaultdict(list)
    for row in _without_clients_accounts(connection, rows, user_id):
        if (row.rival, row.advertiser_id) not in rival_accounts:
            continue
        ad_text = _current_text(row)
        if not ad_text:
            continue
        if by_quote:
            groups[row.client, row.rival, ad_text].append(row)
        else:
            groups[row.client, row.rival, ""].append(row)

    rivals = {DomainName(rival) for _client, rival, _text in groups}
    rival_names = read_brand_names(connection, rivals)
    mentions = []
    for (_client, rival, _text), group in sorted(groups.items()):
        mentions.append(_build_mention(group, rival_names[rival]))
    return mentions


def _select_mentions(
    connection: Connection, user_id: int, list_id: int | None, span: EventFilter
) -> Sequence[Row[Any]]:
    """Return one row per stored mention (client, ad and phrase), with the ad's days and texts."""
    # A brand alert for the client may find the same ads, which must not be reported twice. If the
    # list had news of the advertiser before the alert found its first ad (`said_at`), the alert
    # reports only new ads. In the conditions, `mention` and `alert` are rows of the final query.
    was_list_first = t"""EXISTS (
        SELECT FROM brand_findings
        JOIN mentions earlier ON earlier.advertiser_id = brand_findings.target
        WHERE brand_findings.alert_id = alert.id AND brand_findings.target = mention.advertiser_id
            AND earlier.client = mention.client AND earlier.rival = mention.rival
            AND earlier.is_news AND earlier.found_at < brand_findings.said_at
    )"""
    is_reported_by_alert = t"""EXISTS (
        SELECT FROM brand_ads
        WHERE brand_ads.alert_id = alert.id AND brand_ads.advertiser_id = mention.advertiser_id
            AND brand_ads.creative_id = mention.creative_id
            AND (brand_ads.is_new OR NOT precedes_alert)
    )"""
    # The user has told the alert that the rival or its advertiser is no concern. That still
    # holds while the alert is paused.
    is_cleared_in_alert = t"""EXISTS (
        SELECT FROM brand_findings
        WHERE alert_id = kept_alert.id AND target IN (mention.rival, mention.advertiser_id)
            AND review <> 'other'
    )"""
    is_mentioning_ad = t"""
        (domain, advertiser_id, creative_id)
            = (mention.rival, mention.advertiser_id, mention.creative_id)
    """
    mentions_query = t"""
        SELECT client, rival, advertiser_id, creative_id, checksum, found_at, position,
            word AS client_name, content.*, shown.*, precedes_alert,
            {is_reported_by_alert} AS is_reported_by_alert
        FROM ({visible_mentions(user_id, list_id)}) mention
        LEFT JOIN brand_alerts kept_alert ON kept_alert.domain = mention.client
            AND kept_alert.id IN ({alerts_including_paused_sql(user_id)})
        LEFT JOIN brand_alerts alert
            ON alert.domain = mention.client AND alert.id IN ({user_alerts_sql(user_id)})
        CROSS JOIN LATERAL (SELECT {was_list_first} AS precedes_alert) order_of_finding
        CROSS JOIN LATERAL (
            SELECT {archive_day_sql(t"first_shown")} AS first_day,
                {archive_day_sql(t"last_shown")} AS last_day
            FROM ads WHERE {is_mentioning_ad}
            OFFSET 0  -- Forces a look-up by key, here and below.
        ) shown
        CROSS JOIN LATERAL (
            SELECT source, picture_text, {AD_TEXTS_SQL} AS texts,
                {archive_day_sql(EDITED_BEFORE_FOUND_SQL)} AS edited_on
            FROM ad_content WHERE {is_mentioning_ad}
            OFFSET 0
        ) content
        WHERE {_is_in_span_sql(span)} AND NOT {is_cleared_in_alert}
        -- Exact texts come before OCR, and then the newest ads first.
        ORDER BY source = 'picture', first_day DESC NULLS LAST, mention.creative_id, checksum
    """
    return run_sql(connection, mentions_query, plan_once=True).all()


def _is_in_span_sql(span: EventFilter) -> Template:
    was_found_in_period = t"true"
    if period := span.found_in:
        # A phrase that was already running when its rival joined the list is no news for an inbox.
        # The list must still tell it once, but not again for each further ad that repeats it.
        is_repeated = t"""EXISTS (
            SELECT FROM mentions earlier
            WHERE (earlier.client, earlier.rival, earlier.checksum)
                    = (mention.client, mention.rival, mention.checksum)
                AND earlier.found_at < {period.start}
        )"""
        was_found_in_period = t"""
            mention.found_at >= {period.start} AND mention.found_at < {period.end}
            AND (mention.is_news OR (shown.last_day >= {period.first} AND NOT {is_repeated}))
        """
    # A limit that is not set makes its comparison NULL, which `IS NOT false` lets pass.
    return t"""
        {was_found_in_period}
        AND (mention.is_news OR NOT CAST({_selects_only_news(span)} AS boolean))
        AND (
            mention.position > CAST({span.after} AS bigint)
            AND mention.position <= CAST({span.until} AS bigint)
            AND mention.found_at > CAST({span.known_after} AS timestamptz)
        ) IS NOT false
        AND (
            shown.last_day >= CAST({span.first_day} AS date)
            AND shown.first_day <= CAST({span.last_day} AS date)
        ) IS NOT false
    """


def _selects_only_news(span: EventFilter) -> bool:
    return any(limit is not None for limit in (span.after, span.until, span.known_after))


def read_ads_with_quote(
    connection: Connection, user_id: int, list_id: int, pair: tuple[str, str], *, quote: str
) -> Mapping[str, datetime | None]:
    """Return the ads in which `quote` was once found, even if their text has changed since.

    `pair` is (client, rival). The result maps each creative ID to the time when corrected OCR
    removed the phrase, or else to None. Ads that the user has since dismissed are omitted.
    """
    all_rows = _select_mentions(connection, user_id, list_id, EventFilter())
    pair_rows = [row for row in all_rows if (row.client, row.rival) == pair]
    rows = _rows_with_quote(pair_rows, quote)

    account_keys = {(row.rival, row.advertiser_id) for row in rows}
    verdicts, _owners = read_verdicts_and_owners(connection, account_keys, user_id)
    correction_times = {}
    for row in _without_clients_accounts(connection, rows, user_id):
        verdict = verdicts.get((row.rival, row.advertiser_id))
        may_be_rivals_account = verdict is None or verdict == Verdict.OWN
        if may_be_rivals_account:
            correction_times[row.creative_id] = _read_correction_time(connection, row)
    return correction_times


def _rows_with_quote(rows: list[Row[Any]], quote: str) -> list[Row[Any]]:
    """Return the rows of `_select_mentions` from which a quote may have been taken."""
    matching = [row for row in rows if row.checksum in phrases_with(row.client_name, [quote])]
    if matching or "…" not in quote:
        return matching
    # The excerpt of a long text may have only a part of the phrase, so that no checksum matches.
    # Take the ads that have lost their phrase, or else all ads.
    without_phrase = [row for row in rows if not _current_text(row)]
    return without_phrase or rows


def _read_correction_time(connection: Connection, mention: Row[Any]) -> datetime | None:
    """Return when corrected OCR removed the phrase; None if any version of the ad still has it."""
    # `revised_claims` has a row for an ad only if our reading of the ad was corrected.
    correction_query = t"""
        SELECT revised_at,
            -- Every string in the earlier versions of the ad, which are an array of objects.
            jsonb_path_query_array(earlier, '$[*].* ? (@.type() == "string")') AS earlier_texts
        FROM ad_content
        JOIN revised_claims USING (domain)
        WHERE (domain, advertiser_id, creative_id)
                = ({mention.rival}, {mention.advertiser_id}, {mention.creative_id})
            AND claim = 'ad:' || creative_id
    """
    ad = run_sql(connection, correction_query).one_or_none()
    if ad is None:
        return None
    if mention.checksum in phrases_with(mention.client_name, [*mention.texts, *ad.earlier_texts]):
        return None
    revised_at: datetime = ad.revised_at
    return revised_at


def _without_clients_accounts(
    connection: Connection, rows: Sequence[Row[Any]], user_id: int
) -> list[Row[Any]]:
    """Drop the mentions whose advertiser is the client's own account or its partner."""
    account_keys = {(row.client, row.advertiser_id) for row in rows}
    verdicts, _owners = read_verdicts_and_owners(connection, account_keys, user_id)
    allowed = {Verdict.OWN, Verdict.PARTNER}
    return [row for row in rows if verdicts.get((row.client, row.advertiser_id)) not in allowed]


def read_own_accounts(
    connection: Connection, keys: Collection[AdvertiserKey], user_id: int
) -> set[AdvertiserKey]:
    """Return the (domain, advertiser ID) pairs whose advertiser is the domain's own account."""
    verdicts, owners = read_verdicts_and_owners(connection, keys, user_id)
    # An advertiser that is followed directly has its ID in place of a domain.
    followed_advertisers = {
        (domain, advertiser) for domain, advertiser in keys if domain == advertiser
    }
    own_accounts = {key for key in owners if verdicts[key] is not Verdict.PARTNER}
    return followed_advertisers | own_accounts


def _is_common_word(name: str, rows: Sequence[Row[Any]]) -> bool:
    """Return whether rivals' ads use a client's name as an ordinary word.

    "Order today for next day delivery" does not mean a client called Next. At least two texts, and
    half of all, must have the name in lower case within a sentence. For a short name, one text is
    enough as long as no text capitalises the name.
    """
    lower_name = name.lower()
    any_case = re.compile(rf"\b{re.escape(name)}\b", re.IGNORECASE)
    texts: set[str] = set()
    for row in rows:
        if row.client_name == name:
            texts.update(ad_text for ad_text in row.texts if any_case.search(ad_text))

    within_sentence = re.compile(rf"\s{re.escape(lower_name)}\s")
    spellings = set()
    lower_case_texts = 0
    for ad_text in texts:
        spellings.update(any_case.findall(ad_text))
        # A text without any capitals would write a name in lower case too.
        if within_sentence.search(ad_text) and not ad_text.islower():
            lower_case_texts += 1

    if len(name) <= _MAX_SHORT_NAME_LENGTH and spellings == {lower_name}:
        return True
    if name == lower_name:
        return False  # Lower case says nothing about a name that has no capitals itself.
    return lower_case_texts >= _MIN_LOWER_CASE_TEXTS and lower_case_texts >= len(texts) / 2


def _excerpt(ad_text: str, name: str) -> str:
    """Shorten a text for quoting, keeping the part that contains the name."""
    match = re.search(rf"\b{re.escape(name)}\b", ad_text, re.IGNORECASE)
    if match and len(ad_text) > _MAX_QUOTE_LENGTH and match.start() > _CONTEXT_LENGTH:
        before = ad_text[match.start() - _CONTEXT_LENGTH : match.start()]
        _cut_word, _space, whole_words = before.partition(" ")
        ad_text = f"… {whole_words}{ad_text[match.start() :]}"
    return sanitise_text(ad_text, _MAX_QUOTE_LENGTH)


def _current_text(row: Row[Any]) -> str:
    """Return the ad's text that contains the mention's phrase, or "" if the phrase is gone."""
    return phrases_with(row.client_name, row.texts).get(row.checksum, "")


def _build_mention(rows: Sequence[Row[Any]], rival_name: str) -> Mention:
    """Sum up the rows of one client and rival, and quote the first row."""
    start_days = []
    for row in rows:
        if start_day := row.edited_on or row.first_day:
            start_days.append(start_day)
    positions = [row.position for row in rows if row.position]

    ad = rows[0]
    ad_text = _current_text(ad)
    from_picture = ad.source == "picture" or ad_text == ad.picture_text
    excerpt = _excerpt(" ".join(ad_text.split()), ad.client_name)
    return Mention(
        client=DomainName(ad.client),
        rival=DomainName(ad.rival),
        name=rival_name,
        advertiser_id=ad.advertiser_id,
        quote=AdExcerpt(ad.creative_id, ad.client_name, excerpt, from_picture),
        ads=len({row.creative_id for row in rows}),
        since=min(start_days, default=None),
        found_at=max(row.found_at for row in rows),
        position=max(positions, default=None),
        known_before_alert={row.creative_id for row in rows if row.precedes_alert},
    )
