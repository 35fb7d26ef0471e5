"""The summary that opens a domain's page, and describes the page in searches and link previews.

For example: "2 advertisers run 116 Google ads to shop.example. The largest is Shop Ltd." It is also
read without the page, so it says by itself if its count is old, incomplete or estimated.
"""

from datetime import date, timedelta

from markupsafe import Markup

from ppcfetch.ad_volume.activity import Activity
from ppcfetch.ad_volume.comparison_sentences import explain_high_count
from ppcfetch.ad_volume.minimums import awaits_late_ads, is_count_minimum
from ppcfetch.archive.only_country import country_phrase
from ppcfetch.catalogue.extent import RunningCount
from ppcfetch.catalogue.views import DomainPage
from ppcfetch.days import archive_day
from ppcfetch.formatting import _, day, plural
from web.domain_page.bar import EMPTY_HTML, join_details
from web.domain_page.largest_advertiser import describe_largest_advertiser


def summarize(
    page: DomainPage, *, past_day: date | None, stale_window: timedelta, only_country: str | None
) -> str:
    """Return, as plain text, who runs how many Google ads to the page's domain.

    `past_day` is the day that the reader has chosen to look back at. `only_country` is the country
    to which the whole site is limited. The gallery's filters do not change the summary.
    """
    return summary_html(
        page, page.title, past_day=past_day, stale_window=stale_window, only_country=only_country
    ).striptags()


def summary_html(
    page: DomainPage,
    name: str,
    *,
    past_day: date | None,
    stale_window: timedelta,
    only_country: str | None,
) -> Markup:
    """Return the text of `summarize` with links. `name` is what to call the domain."""
    if not page.ads and (page.extent.is_lower_bound or not page.last_complete):
        return join_details(_("It is not known yet who runs Google ads to {}.").format(name))
    is_stale = page.freshness.is_stale(page.now, stale_window)
    if page.ads:
        sentence, details = _describe_running(page, name, past_day, is_stale=is_stale)
    else:
        sentence = _describe_empty_archive(page, name, is_stale=is_stale)
        details = EMPTY_HTML
    if only_country:
        scope = _(" (counting only ads that were shown in {} at some time)")
        sentence += scope.format(country_phrase(only_country))
    return join_details(f"{sentence[0].upper()}{sentence[1:]}.", details)


def _describe_empty_archive(page: DomainPage, name: str, *, is_stale: bool) -> str:
    checked_on = archive_day(page.freshness.checked_at or page.now)
    if is_stale or _is_before_yesterday(checked_on, page):
        return _("on {}, the archive listed no Google ads to {}").format(day(checked_on), name)
    return _("the archive lists no Google ads to {}").format(name)


def _describe_running(
    page: DomainPage, name: str, past_day: date | None, *, is_stale: bool
) -> tuple[str, str]:
    """Return the clause about running ads, and the sentences that follow it.

    A current count reads "2 advertisers run 116 Google ads to …". If the count is old, or its
    advertisers are unknown, the clause gets a date and the past tense: "on 3 May, …".
    """
    count = _latest_count(page)
    if past_day and (count is None or past_day < count.day):
        return _describe_past_day(page, name, past_day), _explain_minimum(page, past_day)
    if count is None or (count.is_lower_bound and not count.ads):
        return _("it is not known how many Google ads run to {}").format(name), EMPTY_HTML

    advertiser_count = _count_advertisers(page, count)  # None if unknown, and 0 if no ad runs.
    is_current = not (past_day or is_stale or _is_before_yesterday(count.day, page))
    use_past_tense = not is_current or advertiser_count is None
    reason = _explain_minimum(page, count.day)
    is_partial = count.is_lower_bound and not reason
    clause = _describe_count(
        count, advertiser_count, name, use_past_tense=use_past_tense, is_partial=is_partial
    )
    if page.activity and page.activity.checked_on == count.day:
        clause += _explain_count(page, page.activity, count.day)
    if use_past_tense:
        clause = _("on {}, {}").format(day(count.day), clause)
    if not advertiser_count:
        return clause, reason
    largest = describe_largest_advertiser(
        page, use_past_tense=use_past_tense, is_partial=is_partial
    )
    return clause, join_details(largest, reason)


def _explain_minimum(page: DomainPage, counted_on: date) -> str:
    """Say why a day's count is a minimum although checks have read all ads; otherwise nothing."""
    activity = page.activity
    if activity is None or activity.completeness.is_lower_bound or page.extent.is_lower_bound:
        return ""
    if not activity.running_on(counted_on):
        return ""
    if awaits_late_ads(activity, counted_on):
        return _("Google lists new ads late, so the true count may be higher.")
    if activity.is_undercounted(counted_on, counted_on):
        return _("Many ads were shown only rarely, so the true count may be higher.")
    return ""


def _latest_count(page: DomainPage) -> RunningCount | None:
    """Return the number of running ads that the page shows above its chart, if there is one."""
    count = page.running_count
    if count:
        return count
    # No worker has stored a count yet, so count the running ads that the page has loaded.
    if page.as_of and page.as_of.running and page.as_of.running.total:
        return RunningCount(page.as_of.running.total, page.as_of.day, is_lower_bound=True)
    return None


def _describe_count(
    count: RunningCount,
    advertiser_count: int | None,
    name: str,
    *,
    use_past_tense: bool,
    is_partial: bool,
) -> str:
    """Return the clause with the counts. `is_partial` means that checks may have missed ads."""
    if not count.ads:
        # The archive hides some ads, so the sentence must not say that nobody advertises.
        if use_past_tense:
            return _("the archive showed no running Google ads to {}").format(name)
        return _("the archive shows no running Google ads to {}").format(name)
    qualifier = _("at least ") if count.is_lower_bound else ""
    ads = qualifier + _count_google_ads(count.ads)
    if advertiser_count is None:
        return _("{} ran to {}").format(ads, name)
    if use_past_tense:
        subject = plural(advertiser_count, "{} advertiser ran", "{} advertisers ran")
    else:
        subject = plural(advertiser_count, "{} advertiser runs", "{} advertisers run")
    if is_partial:
        subject = qualifier + subject
    return _("{} {} to {}").format(subject, ads, name)


def _count_advertisers(page: DomainPage, count: RunningCount) -> int | None:
    """Return how many advertisers run the counted ads, or None if that is not known.

    An early count (made before all ads were first downloaded) is stored without its advertisers,
    and the page of a past day does not load them.
    """
    if not (page.as_of and page.as_of.running):
        return None
    listed = page.as_of.running
    if listed.total != count.ads:  # The listed ads are not the ones that were counted.
        return None
    return len(listed.by_advertiser)


def _describe_past_day(page: DomainPage, name: str, past_day: date) -> str:
    """Describe a day before the last check, whose count is inferred from the ads' dates."""
    activity = page.activity
    ads = activity.running_on(past_day) if activity else None
    if activity is None or ads is None:
        return _("it is not known how many Google ads ran to {} on {}").format(name, day(past_day))
    if not ads:
        return _("no Google ads are known to have run to {} on {}").format(name, day(past_day))
    template = _("on {}, about {} ran to {}")
    if is_count_minimum(activity, past_day):
        template = _("on {}, at least {} ran to {}")
    remark = _explain_count(page, activity, past_day)
    return template.format(day(past_day), _count_google_ads(ads), name) + remark


def _explain_count(page: DomainPage, activity: Activity, counted_on: date) -> str:
    """Return a suffix such as " (22 replaced on 3 May)" if old and new ads overlap in a count."""
    remark = explain_high_count(activity, counted_on, archive_day(page.now))
    return f" ({remark})" if remark else ""


def _count_google_ads(ads: int) -> str:
    return plural(ads, "{} Google ad", "{} Google ads")


def _is_before_yesterday(counted_on: date, page: DomainPage) -> bool:
    return (archive_day(page.now) - counted_on).days > 1
