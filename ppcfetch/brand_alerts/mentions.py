"""Read mentions for news and reports: ads in which a rival names a client ("Cheaper Than Oak").

Clients and rivals are the two roles in a user's domain list; only its editors see mentions, and
only ads from the rival's own advertiser accounts count. `mention_search` stores just a checksum of
the matching phrase. The quote is taken from the ad as it is stored now, so a mention disappears
when an OCR error is corrected or a name is hidden.
"""

import re
from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from datetime import date, datetime
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.brand_alerts.findings import EDITED_BEFORE_FOUND_SQL, AdExcerpt
from ppcfetch.brand_alerts.mention_search import phrases_with
from ppcfetch.catalogue.titles import read_brand_names
from ppcfetch.days import archive_day_sql
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.followed import user_alerts_sql
from ppcfetch.formatting import sanitise_text
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.lists.rivalries import visible_mentions
from ppcfetch.news.queries.selection import EventFilter
from ppcfetch.verdicts import Verdict
from ppcfetch.verdicts.accounts import read_verdicts_and_owners
from ppcfetch.verdicts.store import AdvertiserKey

_MAX_SHORT_NAME_LENGTH = 4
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
    with_alerted: bool = True,
    by_quote: bool = False,
) -> Sequence[Mention]:
    """Return the mentions in all lists that a user edits, or only in `list_id`.

    Args:
        span: selects ads by the days shown. A limit on position or time found selects only news.
        with_alerted: whether to include ads that the user's brand alerts report.
        by_quote: return one mention per distinct text, for a report's author to choose from.
            Otherwise a client whose name is a common word has no mentions.
    """
    all_rows = _select_mentions(connection, user_id, list_id, span)
    rows = [row for row in all_rows if with_alerted or not row.is_in_alert]
    if rows and not by_quote:
        # Whether a name is a common word is judged by all mentions, not just news.
        if _selects_only_news(span):
            all_rows = _select_mentions(connection, user_id, list_id, EventFilter())
        client_names = {row.word for row in rows}
        common_words = {name for name in client_names if _is_common_word(name, all_rows)}
        rows = [row for row in rows if row.word not in common_words]
    if not rows:
        return []
    # Group by client and rival, keeping only the rival's own ads that still have the phrase.
    rival_accounts = read_own_accounts(
        connection, {(row.rival, row.advertiser_id) for row in rows}, user_id
    )
    groups = defaultdict(list)
    for row in _without_allowed(connection, rows, user_id):
        is_rivals_own = (row.rival, row.advertiser_id) in rival_accounts
        if is_rivals_own and (ad_text := _current_text(row)):
            groups[row.client, row.rival, ad_text if by_quote else ""].append(row)
    names = read_brand_names(connection, {DomainName(rival) for _client, rival, _text in groups})
    return [_build_mention(group, names[group[0].rival]) for _key, group in sorted(groups.items())]


def _select_mentions(
    connection: Connection, user_id: int, list_id: int | None, span: EventFilter
) -> Sequence[Row[Any]]:
    # One row per stored mention (client, ad and phrase), with the ad's days and texts; `OFFSET 0`
    # makes Postgres look up both by key. Exact texts come before OCR texts, and then the newest ads
    # first.
    query = t"""
        SELECT client, rival, advertiser_id, creative_id, checksum, word, found_at, position,
            content.*, shown.*, precedes_alert, EXISTS (
            SELECT FROM brand_ads
            WHERE (alert_id, advertiser_id, creative_id)
                = (alert.id, mention.advertiser_id, mention.creative_id)
                AND (is_new OR NOT precedes_alert)
        ) AS is_in_alert
        FROM ({visible_mentions(user_id, list_id)}) mention
        LEFT JOIN brand_alerts alert ON alert.domain = client
            AND alert.id IN ({user_alerts_sql(user_id)})
        -- Whether the advertiser's mentions were news before the alert found its first ad. If so,
        -- they remain the news, and the alert reports only new ads.
        CROSS JOIN LATERAL (
            SELECT EXISTS (
                SELECT FROM brand_findings JOIN mentions earlier ON earlier.advertiser_id = target
                WHERE alert_id = alert.id AND target = mention.advertiser_id
                    AND (earlier.client, earlier.rival) = (mention.client, mention.rival)
                    AND earlier.is_news AND earlier.found_at < said_at
            ) AS precedes_alert
        ) order_of_finding
        CROSS JOIN LATERAL (
            SELECT {archive_day_sql(t"first_shown")} AS first_day,
                {archive_day_sql(t"last_shown")} AS last_day
            FROM ads
            WHERE (domain, advertiser_id, creative_id)
                = (rival, mention.advertiser_id, mention.creative_id)
            OFFSET 0
        ) shown
        CROSS JOIN LATERAL (
            SELECT source, picture_text, array_remove(
                ARRAY[headline, description, call_to_action] || sitelinks || picture_text, NULL
            ) AS texts, {archive_day_sql(EDITED_BEFORE_FOUND_SQL)} AS edited_on
            FROM ad_content
            WHERE (domain, advertiser_id, creative_id)
                = (rival, mention.advertiser_id, mention.creative_id)
            OFFSET 0
        ) content
        WHERE (is_news OR NOT CAST({_selects_only_news(span)} AS boolean))
            -- The limits of an EventFilter. IS NOT false lets a row pass a limit that is NULL.
            AND (
                position > CAST({span.after} AS bigint) AND position <= CAST({span.until} AS bigint)
                AND found_at > CAST({span.known_after} AS timestamptz)
            ) IS NOT false
            AND (last_day >= CAST({span.first_day} AS date)
                AND first_day <= CAST({span.last_day} AS date)) IS NOT false
            -- Omit rivals that the user has reviewed as harmless in the brand alert of the client.
            AND NOT EXISTS (
                SELECT FROM brand_findings
                WHERE alert_id = alert.id AND target IN (rival, mention.advertiser_id)
                    AND review <> 'other'
            )
        ORDER BY source = 'picture', first_day DESC NULLS LAST, mention.creative_id, checksum
    """
    return run_sql(connection, query, plan_once=True).all()


def _selects_only_news(span: EventFilter) -> bool:
    return any(limit is not None for limit in (span.after, span.until, span.known_after))


def read_ads_with_quote(
    connection: Connection, user_id: int, list_id: int, pair: tuple[str, str], *, quote: str
) -> Mapping[str, datetime | None]:
    """Return the ads in which `quote` was once found, even if their text has changed since.

    `pair` is (client, rival). The result maps each creative ID to the time when corrected OCR
    removed the phrase, or else to None. Ads that the user has since dismissed are omitted.
    """
    found = _select_mentions(connection, user_id, list_id, EventFilter())
    of_pair = [row for row in found if (row.client, row.rival) == pair]
    rows = [row for row in of_pair if row.checksum in phrases_with(row.word, [quote])]
    if not rows and "…" in quote:  # The excerpt of a long text may have only a part of the phrase.
        rows = [row for row in of_pair if not _current_text(row)] or of_pair
    account_keys = {(row.rival, row.advertiser_id) for row in rows}
    verdicts, _owners = read_verdicts_and_owners(connection, account_keys, user_id)
    return {
        row.creative_id: _read_correction_time(connection, row)
        for row in _without_allowed(connection, rows, user_id)
        if verdicts.get((row.rival, row.advertiser_id)) in {None, Verdict.OWN}
    }


def _read_correction_time(connection: Connection, mention: Row[Any]) -> datetime | None:
    """Return when corrected OCR removed the phrase; None if any version of the ad still has it."""
    # Selects when our reading of an ad was corrected, and all strings of the ad's earlier versions.
    ad_revision_query = t"""
        SELECT revised_at,
            jsonb_path_query_array(earlier, '$[*].* ? (@.type() == "string")') AS earlier
        FROM ad_content JOIN revised_claims USING (domain)
        WHERE (domain, advertiser_id, creative_id)
            = ({mention.rival}, {mention.advertiser_id}, {mention.creative_id})
            AND claim = 'ad:' || creative_id
    """
    ad = run_sql(connection, ad_revision_query).one_or_none()
    if ad is None or mention.checksum in phrases_with(mention.word, [*mention.texts, *ad.earlier]):
        return None
    revised_at: datetime = ad.revised_at
    return revised_at


def _without_allowed(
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
    followed = {(domain, advertiser) for domain, advertiser in keys if domain == advertiser}
    return followed | {key for key in owners if verdicts[key] is not Verdict.PARTNER}


def _is_common_word(name: str, rows: Sequence[Row[Any]]) -> bool:
    """Return whether rivals' ads use a client's name as an ordinary word.

    "Order today for next day delivery" does not mean a client called Next. At least two texts, and
    half of all, must have the name in lower case within a sentence. For a short name, one text is
    enough as long as no text capitalises the name.
    """
    any_case = re.compile(rf"\b{re.escape(name)}\b", re.IGNORECASE)
    lower_case = re.compile(rf"\s{re.escape(name.lower())}\s")
    texts = {
        line for row in rows if row.word == name for line in row.texts if any_case.search(line)
    }
    lower_count = sum(bool(lower_case.search(line)) and not line.islower() for line in texts)
    spellings = {match for line in texts for match in any_case.findall(line)}
    if len(name) <= _MAX_SHORT_NAME_LENGTH and spellings == {name.lower()}:
        return True
    return name != name.lower() and lower_count > 1 and 2 * lower_count >= len(texts)


def _excerpt(ad_text: str, name: str) -> str:
    """Shorten a text for quoting, keeping the part that contains the name."""
    match = re.search(rf"\b{re.escape(name)}\b", ad_text, re.IGNORECASE)
    if match and len(ad_text) > _MAX_QUOTE_LENGTH and match.start() > _CONTEXT_LENGTH:
        before = ad_text[match.start() - _CONTEXT_LENGTH : match.start()]
        ad_text = f"… {before.partition(' ')[2]}{ad_text[match.start() :]}"
    return sanitise_text(ad_text, _MAX_QUOTE_LENGTH)


def _current_text(row: Row[Any]) -> str:
    """Return the ad's text that contains the mention's phrase, or "" if the phrase is gone."""
    return phrases_with(row.word, row.texts).get(row.checksum, "")


def _build_mention(rows: Sequence[Row[Any]], rival_name: str) -> Mention:
    ad, ad_text = rows[0], _current_text(rows[0])
    from_picture = ad.source == "picture" or ad_text == ad.picture_text
    excerpt = _excerpt(" ".join(ad_text.split()), ad.word)
    return Mention(
        client=DomainName(ad.client),
        rival=DomainName(ad.rival),
        name=rival_name,
        advertiser_id=ad.advertiser_id,
        quote=AdExcerpt(ad.creative_id, ad.word, excerpt, from_picture),
        ads=len({row.creative_id for row in rows}),
        since=min(filter(None, (row.edited_on or row.first_day for row in rows)), default=None),
        found_at=max(row.found_at for row in rows),
        position=max(filter(None, (row.position for row in rows)), default=None),
        known_before_alert={row.creative_id for row in rows if row.precedes_alert},
    )
