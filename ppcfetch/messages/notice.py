"""What a message says, in the order in which people need it.

A notice is stored with its job, so that a message that is sent again says the same. It holds no
secrets and no addresses of the site.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime, tzinfo
from typing import Any, Self

import msgspec

from ppcfetch.catalogue.payers import Payer
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.wordings import Change, changes, landing_page
from ppcfetch.catalogue.words import count_ads, count_targets
from ppcfetch.days import PACIFIC
from ppcfetch.following.news import DomainNews
from ppcfetch.following.news_words import Line, basis, is_warning, lines, said, since
from ppcfetch.verdicts import Verdict
from ppcfetch.words import _, number, plain, plural, with_one_full_stop

MAX_DOMAINS = 50
"""Domains that have a row of their own."""
MAX_LINES = 5
"""Lines about one domain."""
MAX_NAMES = 10
"""Names in one sentence."""
MAX_WORDS = 300


@dataclass(frozen=True, slots=True)
class Link:
    """Words that lead to a page of the site."""

    words: str
    path: str


@dataclass(frozen=True, slots=True)
class AdText:
    """An ad as text."""

    place: str
    headline: str
    description: str
    path: str


@dataclass(frozen=True, slots=True)
class News:
    """One piece of news about a domain."""

    event: str
    pieces: tuple[Change, ...] = ()
    """The name or the wording, and what it has replaced."""
    rest: str = ""


@dataclass(frozen=True, slots=True)
class Row:
    """What else is new on a domain."""

    domain: Link
    news: tuple[News, ...]


@dataclass(frozen=True, slots=True)
class Notice:
    """A message before it is written for mail or a webhook."""

    subject: str
    lead: str
    """The first sentence, or its beginning."""
    name: str = ""
    """The end of that sentence, which matters most."""
    is_warning: bool = False
    ad: AdText | None = None
    links: tuple[Link, ...] = ()
    heading: str = ""
    rows: tuple[Row, ...] = ()
    notes: tuple[str, ...] = ()
    reason: str = ""
    """Why the person gets this."""
    data: tuple[Mapping[str, Any], ...] = field(default=(), hash=False)
    """The same for programs: one object for each domain with news."""
    findings: tuple[Mapping[str, Any], ...] = field(default=(), hash=False)
    """And one for each finding of a brand alert."""

    @classmethod
    def from_json(cls, stored: Mapping[str, Any]) -> Self:
        """Read what `to_json` has written."""
        return msgspec.convert(stored, cls)

    def to_json(self) -> dict[str, Any]:
        """Return the notice as JSON types."""
        written: dict[str, Any] = msgspec.to_builtins(self)
        return written


def is_worth_telling(news: DomainNews, told_until: datetime) -> bool:
    """Return whether a domain has news. That it cannot be read is told once."""
    failing = news.failing_since is not None and news.failing_since > told_until
    return bool(replace(news, failing_since=None).is_news or news.standing or failing)


def compose(
    every: Sequence[DomainNews],
    told_until: datetime,
    now: datetime,
    *,
    reason: str,
    zone: tzinfo = UTC,
    opening: Notice | None = None,
) -> Notice:
    """Return the message about some domains, the weightiest news first.

    Args:
        every: what is new on each domain, also where nothing is, in the order of `read_news`.
        told_until: the last message said what was known then.
        reason: why the person gets this.
        zone: the person's, for the days of checks and messages.
        opening: what comes before the news of all domains.
    """
    told = [news for news in every if is_worth_telling(news, told_until)]
    data = tuple(_data(news) for news in told[:MAX_DOMAINS])
    rest = [news for news in every if not is_worth_telling(news, told_until)]
    unread = [news for news in rest if _is_unread(news, told_until)]
    failing = sum(news.failing_since is not None for news in rest)
    notes = (*_unread(unread, since(told_until, now, zone)), *_failing(every, now, zone))
    unchanged = _unchanged([news for news in rest if not _is_unread(news, told_until)])
    if not told and not opening:
        nothing = unchanged or _nothing(len(every), len(unread), failing)
        if not unchanged and any(news.domain.advertiser_id for news in every):
            nothing = _("Not everything that you watch was checked.")
        return Notice(nothing.removesuffix("."), nothing, notes=notes, reason=reason)
    first, start = (None, opening) if opening else (told[0], _lead(told[0], now))
    others = _others(len(rest) - len(unread) - failing if told else 0, are_all=not failing)
    rows = [row for news in told if (row := _row(news, now, is_first=news is first))]
    return replace(
        start,
        heading=_("Also worth a look")
        if opening or any(news.standing for news in told)
        else _("Also new since {}").format(since(told_until, now, zone)),
        rows=(*start.rows, *rows[:MAX_DOMAINS]),
        notes=(
            *start.notes,
            *_more(rows),
            *_gone(told, first),
            *([unchanged] if unchanged else others),
            *notes,
        ),
        reason=reason,
        data=data,
    )


def _lead(news: DomainNews, now: datetime) -> Notice:
    """Return the beginning of a message: the one thing that matters most."""
    if news.domain.advertiser_id:
        return _advertiser_lead(news)
    domain = news.domain.unicode
    if payer := _leading(news):
        return _newcomer(news, payer, now)
    if news.lost:
        words = _("The ads to {} are gone from the archive").format(domain)
        return _lost(news, words, _("See the domain"))
    if news.wordings and said(news.wordings[0].same):
        same = news.wordings[0].same
        return Notice(
            _("New wording in ads to {}").format(domain),
            _("New wording in ads to {}:").format(domain),
            f"{said(same)}, {count_ads(len(same.ads))}{basis(news)}",
            ad=_ad_text(same.face),
            links=(Link(_("See what is new"), _path(news)),),
        )
    if news.new:
        subject = plural(news.new, "{} new ad", "{} new ads")
        words = _("{} for {}").format(subject, domain)
    elif news.gone:
        name = news.gone[0].label
        words = _("{} has gone quiet on {}").format(name, domain)
    else:
        words = _("{} cannot be checked").format(domain)
    return Notice(words, f"{words}.", links=(Link(_("See the domain"), _path(news)),))


def _advertiser_lead(news: DomainNews) -> Notice:
    links = (Link(_("See the advertiser"), _path(news)),)
    if news.newcomers:
        words = _("{} is advertising again").format(news.title)
        return Notice(words, f"{words}.", links=links)
    if news.lost:
        words = _("The ads of {} are gone from the archive").format(news.title)
        return _lost(news, words, links[0].words)
    if news.wordings and said(same := news.wordings[0].same):
        subject = _("New wording in ads by {}").format(news.title)
        wording = f"{said(same)}, {count_ads(len(same.ads))}{basis(news)}"
        return Notice(subject, f"{subject}:", wording, ad=_ad_text(same.face), links=links)
    if news.new:
        words = _("{} by {}").format(plural(news.new, "{} new ad", "{} new ads"), news.title)
    elif news.gone:
        words = _("{} has gone quiet").format(news.title)
    else:
        words = _("The ads of {} cannot be checked").format(news.title)
    shown = next((_ad_text(one) for one in news.ads if one.content.words.headline), None)
    return Notice(words, with_one_full_stop(f"{words}."), ad=shown, links=links)


def _leading(news: DomainNews) -> Payer | None:
    """Return the advertiser that a message begins with: somebody else, if they have news."""
    payers = sorted(
        (*news.newcomers, *news.strangers), key=lambda one: one.verdict is not Verdict.OTHER
    )
    return next(iter(payers or news.standing), None)


def _lost(news: DomainNews, subject: str, link: str) -> Notice:
    lead = _("{}: two checks no longer found {}. What was stored is kept.")
    return Notice(
        subject, lead.format(subject, count_ads(news.lost)), links=(Link(link, _path(news)),)
    )


def _newcomer(news: DomainNews, payer: Payer, now: datetime) -> Notice:
    domain = news.domain.unicode
    subject, lead = {
        Verdict.OTHER: (
            _("Somebody else is paying for ads to {}"),
            _("Since {}, somebody else has been paying for ads to {}:"),
        ),
        Verdict.PARTNER: (
            _("A partner is paying for ads to {}"),
            _("Since {}, a partner has been paying for ads to {}:"),
        ),
        Verdict.OWN: (
            _("New account for ads to {}"),
            _("Since {}, a new account, counted as its own, has been paying for ads to {}:"),
        ),
        None: (
            _("Another advertiser is paying for ads to {}"),
            _("Since {}, another advertiser has been paying for ads to {}:"),
        ),
    }[payer.verdict]
    began = news.away_since.get(payer.advertiser_id)
    if began and payer.verdict is Verdict.OTHER:
        subject = _("Somebody else is paying for ads to {} again")
        lead = _("After a pause since {}, somebody else is paying for ads to {} again:")
    elif began:
        subject = _("An advertiser is back on {}")
        lead = _("After a pause since {}, an advertiser is paying for ads to {} again:")
    elif payer in news.strangers:
        subject = _("Somebody else has new ads to {}")
    ads = count_ads(payer.figures.active)
    links = [Link(_("See the {}").format(ads), _path(news, payer))]
    if payer.verdict is Verdict.OTHER or payer.set_by is None:
        verdict = f"/domains/{news.domain.name}/verdicts/{payer.advertiser_id}"
        links.append(Link(_("Say whose account it is"), verdict))
    shown = next((_ad_text(one) for one in news.ads_of(payer) if one.content.words.headline), None)
    return Notice(
        subject.format(domain),
        lead.format(since(began or payer.first_shown or now, now, PACIFIC), domain),
        f"{payer.label}, {ads}",
        is_warning=payer.verdict is Verdict.OTHER,
        ad=shown,
        links=tuple(links),
    )


def _row(news: DomainNews, now: datetime, *, is_first: bool) -> Row | None:
    """Return what is new on a domain, without what the message has begun with."""
    news = replace(news, gone=(), failing_since=None)  # they have sentences of their own
    named = (*news.newcomers, *news.strangers) or (news.standing[:1] if is_first else ())
    standing = _standing(news.standing, but={payer.advertiser_id for payer in named})
    if is_first:
        news = _without_lead(news)
    found = [*lines(news, now)[:MAX_LINES], *standing]
    if not found:
        return None
    rows = tuple(_news(line) for line in found)
    return Row(Link(news.title, _path(news)), rows)


def _standing(payers: Sequence[Payer], *, but: Collection[str]) -> Iterator[Line]:
    for verdict, event in ((Verdict.OTHER, _("Somebody else pays:")), (None, _("Not reviewed:"))):
        names = [
            f"{payer.label}, {count_ads(payer.figures.active)}"
            for payer in payers
            if payer.verdict is verdict and payer.advertiser_id not in but
        ]
        if names:
            yield Line(event, _list(names))


def _without_lead(news: DomainNews) -> DomainNews:
    """Leave out what comes first: an advertiser with its wordings, the loss, or a wording."""
    first = _leading(news)
    if first is None:
        return (
            replace(news, lost=0) if news.lost else replace(news, new=0, wordings=news.wordings[1:])
        )
    if not (news.newcomers or news.strangers):
        return news
    is_new = first.advertiser_id not in news.away_since and first not in news.strangers
    theirs = frozenset([first.advertiser_id] if is_new else [])
    return replace(
        news,
        new=0 if news.ads_of(first) else news.new,
        newcomers=[one for one in news.newcomers if one is not first],
        strangers=[one for one in news.strangers if one is not first],
        wordings=[one for one in news.wordings if one.same.advertisers != theirs],
    )


def _news(line: Line) -> News:
    pieces = tuple(changes(line.was, line.subject)) if line.was else ()
    whole = (Change(line.subject, was=True, now=True),) if line.subject else ()
    return News(line.event, pieces or whole, line.rest)


def _more(rows: Sequence[Row]) -> Iterator[str]:
    if len(rows) > MAX_DOMAINS:
        yield plural(
            len(rows) - MAX_DOMAINS,
            "There is news about {} more domain.",
            "There is news about {} more domains.",
        )


def _gone(told: Sequence[DomainNews], first: DomainNews | None) -> Iterator[str]:
    """Say who has gone quiet, unless the message has begun with it."""
    is_said = first and (
        not (_leading(first) or first.lost or first.wordings or first.new) and len(first.gone) == 1
    )
    names = [
        news.title if news.domain.advertiser_id else _("{} on {}").format(payer.label, news.title)
        for news in told
        for payer in news.gone
        if not (is_said and news is first)
    ]
    if names:
        yield with_one_full_stop(_("Gone quiet: {}.").format(_list(names)))


def _is_unread(news: DomainNews, told_until: datetime) -> bool:
    """Return whether a domain was not checked since then. Those that failed are named apart."""
    is_old = news.checked_at is None or news.checked_at <= told_until
    return is_old and not news.failing_since


def _unchanged(checked: Sequence[DomainNews]) -> str:
    """Return that nothing is new, if that is true of an advertiser too. Domains have more words."""
    targets = [news.domain for news in checked if not news.failing_since]
    has_advertiser = any(target.advertiser_id for target in targets)
    return _("Nothing is new for {}.").format(count_targets(targets)) if has_advertiser else ""


def _nothing(count: int, unread: int, failing: int) -> str:
    """Return that nothing is new, as far as that is known."""
    if not count:
        return _("There are no domains to tell you about yet.")
    if unread == count:
        return plural(
            count, "The domain you follow was not checked.", "None of your {} domains was checked."
        )
    if unread + failing == count:
        return plural(
            count,
            "The domain you follow could not be checked.",
            "None of your {} domains could be checked.",
        )
    if unread or failing:
        known = _("Nothing is new on {} of your {} domains.")
        return known.format(number(count - unread - failing), number(count))
    return plural(
        count, "Nothing is new on the domain you follow.", "Nothing is new on your {} domains."
    )


def _others(count: int, *, are_all: bool) -> Iterator[str]:
    if count and not are_all:
        yield plural(count, "Nothing new on {} other domain.", "Nothing new on {} other domains.")
    elif count:
        yield plural(
            count, "Nothing new on your other domain.", "Nothing new on your other {} domains."
        )


def _unread(unread: Sequence[DomainNews], day: str) -> Iterator[str]:
    if unread:
        names = _list([news.title for news in unread])
        yield with_one_full_stop(_("Not checked since {}: {}.").format(day, names))


def _failing(every: Sequence[DomainNews], now: datetime, zone: tzinfo) -> Iterator[str]:
    names = [
        _("{} since {}").format(news.title, since(news.failing_since, now, zone))
        for news in every
        if news.failing_since
    ]
    if names:
        yield _("Could not be checked completely: {}. We keep trying.").format(_list(names))


def _list(names: Sequence[str]) -> str:
    if len(names) <= MAX_NAMES:
        return "; ".join(names)
    return _("{}; and {} more").format("; ".join(names[:MAX_NAMES]), number(len(names) - MAX_NAMES))


def _ad_text(stored: StoredAd) -> AdText:
    words, place = stored.content.words, landing_page(stored) or ""
    domain = stored.leads_to.unicode if stored.leads_to else ""
    return AdText(
        place=f"{domain}{place}" if place.startswith("/") else place or domain,
        headline=plain(words.headline, MAX_WORDS),
        description=plain(words.description, MAX_WORDS),
        path=f"/ads/{stored.ad.advertiser_id}/{stored.ad.creative_id}",
    )


def _path(news: DomainNews, payer: Payer | None = None) -> str:
    if news.domain.advertiser_id:
        return f"/advertisers/{news.domain.advertiser_id}"
    chosen = f"?advertiser={payer.advertiser_id}#ads" if payer else ""
    return f"/domains/{news.domain.name}{chosen}"


def _data(news: DomainNews) -> Mapping[str, Any]:
    """Return the facts about one domain."""

    def payers(found: Sequence[Payer]) -> list[dict[str, Any]]:
        return [
            {
                "id": one.advertiser_id,
                "name": plain(one.name) or None,
                "account": one.verdict or "unknown",
                "active_ads": one.figures.active,
            }
            for one in found
        ]

    return {
        "domain": news.domain.name,
        "advertiser_id": news.domain.advertiser_id,
        "is_warning": is_warning(news),
        "checked_at": news.checked_at and news.checked_at.isoformat(),
        "new_ads": news.new,
        "active_ads": news.active,
        "new_advertisers": payers(news.newcomers),
        "new_wordings": [
            {
                "text": said(one.same),
                "replaces": one.replaced and said(one.replaced),
                "ads": len(one.same.ads),
            }
            for one in news.wordings[:MAX_NAMES]
        ],
        "returned": [
            one.advertiser_id for one in news.newcomers if one.advertiser_id in news.away_since
        ],
        "others_with_new_ads": payers(news.strangers),
        "lost_ads": news.lost,
        "read_ads": news.read_ads,
        "standing": payers(news.standing[:MAX_NAMES]),
        "gone_quiet": payers(news.gone),
        "unreadable_since": news.failing_since and news.failing_since.isoformat(),
    }
