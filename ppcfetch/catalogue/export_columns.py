"""The columns of an exported file of ads, each with the SQL that computes its value.

The expressions use the columns of `export._exported_rows_sql`. Advertisers write much of this text,
so a CSV file escapes whatever a spreadsheet would run as a formula: `=1+1` becomes `'=1+1`.
"""

from dataclasses import dataclass
from string.templatelib import Template

from ppcfetch.archive.ad_codes import FORMAT_CODES
from ppcfetch.domains.targets import is_domain_sql
from ppcfetch.infrastructure.database.sql import join_sql

FORMULA_PATTERN = r"(?:^|(?<=;))(?=[=+@\t\r-])"
"""Matches where a spreadsheet would start a formula. An apostrophe inserted there prevents that.

It also matches after a semicolon, which begins a new cell in locales with a decimal comma."""

# In the export of a single domain, this is a constant, which avoids work for each row.
_DOMAIN = t"coalesce(selected_domain, domain)"
# False for an ad that is stored under its advertiser's ID instead of a domain.
_IS_DOMAIN = is_domain_sql(_DOMAIN)


@dataclass(frozen=True, slots=True)
class ExportColumn:
    """A column of the file."""

    name: str
    meaning: str
    value: Template
    csv_value: Template | None = None
    """Replaces `value` in CSV files, if the value could look like a formula or is not text."""


def escape_formula_sql(text: Template) -> Template:
    """Return SQL that puts an apostrophe wherever a spreadsheet would start a formula."""
    return t"regexp_replace({text}, {FORMULA_PATTERN:literal}, '''', 'g')"


def _text_column(name: str, meaning: str, text: Template) -> ExportColumn:
    """Return a column of text that an advertiser has chosen."""
    return ExportColumn(name, meaning, text, csv_value=escape_formula_sql(text))


def _list_column(name: str, meaning: str, json_list: Template) -> ExportColumn:
    """Return a column for a JSON list such as `["a", "b"]`, which a CSV file has as `a b`."""
    space_separated = t"""nullif(translate(CAST({json_list} AS text), '[]",', ''), 'null')"""
    return ExportColumn(name, meaning, json_list, csv_value=space_separated)


def _format_name_sql() -> Template:
    """Return SQL that turns the stored code of an ad's format into a name such as `video`."""
    cases = [
        t"WHEN {code:literal} THEN {ad_format.value:literal}"
        for ad_format, code in FORMAT_CODES.items()
    ]
    return t"CASE format {join_sql(t' ', cases)} END"


COLUMNS = (
    ExportColumn(
        "domain",
        "where the ad leads",
        t"CASE WHEN {_IS_DOMAIN} THEN {_DOMAIN} ELSE named_domain END",
    ),
    ExportColumn("advertiser_id", "the archive's ID of the advertiser", t"advertiser_id"),
    ExportColumn("advertiser", "its name", t"name", csv_value=t"escaped_name"),
    ExportColumn("ad_id", "the archive's ID of the ad", t"creative_id"),
    ExportColumn("format", "`text`, `image`, `video` or `unknown`", _format_name_sql()),
    ExportColumn(
        "first_shown", "first day it was shown, in Pacific time", t"CAST(first_shown AS date)"
    ),
    ExportColumn(
        "last_shown", "last day it was shown, in Pacific time", t"CAST(last_shown AS date)"
    ),
    ExportColumn("days_shown", "number of days on which it was shown", t"days_shown"),
    _text_column("headline", "headline of the ad", t"headline"),
    _text_column("description", "its other words", t"description"),
    _text_column("business", "name that the ad shows", t"business"),
    _text_column("landing_page", "address behind a click", t"landing_url"),
    ExportColumn("language", "language of the ad, such as `en`", t"language"),
    ExportColumn(
        "countries",
        "where it was shown, as far as that was looked up",
        t"array_to_string(countries, ' ')",
    ),
    _text_column("video", "its ID on YouTube", t"video_id"),
    ExportColumn(
        "domain_source",
        "`archive` if the archive lists the ad under `domain`, `ad` if the ad itself names it",
        t"CASE WHEN {_IS_DOMAIN} THEN 'archive' WHEN named_domain IS NOT NULL THEN 'ad' END",
    ),
    ExportColumn(
        "platforms",
        "where it is known to have been shown, such as `search`",
        t"platforms",
        csv_value=t"array_to_string(platforms, ' ')",
    ),
    ExportColumn(
        "impressions",
        "how often it was shown in each country",
        t"summary -> 'impressions'",
        csv_value=t"summary ->> 'impressions_text'",
    ),
    _list_column(
        "audience_included",
        "by what people were included in its audience",
        t"summary -> 'audience_included'",
    ),
    _list_column(
        "audience_excluded",
        "by what people were excluded from it",
        t"summary -> 'audience_excluded'",
    ),
    ExportColumn("topic", "Google's label of what it is about", t"summary ->> 'topic'"),
    ExportColumn(
        "legal_name", "the advertiser's legal name", t"legal_name", csv_value=t"escaped_legal_name"
    ),
    ExportColumn(
        "is_verified",
        "whether Google marks the advertiser as verified",
        t"verified",
        csv_value=t"CAST(verified AS text)",
    ),
    _text_column("display_url", "address that the ad shows", t"display_url"),
    ExportColumn(
        "link",
        "the ad's page on this site",
        t"site_url || '/ads/' || advertiser_id || '/' || creative_id",
    ),
    _text_column(
        "picture_text",
        "words that were read from the picture of an image ad",
        t"nullif(picture_text, '')",
    ),
)
