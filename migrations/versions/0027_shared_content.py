"""One reading of an ad for all targets that list it. Copies that were read apart are merged."""

import json
from collections.abc import Iterator, Mapping, Sequence
from datetime import UTC, datetime
from itertools import groupby
from pathlib import Path
from typing import Any

from alembic import op
from sqlalchemy import Connection, RowMapping, text

from ppcfetch.domains.targets import domain_in

revision = "0027"
down_revision = "0026"

_BATCH = 1_000
_NEVER = datetime.min.replace(tzinfo=UTC)
_WORDS = (
    *("headline", "description", "display_url", "business", "call_to_action", "sitelinks"),
    *("landing_url", "language", "video_id"),
)
_TRY = ("state", "problem", "tries", "read_at", "read_from")
_SETS = ("countries", "platforms", "looked_up")

_ADDRESSES = """
SELECT domain, advertiser_id, creative_id, display_url, landing_url FROM ad_content
WHERE named_domain IS NULL AND num_nonnulls(display_url, landing_url) > 0
"""

_NAME = text("""
UPDATE ad_content SET named_domain = named.named_domain
FROM json_populate_recordset(NULL::ad_content, CAST(:rows AS json)) named
WHERE (ad_content.domain, ad_content.advertiser_id, ad_content.creative_id)
    = (named.domain, named.advertiser_id, named.creative_id)
""")

_COPIES = """
SELECT said.*, CASE WHEN state = 'read' THEN read_at ELSE captured_at END AS captured
FROM ad_content said
WHERE EXISTS (
    SELECT FROM ads
    WHERE advertiser_id = said.advertiser_id AND creative_id = said.creative_id
        AND domain <> said.domain
)
ORDER BY advertiser_id, creative_id, domain
"""

_SHARE = text("""
SELECT copy_content(jsonb_populate_record(said, CAST(:merged AS jsonb)), target.domain)
FROM ad_content said JOIN ads target USING (advertiser_id, creative_id)
WHERE said.domain = :domain AND advertiser_id = :advertiser_id AND creative_id = :creative_id
""")

_NOTE_REPLACED = text("""
INSERT INTO earlier_pictures (advertiser_id, creative_id, picture, captured_at, replaced_at)
VALUES (:advertiser_id, :creative_id, :picture, :captured, :until)
ON CONFLICT DO NOTHING
""")

_REVISE = text("INSERT INTO revisions SELECT '', 'shared content' FROM ad_content LIMIT 1")


def upgrade() -> None:
    script = Path(__file__).with_name("0027_shared_content.sql").read_text(encoding="utf-8")
    connection = op.get_bind()
    connection.exec_driver_sql(script, execution_options={"no_parameters": True})
    # No ad says anything new, so alerts have nothing to compare.
    connection.exec_driver_sql("ALTER TABLE ad_content DISABLE TRIGGER USER")
    _name_domains(connection)
    rows = (row for batch in _batches(connection, _COPIES) for row in batch)
    for _ad, copies in groupby(rows, key=lambda row: (row["advertiser_id"], row["creative_id"])):
        _merge(connection, list(copies))
    connection.exec_driver_sql("ALTER TABLE ad_content ENABLE TRIGGER USER")
    connection.execute(_REVISE)


def _batches(connection: Connection, query: str) -> Iterator[Sequence[RowMapping]]:
    with connection.execute(text(query), execution_options={"yield_per": _BATCH}) as result:
        yield from result.mappings().partitions(_BATCH)


def _name_domains(connection: Connection) -> None:
    """Store the domain that each ad names, which only copies under an advertiser had."""
    for batch in _batches(connection, _ADDRESSES):
        rows = [
            {**row, "named_domain": named.name}
            for row in batch
            if (named := domain_in(row["display_url"], row["landing_url"]))
        ]
        connection.execute(_NAME, {"rows": json.dumps(rows)})


def _merge(connection: Connection, copies: Sequence[RowMapping]) -> None:
    """Give all copies the newest content and the last try. Other content becomes history."""
    *older, (newest, captured) = _versions(copies)
    earlier = [said for row in copies for said in row["earlier"]]
    for row, captured_then in older:
        until = captured or captured_then
        if row["picture"] not in {None, newest["picture"]}:
            connection.execute(_NOTE_REPLACED, {**row, "captured": captured_then, "until": until})
        if _has_words(row) and _words(row) != _words(newest):
            earlier.append(_as_history(row, captured_then, until))
    tried = max(copies, key=lambda row: row["read_at"] or _NEVER)
    merged = {name: tried[name] for name in _TRY}
    if tried["state"] == "read":
        merged |= {"read_at": captured or tried["read_at"], "captured_at": None}
    else:
        merged["captured_at"] = captured
    merged["asked_at"] = max(filter(None, (row["asked_at"] for row in copies)), default=None)
    merged["earlier"] = _history(earlier, copies)
    for name in _SETS:
        if sets := [row[name] for row in copies if row.get(name) is not None]:
            merged[name] = list(dict.fromkeys(value for one in sets for value in one))
    connection.execute(_SHARE, {**newest, "merged": json.dumps(merged, default=str)})


def _versions(copies: Sequence[RowMapping]) -> list[tuple[RowMapping, datetime | None]]:
    """Return the best row of each content with its first capture, the newest last."""
    showing: dict[object, list[RowMapping]] = {}
    for row in copies:
        # OCR corrects the display URL by the target, so one picture can have two readings.
        words = _words(row) if row["source"] == "script" else None
        if _has_words(row) or row["look"] is not None:
            showing.setdefault((words, row["look"]), []).append(row)
    versions = [
        (max(rows, key=_worth), min(filter(None, (row["captured"] for row in rows)), default=None))
        for rows in showing.values()
    ]
    return sorted(versions, key=lambda one: one[1] or _NEVER) or [(copies[0], None)]


def _worth(row: RowMapping) -> tuple[bool, ...]:
    return _has_words(row), row["picture"] is not None, not row["domain"].startswith("AR")


def _has_words(row: RowMapping) -> bool:
    return any(row[name] for name in (*_WORDS, "picture_text"))


def _words(said: Mapping[Any, Any]) -> str:
    return json.dumps([said.get(name) or None for name in (*_WORDS, "picture_text")])


def _as_history(
    row: RowMapping, captured: datetime | None, until: datetime | None
) -> dict[str, Any]:
    return {
        **{name: row[name] for name in _WORDS if row[name]},
        "headline": row["headline"],
        "description": row["description"] or row["picture_text"] or None,
        "words_from": row["source"] or "picture",
        "captured_at": captured and captured.isoformat(),
        "until": (until or datetime.now(UTC)).isoformat(),
    }


def _history(earlier: list[dict[str, Any]], copies: Sequence[RowMapping]) -> list[dict[str, Any]]:
    """Return earlier words, oldest first. A change that several copies noticed is listed once."""
    if len(copies) == 1:
        return earlier
    history: list[dict[str, Any]] = []
    for said in sorted(earlier, key=lambda said: datetime.fromisoformat(said["until"])):
        if not history or _words(history[-1]) != _words(said):
            history.append(said)
    return history
