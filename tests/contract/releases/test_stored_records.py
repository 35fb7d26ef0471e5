"""Records whose field names are keys of stored JSON read what is stored, and write it back.

Without these tests, a renamed field would silently lose its stored value. To rename a field, keep
its key, with msgspec's `rename=`.

The samples come from the backups, a recording and `stored_records.json`, which has the keys that
those lack. In that file, `captured` values were written by the running product, and `built` values
by its encoders from records made for the purpose.
"""

import json
import re
from collections import defaultdict
from dataclasses import fields
from datetime import datetime
from functools import cache
from pathlib import Path

import msgspec
import pytest
from msgspec import inspect

from ppcfetch.ad_copy.copy_changes import CopyChange
from ppcfetch.ad_copy.postgres.offer_runs import _RankedEvent
from ppcfetch.ad_volume.running import RunningAds
from ppcfetch.ad_volume.store import _StoredSeries
from ppcfetch.ad_volume.volume_changes import VolumeChange
from ppcfetch.archive.content import Words
from ppcfetch.archive.details import AdDetails, DetailsSummary
from ppcfetch.archive.pace import PaceLimits
from ppcfetch.archive.postgres.origin import RecordedSource
from ppcfetch.archive.recording.file import Recording
from ppcfetch.archive.suggestions import SuggestedAdvertiser
from ppcfetch.checks.lifecycle.check import CheckTask
from ppcfetch.checks.paging.checkpoint import Checkpoint
from ppcfetch.checks.permits.rule import PermitTurns
from ppcfetch.infrastructure.database.releases import Release
from ppcfetch.infrastructure.database.restored import RestoreNotice
from ppcfetch.infrastructure.local_servers.running import Addresses
from ppcfetch.notifications.notice import Notice
from ppcfetch.operations.verification import Verification
from ppcfetch.queue.redis import stream
from ppcfetch.reports.drafts import ReportDraft
from ppcfetch.reports.edits import Edits
from ppcfetch.reports.saved_form import ReplacedText
from ppcfetch.text.prices.terms import Terms
from tests.contract.releases.test_data import tables

FOLDER = Path(__file__).parent
BACKUPS = ("0.17.0.backup", "0.8.0-drafts.backup")
RECORDING = FOLDER.parents[2] / "fixtures/recordings/renamed-ads.json"

RECORDS = {
    "ad_content.earlier": Words,
    "ad_details.details": AdDetails,
    "ad_details.summary": DetailsSummary,
    "domain_activity.running": RunningAds,
    "domain_activity.series": _StoredSeries,
    "events.act": VolumeChange,
    "events.move": CopyChange,
    "facts: oldest release": Release,
    "facts: pace": PaceLimits,
    "facts: permits": PermitTurns,
    "facts: restore notice": RestoreNotice,
    "facts: source of workers": RecordedSource,
    "facts: verification": Verification,
    "jobs.checkpoint of message, notice": Notice,
    "jobs.checkpoint of walk": Checkpoint,
    "jobs.task of walk": CheckTask,
    "offer_runs.ending": _RankedEvent,
    "offer_runs.moves": _RankedEvent,
    "phrases.terms": Terms,
    "recording": Recording,
    "report_choices.replaced": ReplacedText,
    "report_drafts.draft": ReportDraft,
    "reports.edits": Edits,
    "running.json": Addresses,
    "suggestions.advertisers": SuggestedAdvertiser,
}
"""The record for each place where JSON is stored. In an array, it is the record of an element."""
MOVED = {"report_choices.draft": "report_drafts.draft"}
RETIRED_PATHS = {"facts: pace": "/burst"}
"""Keys whose stored value was always the default, which earlier releases also read without them."""
NEVER_STORED = {(AdDetails, "lacks_country"), (AdDetails, "warnings")}


def cells(backup):
    """Yield the place and the text of each value in a backup, in the escapes of COPY."""
    for table, columns, lines in tables((FOLDER / backup).read_bytes()):
        for line in lines:
            row = dict(zip(columns, line.split("\t"), strict=True))
            if table == "facts":
                yield f"facts: {row['name']}", row["value"]
            kind = f" of {row['kind']}" if table == "jobs" else ""
            for column, text in row.items():
                place = f"{table}.{column}{kind}"
                yield MOVED.get(place, place), text


@cache
def samples():
    """Return the stored values for each place."""
    found = defaultdict(list, recording=[json.loads(RECORDING.read_bytes())])
    for backup in BACKUPS:
        for place, text in cells(backup):
            if place in RECORDS and text != r"\N":
                value = json.loads(text.replace("\\\\", "\\"))
                found[place] += value if isinstance(value, list) else [value]
    for group in json.loads((FOLDER / "stored_records.json").read_bytes()).values():
        for place, values in group.items():
            found[place] += values
    return found


def decode(record, stored):
    if hasattr(record, "from_json"):
        return record.from_json(stored)
    return msgspec.json.decode(json.dumps(stored), type=record)


def encode(value):
    if isinstance(value, Recording):
        return json.loads(value.to_bytes())
    plain = value.to_json() if hasattr(value, "to_json") else value
    return json.loads(msgspec.json.encode(plain, order="sorted"))


def leaves(value, path=""):
    """Return each value of a JSON document by its path, and the type of each container."""
    if isinstance(value, str) and re.fullmatch(r"[\d-]{10}T[\d:.]+(Z|[+-][\d:]+)", value):
        return {path: datetime.fromisoformat(value)}  # UTC is "Z" or "+00:00".
    if not isinstance(value, (dict, list)):
        return {path: value}
    found = {path: type(value)}
    for key, part in enumerate(value) if isinstance(value, list) else value.items():
        found |= leaves(part, f"{path}/{key}")
    return found


def nested_keys(shape, values):
    """Return the record and key of each field, however nested, and whether the values lack it."""
    found = []
    match shape:
        case inspect.DataclassType() | inspect.StructType():
            for field in shape.fields:
                key = field.encode_name
                parts = [value[key] for value in values if key in value]
                found.append((shape.cls, key, not parts))
                found += nested_keys(field.type, parts)
        case inspect.UnionType():
            for member in shape.types:
                found += nested_keys(member, [one for one in values if one is not None])
        case inspect.DictType():
            parts = [part for value in values for part in value.values()]
            found += nested_keys(shape.value_type, parts)
        case inspect.CollectionType():
            parts = [part for value in values for part in value]
            found += nested_keys(shape.item_type, parts)
    return found


def missing_keys(record, values):
    """Return the keys that a record or its nested records can write, and that no value has."""
    if record is CheckTask:  # It writes its keys by hand, and omits defaults.
        tasks = [decode(record, value) for value in values]
        return {
            (record, field.name)
            for field in fields(record)
            if all(getattr(task, field.name) == field.default for task in tasks)
        }
    keys = nested_keys(inspect.type_info(record), values)
    covered = {(owner, key) for owner, key, is_missing in keys if not is_missing}
    return {(owner, key) for owner, key, _is_missing in keys} - covered - NEVER_STORED


@pytest.mark.parametrize("place", RECORDS)
def test_stored_values_are_written_back_under_the_same_keys(place):
    for stored in samples()[place]:
        before, after = leaves(stored), leaves(encode(decode(RECORDS[place], stored)))

        before.pop(RETIRED_PATHS.get(place), None)
        assert {path: after.get(path, "lost") for path in before} == before


@pytest.mark.parametrize("place", RECORDS)
def test_the_samples_have_every_key(place):
    assert missing_keys(RECORDS[place], samples()[place]) == set()


def test_a_message_in_redis_keeps_its_keys():
    assert (stream.PAYLOAD_FIELD, stream.encode(7)) == (b"d", b'{"v":1,"job":7}')
