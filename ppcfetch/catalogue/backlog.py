"""Count the ads whose content is still to be read, and estimate how long that will take.

An ad is read in up to two steps. First its preview, a script or a picture, is downloaded from
Google. A picture is then transcribed: an OCR process extracts its text.
"""

from collections.abc import Collection
from dataclasses import dataclass
from datetime import timedelta

from sqlalchemy import Connection

from ppcfetch.catalogue.downloads import DownloadEstimate, estimate_downloads
from ppcfetch.catalogue.transcriber import read_transcriber
from ppcfetch.formatting import _, duration, format_moment, plural
from ppcfetch.infrastructure.database.sql import run_sql


@dataclass(frozen=True, slots=True)
class Backlog:
    """The ads that wait to be read. A backlog is falsy if none of them is going to be read."""

    ads_to_download: int = 0
    ads_to_transcribe: int = 0
    has_transcriber: bool = False
    time_left: timedelta = timedelta(0)
    downloads: DownloadEstimate = DownloadEstimate()  # noqa: RUF009 - frozen

    @property
    def ads(self) -> int:
        """How many ads will be read. Ads that wait for OCR count only if a transcriber runs."""
        if self.has_transcriber:
            return self.ads_to_download + self.ads_to_transcribe
        return self.ads_to_download

    def __bool__(self) -> bool:
        return self.ads > 0


def read_backlog(connection: Connection, domains: Collection[str] | None = None) -> Backlog:
    """Return the combined backlog of the given domains, or of all domains for None."""
    is_selected_domain = t"true"
    if domains is not None:
        is_selected_domain = t"domain = ANY(CAST({list(domains)} AS text[]))"
    # A single row, with the work that is left for downloads and for OCR.
    count_work = t"""
        WITH downloads AS (
            SELECT coalesce(sum(ads), 0) AS ads_to_download,
                -- Domains take turns, so the one that needs the most downloads finishes last.
                coalesce(max(pictures), 0) AS max_pictures, coalesce(max(scripts), 0) AS max_scripts
            FROM preview_backlog  -- one row per domain
            WHERE {is_selected_domain}
        ), ocr AS (
            SELECT count(*) AS ads_to_transcribe, count(DISTINCT picture) AS stored_pictures
            FROM ad_content
            WHERE to_transcribe AND picture IS NOT NULL AND {is_selected_domain}
        )
        SELECT * FROM downloads, ocr
    """
    work = run_sql(connection, count_work, plan_once=domains is not None).one()
    if not work.ads_to_download and not work.ads_to_transcribe:
        return Backlog()

    downloads = DownloadEstimate()
    if work.ads_to_download:
        downloads = estimate_downloads(connection, work.max_pictures, work.max_scripts)
    transcriber = read_transcriber(connection)
    ocr_time = timedelta(0)
    if transcriber:
        pictures = work.stored_pictures + downloads.all_pictures
        ocr_time = transcriber.time_per_picture * pictures
    return Backlog(
        ads_to_download=work.ads_to_download,
        ads_to_transcribe=work.ads_to_transcribe,
        has_transcriber=transcriber is not None,
        # Downloads and OCR run in parallel, so the slower one decides.
        time_left=downloads.delay + max(downloads.duration, ocr_time),
        downloads=downloads,
    )


def describe_ad_backlog(backlog: Backlog, *, with_caveat: bool = True) -> str:
    """Tell the user how many ads are waiting, and how long they will take or what delays them.

    `with_caveat` adds that other people's requests can lengthen the estimate.
    """
    if backlog.ads:
        summary = plural(
            backlog.ads,
            "The words and pictures of {} ad are still to be read.",
            "The words and pictures of {} ads are still to be read.",
        )
        return f"{summary} {_describe_outlook(backlog, with_caveat=with_caveat)}"
    if backlog.ads_to_transcribe:  # No transcriber is running.
        return plural(
            backlog.ads_to_transcribe,
            "{} ad is a picture whose words nothing is reading at the moment.",
            "{} ads are pictures whose words nothing is reading at the moment.",
        )
    return _("No ads are waiting to be read.")


def _describe_outlook(backlog: Backlog, *, with_caveat: bool) -> str:
    downloads = backlog.downloads
    if downloads.is_paused:
        return _("Reading is paused.")
    if downloads.outage:
        return downloads.outage
    if downloads.resumes_at:
        return _("Reading continues on {}.").format(format_moment(downloads.resumes_at))
    if backlog.time_left < timedelta(minutes=2):
        return _("That takes a minute or two.")
    time_left = duration(backlog.time_left)
    if with_caveat:
        return _("That takes about {}, longer if others add work.").format(time_left)
    return _("That takes about {}.").format(time_left)
