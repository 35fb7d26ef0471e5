"""Write the main offers and the changes that the rows of a list have for a period, as plain text.

An analyst loads last week's rows every Monday. If Oak's sale began on the 14th but Google listed it
only on the 22nd, it belongs to the week of the 22nd: the table of the week before is already sent.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from datetime import date
from functools import partial

from sqlalchemy import Connection

from ppcfetch.days import start_of
from ppcfetch.formatting import _, day_in_words, plural, with_one_full_stop
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.lists.roles import Roles
from ppcfetch.news.event import DetailedRow
from ppcfetch.news.grouping.ranking import split_biggest, with_clients
from ppcfetch.news.queries.ranked_news import BiggestEvents, read_ranked_news
from ppcfetch.news.queries.selection import PeriodRule
from ppcfetch.news.sentences.sentences import describe_row
from ppcfetch.reports.current_offers import MAIN_OFFERS_PER_BENEFIT, Shop, fill_shops
from ppcfetch.reports.offer_selection import OfferSelection
from ppcfetch.reports.offers import offers_from_rows
from ppcfetch.reports.overview import compared_domains
from ppcfetch.reports.period import DAY, ReportPeriod
from ppcfetch.reports.tense import in_tense_of

MAX_CHANGES = 50
"""This many changes of a domain get a sentence, which fit into one cell. The others are counted."""


def read_main_offer_texts(
    connection: Connection, roles: Roles, period: ReportPeriod, viewer: int
) -> Mapping[str, str]:
    """Return the main offers of each domain whose offers are known; "" if it makes none."""
    domains = compared_domains(roles)
    selection = OfferSelection(connection, domains, period, viewer, clients=roles.clients)
    rows = selection.current(domains, MAIN_OFFERS_PER_BENEFIT)
    offers = offers_from_rows(selection, [row for row in rows if not row.is_doubted], rows)
    texts = {}
    for shop in fill_shops(connection, domains, period, current=rows, offers=offers):
        if shop.offers or (shop.is_read and shop.known_until and shop.known_until >= period.first):
            texts[shop.domain.name] = _describe_main_offers(shop, period.last)
    return texts


def _describe_main_offers(shop: Shop, last: date) -> str:
    phrases = []
    for current in shop.main_offers:
        phrase = current.offer.phrase or current.offer.headline
        if current.last_seen:
            phrase += _(" (last seen on {})").format(day_in_words(current.last_seen, last))
        phrases.append(phrase)
    text = "; ".join(dict.fromkeys(phrases))
    if text and shop.known_until and shop.known_until < last - DAY:
        text += _(" (as of {})").format(day_in_words(shop.known_until, last))
    return text


def read_found_changes(
    connection: Connection, roles: Roles, period: ReportPeriod, viewer: int, *, is_over: bool
) -> Mapping[str, Sequence[str]]:
    """Return a sentence for each update that became news in a period, the biggest first.

    A domain that was first looked up after the period is left out, because nobody was looking for
    its changes then. An empty sequence would say that it had none.
    """
    domains = compared_domains(roles)
    wanted = BiggestEvents(
        dict.fromkeys(domains, MAX_CHANGES), period.first, period.last, rule=PeriodRule.FOUND
    )
    adapt = partial(with_clients, rivals=set(roles.rivals))
    news = read_ranked_news(connection, wanted, viewer, adapt=adapt)
    listed, unlisted = split_biggest(news.rows, MAX_CHANGES)
    [rows] = news.detailed(listed, ads=0)

    sentences: dict[str, list[str]] = {domain.name: [] for domain in domains}
    for row in rows:
        row_in_tense = in_tense_of(period, row, is_over=is_over)
        sentences[row.domain.name].append(_describe_change(row_in_tense, period.last))
    more = Counter(row.domain.name for row in unlisted)
    for (name, _kind), count in news.further.items():
        more[name] += count
    for name, count in more.items():
        sentences[name].append(
            plural(
                count, "{} more update is in its History.", "{} more updates are in its History."
            )
        )
    for name in _read_later_domains(connection, list(sentences), period):
        if not sentences[name]:
            del sentences[name]
    return sentences


def _read_later_domains(
    connection: Connection, names: list[str], period: ReportPeriod
) -> Sequence[str]:
    """Return those of the domains that were first looked up after the period."""
    select_later_domains = t"""
        SELECT domain FROM domains
        WHERE domain = ANY(CAST({names} AS text[])) AND created_at >= {start_of(period.last + DAY)}
    """
    return run_sql(connection, select_later_domains).scalars().all()


def _describe_change(row: DetailedRow, last: date) -> str:
    """Return a row as one sentence, with what a page shows beside it or folds beneath it."""
    line = describe_row(row)
    sentence = str(line)
    if not line.has_days:
        sentence += f" ({day_in_words(row.day, last)})"
    if line.folded:
        sentence += _("; {}, including {}").format(line.folded_label, ", ".join(line.folded))
    return with_one_full_stop(f"{sentence}.")
