"""Write the two text columns of a list's export: each domain's main offers, and its changes.

An analyst downloads last week's rows every Monday. A change is reported in the week in which we
found it. If Oak's sale began on the 14th but Google listed it only on the 22nd, it belongs to the
week of the 22nd, because the analyst has already sent the table of the week before.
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
from ppcfetch.news.queries.event_filter import PeriodRule
from ppcfetch.news.queries.ranked_news import BiggestEvents, read_ranked_news
from ppcfetch.news.sentences.sentences import describe_row
from ppcfetch.reports.current_offers import MAIN_OFFERS_PER_BENEFIT, Shop, load_shops
from ppcfetch.reports.offer_selection import OfferSelection
from ppcfetch.reports.overview import compared_domains
from ppcfetch.reports.period import DAY, ReportPeriod
from ppcfetch.reports.tense import in_tense_of

MAX_CHANGES = 50
"""The sentences for this many changes fit into a spreadsheet's cell. Any more are only counted."""


def read_main_offer_texts(
    connection: Connection, roles: Roles, period: ReportPeriod, viewer: int
) -> Mapping[str, str]:
    """Return the main offers of each domain whose offers are known; "" if it makes none."""
    domains = compared_domains(roles)
    selection = OfferSelection(connection, domains, period, viewer, clients=roles.clients)
    rows = selection.most_advertised(domains, MAIN_OFFERS_PER_BENEFIT)
    texts = {}
    for shop in load_shops(selection, domains, rows):
        # We may say that a shop offers nothing only if its ads were read for some of the period.
        is_known_in_period = shop.known_until is not None and shop.known_until >= period.first
        if shop.offers or (shop.is_read and is_known_in_period):
            texts[shop.domain.name] = _describe_main_offers(shop, period.last)
    return texts


def _describe_main_offers(shop: Shop, last: date) -> str:
    """Return a text such as "Tents From $60; 20% Off", for a period that ends on `last`."""
    phrases = []
    for current in shop.main_offers:
        phrase = current.offer.phrase or current.offer.headline
        if current.last_seen:
            phrase += _(" (last seen on {})").format(day_in_words(current.last_seen, last))
        phrases.append(phrase)
    text = "; ".join(dict.fromkeys(phrases))
    # Say so if the offers are not known up to the last day of the period, or the day before.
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
    limits = dict.fromkeys(domains, MAX_CHANGES)
    news = read_ranked_news(
        connection,
        BiggestEvents(limits, period.first, period.last, rule=PeriodRule.FOUND),
        viewer,
        # Every domain that is not a rival is a client, whose warnings rank first.
        prepare=partial(with_clients, rivals=set(roles.rivals)),
    )
    biggest_rows, omitted_rows = split_biggest(news.rows, MAX_CHANGES)
    [rows_with_text] = news.detailed(biggest_rows, ads=0)  # A sentence needs no example ads.

    sentences: dict[str, list[str]] = {domain.name: [] for domain in domains}
    for row in rows_with_text:
        row_in_tense = in_tense_of(period, row, is_over=is_over)
        sentences[row.domain.name].append(_describe_change(row_in_tense, period.last))

    omitted_counts = Counter(row.domain.name for row in omitted_rows)
    # `news.unloaded_row_counts` counts the smaller changes that were not even loaded.
    for (name, _kind), count in news.unloaded_row_counts.items():
        omitted_counts[name] += count
    for name, count in omitted_counts.items():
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
    """Return a row as one sentence, including its day."""
    line = describe_row(row)
    sentence = str(line)
    if not line.has_days:
        sentence += f" ({day_in_words(row.day, last)})"
    if line.folded:  # The items that a page shows only when the row is expanded.
        sentence += _("; {}, including {}").format(line.folded_label, ", ".join(line.folded))
    return with_one_full_stop(f"{sentence}.")
