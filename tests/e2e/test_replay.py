"""`make replay`, on the file that the project ships."""

import subprocess
import sys

import pytest

from tests.support.source import ROOT

pytestmark = pytest.mark.soak


def test_a_replay_prints_mails_report_events_and_totals():
    command = [sys.executable, "-m", "tests.support.replay", "fixtures/replays/furniture.jsonl"]

    printed = subprocess.check_output([*command, "--every", "7"], cwd=ROOT, text=True)

    sections = dict(one.split("\n", 1) for one in printed.split("\n==== ")[1:])
    assert "Linen Sofas From £599" in sections["E-mail of 2026-03-16"]
    assert "Linen Sofas From £599" in sections["Report"]
    assert "video ads" in sections["Events of oak-and-loom.example"]
    assert "no ad since 6 March" in sections["Events of ironloft.example"]
    assert "ads_resumed" in sections["Events of wicker-works.example"]
    assert "oak-and-loom.example: 13 ads listed, 13 stored; 6 searches" in sections["Totals"]
