"""Read the ads in which a listed rival names a client, for the editors of their list.

Only the rival's own accounts count. The quotation is taken from the ad as it is stored now, so a
misreading that was corrected, or a name that was hidden, leaves no mention behind.
"""

import re
from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import asdict, dataclass
from datetime import date, datetime
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.catalogue.titles import read_brand_names
from ppcfetch.days import archive_day_sql
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.reading import planned_once
from ppcfetch.tracking.brands.findings import Quote
from ppcfetch.tracking.brands.mention_search import phrases_with
from ppcfetch.tracking.lists.rivalries import VISIBLE_MENTIONS
from ppcfetch.tracking.news.reading.selection import Span
from ppcfetch.tracking.scope import alerts_of
from ppcfetch.verdicts import Verdict
from ppcfetch.verdicts.accounts import read_verdicts_and_owners
from ppcfetch.verdicts.store import Key
from ppcfetch.words import plain

_SHORT_NAME = 4
_LONGEST_QUOTE = 140
_BEFORE_NAME = 60
"""Characters of a longer text that are quoted before the name."""

_IN_SPAN = planned_once(f"""
SELECT client, rival, advertiser_id, creative_id, checksum, word, found_at, position,
said.*, shown.*, EXISTS (
    SELECT FROM brand_ads
    WHERE (alert_id, advertiser_id, creative_id)
        = (alert.id, mention.advertiser_id, mention.creative_id)
) AS is_in_alert
FROM ({VISIBLE_MENTIONS}) mention
LEFT JOIN brand_alerts alert ON alert.domain = client AND alert.id IN ({alerts_of(":user")})
CROSS JOIN LATERAL (
    SELECT {archive_day_sql("first_shown")} AS first_day,
        {archive_day_sql("last_shown")} AS last_day
    FROM ads
    WHERE (domain, advertiser_id, creative_id) = (rival, mention.advertiser_id, mention.creative_id)
    OFFSET 0
) shown
CROSS JOIN LATERAL (
    SELECT source, picture_text, array_remove(
        ARRAY[headline, description, call_to_action] || sitelinks || picture_text, NULL
    ) AS texts
    FROM ad_content
    WHERE (domain, advertiser_id, creative_id) = (rival, mention.advertiser_id, mention.creative_id)
    OFFSET 0
) said
WHERE (is_news OR NOT CAST(:only_news AS boolean))
    AND (
        position > CAST(:after AS bigint) AND position <= CAST(:until AS bigint)
        AND found_at > CAST(:known_after AS timestamptz)
    ) IS NOT false
    AND (last_day >= CAST(:first_day AS date) AND first_day <= CAST(:last_day AS date)) IS NOT false
    AND NOT EXISTS (
        SELECT FROM brand_findings
        WHERE alert_id = alert.id AND target IN (rival, mention.advertiser_id) AND review <> 'other'
    )
ORDER BY source = 'picture', first_day DESC NULLS LAST, mention.creative_id, checksum
""")

_REREAD = text("""
SELECT revised_at, jsonb_path_query_array(earlier, '$[*].* ? (@.type() == "string")') AS earlier
FROM ad_content JOIN revised_claims USING (domain)
WHERE (domain, advertiser_id, creative_id) = (:rival, :advertiser_id, :creative_id)
    AND claim = 'ad:' || creative_id
""")


@dataclass(frozen=True, slots=True)
class Mention:
    """The ads of one rival that name one client."""

    client: DomainName
    rival: DomainName
    name: str
    """What people call the rival."""
    advertiser_id: str
    """Of the quoted ad, which is the newest."""
    quote: Quote
    ads: int
    since: date | None
    """When the first of those ads began."""
    found_at: datetime
    position: int | None


def read_mentions(
    connection: Connection,
    user_id: int,
    span: Span,
    list_id: int | None = None,
    *,
    with_alerted: bool = True,
    by_quote: bool = False,
) -> Sequence[Mention]:
    """Return the mentions in the lists that a person edits, or in one of those lists.

    A span's days select the ads that were shown then, and its other limits select news.
    Without `with_alerted`, the ads that the person's brand alerts have found are left out.
    With `by_quote`, each different text of a rival is a mention of its own, for an author to judge.
    Otherwise a client whose name is an everyday word has no mentions.
    """
    only_news = any(one is not None for one in (span.after, span.until, span.known_after))
    values = asdict(span) | {"user": user_id, "list": list_id, "only_news": only_news}
    every = connection.execute(_IN_SPAN, values).all()
    rows = [row for row in every if with_alerted or not row.is_in_alert]
    if rows and not by_quote:
        if only_news:
            ever = asdict(Span()) | {"only_news": False}
            every = connection.execute(_IN_SPAN, values | ever).all()
        everyday = {name for name in {row.word for row in rows} if _is_everyday(name, every)}
        rows = [row for row in rows if row.word not in everyday]
    if not rows:
        return []
    own = read_own_accounts(connection, {(row.rival, row.advertiser_id) for row in rows}, user_id)
    pairs = defaultdict(list)
    for row in _without_allowed(connection, rows, user_id):
        if (row.rival, row.advertiser_id) in own and _text_of(row):
            pairs[row.client, row.rival, _text_of(row) if by_quote else ""].append(row)
    names = read_brand_names(connection, {DomainName(rival) for _client, rival, _text in pairs})
    return [_mention(same, names[same[0].rival]) for _key, same in sorted(pairs.items())]


def read_ads_that_said(
    connection: Connection, user_id: int, list_id: int, pair: tuple[str, str], *, quote: str
) -> Mapping[str, datetime | None]:
    """Return the ads in which a quotation was once found, whatever those ads say now.

    `pair` is the client and the rival. Ads that a person has dismissed since are left out. An ad
    whose picture was misread has the time of the better reading, and every other ad has None.
    """
    values = asdict(Span()) | {"user": user_id, "list": list_id, "only_news": False}
    every = [row for row in connection.execute(_IN_SPAN, values) if (row.client, row.rival) == pair]
    rows = [row for row in every if row.checksum in phrases_with(row.word, [quote])]
    if not rows and "…" in quote:  # The excerpt of a long text may have only a part of the phrase.
        rows = [row for row in every if not _text_of(row)] or every
    at_rival = {(row.rival, row.advertiser_id) for row in rows}
    verdicts, _owners = read_verdicts_and_owners(connection, at_rival, user_id)
    return {
        row.creative_id: _read_time_of_rereading(connection, row)
        for row in _without_allowed(connection, rows, user_id)
        if verdicts.get((row.rival, row.advertiser_id)) in {None, Verdict.OWN}
    }


def _read_time_of_rereading(connection: Connection, mention: Row[Any]) -> datetime | None:
    """Return when a better reading took a phrase out of an ad. An edit keeps the earlier words."""
    ad = connection.execute(_REREAD, mention._asdict()).one_or_none()
    if ad is None or mention.checksum in phrases_with(mention.word, [*mention.texts, *ad.earlier]):
        return None
    revised_at: datetime = ad.revised_at
    return revised_at


def _without_allowed(
    connection: Connection, rows: Sequence[Row[Any]], user_id: int
) -> list[Row[Any]]:
    """Return the mentions whose payer is neither the client's own account nor its partner."""
    at_client = {(row.client, row.advertiser_id) for row in rows}
    verdicts, _owners = read_verdicts_and_owners(connection, at_client, user_id)
    allowed = {Verdict.OWN, Verdict.PARTNER}
    return [row for row in rows if verdicts.get((row.client, row.advertiser_id)) not in allowed]


def read_own_accounts(connection: Connection, keys: Collection[Key], user_id: int) -> set[Key]:
    """Return those of some domains' advertisers that are the owner's own accounts."""
    verdicts, owners = read_verdicts_and_owners(connection, keys, user_id)
    followed = {(domain, advertiser) for domain, advertiser in keys if domain == advertiser}
    return followed | {key for key in owners if verdicts[key] is not Verdict.PARTNER}


def _is_everyday(name: str, rows: Sequence[Row[Any]]) -> bool:
    """Return whether rivals mostly, and repeatedly, write a name in lower case within a sentence.

    "Order today for next day delivery" does not mean a client called Next. For so short a
    name, one text is enough while no text has the name with a capital.
    """
    anywhere = re.compile(rf"\b{re.escape(name)}\b", re.IGNORECASE)
    as_a_word = re.compile(rf"\s{re.escape(name.lower())}\s")
    texts = {one for row in rows if row.word == name for one in row.texts if anywhere.search(one)}
    lower = sum(bool(as_a_word.search(one)) and not one.islower() for one in texts)
    spellings = {found for one in texts for found in anywhere.findall(one)}
    if len(name) <= _SHORT_NAME and spellings == {name.lower()}:
        return True
    return name != name.lower() and lower > 1 and 2 * lower >= len(texts)


def _excerpt(said: str, name: str) -> str:
    """Return a text, or of a long one the part that has the name."""
    found = re.search(rf"\b{re.escape(name)}\b", said, re.IGNORECASE)
    if found and len(said) > _LONGEST_QUOTE and found.start() > _BEFORE_NAME:
        before = said[found.start() - _BEFORE_NAME : found.start()]
        said = f"… {before.partition(' ')[2]}{said[found.start() :]}"
    return plain(said, _LONGEST_QUOTE)


def _text_of(row: Row[Any]) -> str:
    return phrases_with(row.word, row.texts).get(row.checksum, "")


def _mention(rows: Sequence[Row[Any]], name: str) -> Mention:
    newest, said = rows[0], _text_of(rows[0])
    from_picture = newest.source == "picture" or said == newest.picture_text
    quoted = _excerpt(" ".join(said.split()), newest.word)
    return Mention(
        client=DomainName(newest.client),
        rival=DomainName(newest.rival),
        name=name,
        advertiser_id=newest.advertiser_id,
        quote=Quote(newest.creative_id, newest.word, quoted, from_picture),
        ads=len({row.creative_id for row in rows}),
        since=min(filter(None, (row.first_day for row in rows)), default=None),
        found_at=max(row.found_at for row in rows),
        position=max(filter(None, (row.position for row in rows)), default=None),
    )
