"""An open page asks for the ads on it that cannot be seen yet, however old they are."""

from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass

from flask import request

from ppcfetch.archive.ad import AdFormat
from ppcfetch.catalogue.views import ContentState, DomainPage, StoredAd
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow
from ppcfetch.pool import Pool
from web.domain_page.watching import digest
from web.http.visitor import current_user, require_user, services

AT_ONCE = 48
"""Ads of one request. While the page stays open, the next ones follow."""


@dataclass(frozen=True, slots=True)
class ReadingForm:
    """The form that a page sends by itself."""

    ads: str
    """The ID of an advertiser and that of its ad, in turn, with spaces between them."""

    @property
    def id(self) -> str:
        """Differs for other ads, so that an update sends the form again only then."""
        return f"read-{digest(self.ads)}"


def is_missing(stored: StoredAd) -> bool:
    """Return whether the card of an ad lacks something that a request would bring."""
    content = stored.content
    is_pruned = content.look is not None and content.picture is None
    shows_words = stored.ad.format is AdFormat.TEXT and content.wording is not None
    if content.state is ContentState.READ:
        return is_pruned and not shows_words
    return content.state is ContentState.WAITING


def reading_form(
    page: DomainPage, shown: Sequence[StoredAd], others: Iterable[StoredAd] = ()
) -> ReadingForm | None:
    """Return the form for the ads that are `shown`, then for unread `others`, if one is needed."""
    is_asked = "HX-Request" in request.headers and page.previews.pool is Pool.INTERACTIVE
    if current_user() is None or is_asked:
        return None
    wanted = [one for one in shown if is_missing(one)]
    if page.backlog.words and page.backlog.is_transcribing:
        texts = (one for one in shown if one.ad.format is AdFormat.TEXT)
        wanted += [one for one in texts if one.content.picture and not one.content.source]
    wanted += [one for one in others if one.content.state is ContentState.WAITING]
    if not (wanted or page.backlog.previews or page.previews.pool is Pool.BULK):
        return None
    keys = dict.fromkeys(f"{one.ad.advertiser_id} {one.ad.creative_id}" for one in wanted)
    return ReadingForm(" ".join(list(keys)[:AT_ONCE]))


def request_reading(domain: DomainName) -> None:
    """Have the ads in the form read first; without any to read, the rest of the domain's."""
    ids, user = request.form.get("ads", "").split(), require_user()
    ads = list(zip(ids[::2], ids[1::2], strict=False))
    with suppress(NotAllowedNow):  # they are read later, then
        if not (ads and services().content.request_ads(domain, ads, user.id)):
            services().content.request_previews(domain, user.id)
