"""Tests with a few live requests whether Google's ad archive still behaves as this release expects.

The archive has no documented API, so our parsers rely on assumptions taken from recorded responses.
Each *probe* tests one assumption. If Google began to list the oldest ads first, for example, the
probe "order" would fail and tell the operator that "short checks miss new ads".

The first probe fetches the page of ads that most others examine. `ARCHIVE_PROBES`, at the end of
this module, lists them all, and `archive.probes` has their code. Workers and the command
`ppcfetch archive verify` run them.
"""

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

from ppcfetch.archive import probes
from ppcfetch.archive.ad import PAGE_SIZE, Query
from ppcfetch.archive.probes import ProbeContext, ProbeOutcome
from ppcfetch.archive.sources.source import Feature, Source
from ppcfetch.errors import (
    ControlHasNoAds,
    NotYet,
    Permanent,
    PpcFetchError,
    Retryable,
)


@dataclass(frozen=True, slots=True)
class ProbeResult:
    """The result of one probe. The field names are the keys of the command's JSON output."""

    name: str
    asked: str
    """A description of the request, such as "second page"."""
    expected: str
    found: str
    holds: bool | None
    """Whether the probe passed; None if it was skipped or inconclusive."""
    breaks: str
    """What stops working in the product if the probe fails."""


def verify(context: ProbeContext, *, with_one_search: bool = False) -> list[ProbeResult]:
    """Run the probes that apply to the source, and return their results.

    `with_one_search` omits probes that need more than the first page and its previews. No further
    requests are sent if the first page has no ads, or once the archive refuses a request.
    """
    results: list[ProbeResult] = []
    may_continue = True
    for probe in ARCHIVE_PROBES:
        if not probe.applies_to(context.source):
            continue
        if with_one_search and probe.needs_search:
            continue
        if not may_continue:
            results.append(probe.result("not checked", passed=None))
            continue

        try:
            passed, observed = probe.run(context)
        except NotYet as refusal:
            context.refusal = refusal
            may_continue = False
            passed, observed = None, str(refusal)
        except PpcFetchError as error:
            passed, observed = False, str(error)
        results.append(probe.result(observed, passed=passed))
        if not context.ads:
            may_continue = False
    return results


def responds_as_expected(context: ProbeContext) -> bool:
    """Send one search; return False if the result calls for a full verification.

    An unreachable archive returns True, since that is no sign of a changed format.
    """
    try:
        return bool(context.search(Query(context.domain)).ads)
    except ControlHasNoAds:
        return True  # A setting is at fault, not the archive.
    except Permanent, NotYet:
        return False  # A changed format can look like a rejection or a block.
    except Retryable:
        return True


@dataclass(frozen=True, slots=True)
class _Probe:
    """One assumption about the archive, with the function that tests it."""

    name: str
    run: Callable[[ProbeContext], ProbeOutcome]
    expected: str
    breaks: str
    """What stops working in the product if the probe fails."""
    request: str = "first page"
    needs_search: bool = False
    """Whether the probe needs a search beyond the first page."""
    feature: Feature | None = None
    """What a source must offer for the probe to apply."""
    applies_to_providers: bool = True

    def applies_to(self, source: Source) -> bool:
        if source.is_billed and not self.applies_to_providers:
            return False
        return self.feature is None or source.offers(self.feature)

    def result(self, observed: str, *, passed: bool | None) -> ProbeResult:
        return ProbeResult(self.name, self.request, self.expected, observed, passed, self.breaks)


ARCHIVE_PROBES = (
    _Probe(
        "answer",
        probes.probe_first_page,
        expected="ads",
        breaks="everything: no domain can be checked",
    ),
    _Probe(
        "types",
        probes.probe_types,
        expected="known types of values",
        breaks="values may be misread",
    ),
    _Probe(
        "facts",
        probes.probe_fields,
        expected="advertiser, format, days",
        breaks="ads are shown without these",
    ),
    _Probe(
        "dates",
        probes.probe_dates,
        expected="first and last day",
        breaks="no ad is new, active or gone quiet",
    ),
    _Probe(
        "days",
        probes.probe_days,
        expected="days in Pacific time",
        breaks="dates may be a day off",
    ),
    _Probe(
        "overlay",
        probes.probe_overlay,
        expected="parts of ads in addresses",
        breaks="words take more requests",
    ),
    _Probe(
        "previews",
        probes.probe_previews,
        expected="addresses of previews",
        breaks="ads have no words or pictures",
    ),
    _Probe(
        "domain",
        probes.probe_domain,
        expected="only ads of the domain",
        breaks="fewer ads are found on each page",
    ),
    _Probe(
        "order",
        probes.probe_order,
        expected="last shown first",
        breaks="short checks miss new ads",
    ),
    _Probe(
        "page size",
        probes.probe_page_size,
        expected=f"{PAGE_SIZE} ads",
        breaks="checks take longer",
    ),
    _Probe(
        "total",
        probes.probe_total,
        expected="at least the ads listed",
        breaks="progress and totals are wrong",
    ),
    _Probe(
        "cursor",
        probes.probe_cursor,
        expected="the last ad's time",
        breaks="interrupted checks may have to start over",
        applies_to_providers=False,  # Providers have their own cursors.
    ),
    _Probe(
        "next page",
        probes.probe_next_page,
        request="second page",
        expected="other ads",
        breaks="only the newest ads are found",
        needs_search=True,
    ),
    _Probe(
        "nothing",
        probes.probe_no_ads,
        request="unknown domain",
        expected="no ads",
        breaks="such domains cannot be checked",
        needs_search=True,
    ),
    _Probe(
        "country",
        partial(probes.probe_filter, probes.COUNTRY),
        request=f"first page, {probes.COUNTRY}",
        expected="other ads",
        breaks="countries are wrong",
        needs_search=True,
    ),
    _Probe(
        "platform",
        partial(probes.probe_filter, probes.PLATFORM),
        request=f"first page, {probes.PLATFORM}",
        expected="other ads",
        breaks="platforms are wrong",
        needs_search=True,
    ),
    _Probe(
        "details",
        probes.probe_details,
        request="an ad's page",
        expected="countries with days",
        breaks="ads' own pages lack them",
        needs_search=True,
        feature=Feature.DETAILS,
    ),
    _Probe(
        "script",
        probes.probe_script,
        request="a script",
        expected="words or a picture",
        breaks="many ads have no words",
    ),
    _Probe(
        "picture",
        probes.probe_picture,
        request="a picture",
        expected="a picture",
        breaks="text ads have no picture",
    ),
    _Probe(
        "iframe",
        probes.probe_web_page,
        request="an ad that is a page",
        expected="a page",
        breaks="such ads have no landing page",
    ),
    _Probe(
        "by advertiser",
        probes.probe_advertiser_ads,
        request="an advertiser's ads",
        expected="only its ads",
        breaks="advertisers cannot be checked",
        needs_search=True,
    ),
    _Probe(
        "advertiser",
        probes.probe_profile,
        request="an advertiser's ID",
        expected="name and legal name",
        breaks="known IDs seem unknown or unverified",
        needs_search=True,
        feature=Feature.PROFILES,
    ),
    _Probe(
        "names",
        probes.probe_name_search,
        request="an advertiser's name",
        expected="country and size",
        breaks="no advertiser is found by name",
        needs_search=True,
        feature=Feature.NAME_SEARCH,
    ),
    _Probe(
        "domains",
        probes.probe_domain_search,
        request="a part of a domain",
        expected="domains that contain it",
        breaks="no domain is found by name",
        needs_search=True,
        feature=Feature.NAME_SEARCH,
    ),
)
"""All probes, in the order in which they run."""
