"""Let an open page request the missing previews (texts and pictures) of its ads, however old.

Previews are downloaded separately from the list of ads. A signed-in user's page contains a form
that submits itself, so that the ads on screen are downloaded first.
"""

from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass

from flask import request

from ppcfetch.archive.ad import AdFormat
from ppcfetch.catalogue.views import ContentState, DomainPage, StoredAd
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow
from ppcfetch.pool import Pool
from web.domain_page.polling import digest
from web.http.visitor import current_user, require_user, services

MAX_ADS_PER_FORM = 48
"""The maximum number of ads per request. More requests follow while the page stays open."""


@dataclass(frozen=True, slots=True)
class ReadingForm:
    """The self-submitting form that requests previews."""

    ads: str
    """Pairs of advertiser ID and ad ID, separated by spaces: "AR1 CR1 AR1 CR2"."""

    @property
    def id(self) -> str:
        """An element ID derived from the ads, so that only a changed form is resubmitted."""
        return f"read-{digest(self.ads)}"


def lacks_preview(stored: StoredAd) -> bool:
    """Return whether an ad's card lacks a text or picture that a download would supply."""
    content = stored.content
    # `look`, the picture's perceptual hash, remains after the picture is deleted.
    is_pruned = content.look is not None and content.picture is None
    shows_words = stored.ad.format is AdFormat.TEXT and content.wording is not None
    if content.state is ContentState.READ:
        return is_pruned and not shows_words
    return content.state is ContentState.WAITING


def reading_form(
    page: DomainPage, shown: Sequence[StoredAd], others: Iterable[StoredAd] = ()
) -> ReadingForm | None:
    """Return the form for the `shown` ads, followed by `others`; None if no request is needed."""
    is_requested = "HX-Request" in request.headers and page.previews.pool is Pool.INTERACTIVE
    if current_user() is None or is_requested:
        return None
    wanted = [stored for stored in shown if lacks_preview(stored)]
    if page.backlog.ads_to_transcribe and page.backlog.has_transcriber:
        # Include text ads whose screenshot still awaits OCR.
        text_ads = (stored for stored in shown if stored.ad.format is AdFormat.TEXT)
        wanted += [
            stored for stored in text_ads if stored.content.picture and not stored.content.source
        ]
    wanted += [stored for stored in others if stored.content.state is ContentState.WAITING]
    # Even a form without ads is useful: it speeds up the domain's pending background downloads.
    if not (wanted or page.backlog.ads_to_download or page.previews.pool is Pool.BULK):
        return None
    keys = dict.fromkeys(f"{stored.ad.advertiser_id} {stored.ad.creative_id}" for stored in wanted)
    return ReadingForm(" ".join(list(keys)[:MAX_ADS_PER_FORM]))


def queue_form_previews(domain: DomainName) -> None:
    """Queue the previews of the submitted ads or, if none is needed, of the domain's other ads."""
    ids, user = request.form.get("ads", "").split(), require_user()
    ads = list(zip(ids[::2], ids[1::2], strict=False))
    with suppress(NotAllowedNow):  # the previews will be downloaded later instead
        has_queued_ads = ads and services().content.request_ads(domain, ads, user.id)
        if not has_queued_ads:
            services().content.request_previews(domain, user.id)
