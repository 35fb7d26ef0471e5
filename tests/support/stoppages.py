"""Store what workers store when the archive or a provider stops their checks."""

from datetime import timedelta

from ppcfetch.archive.egress import DIRECT
from ppcfetch.archive.pace import Lane, Plan, note_plan
from ppcfetch.archive.postgres.blocks import note_block
from ppcfetch.archive.postgres.quota import Hold, choose_provider, note_account, note_refusal
from ppcfetch.archive.sources.source import Account

CAUSES = {"key": "does not accept our key", "used up": "are used up", "block": "has blocked"}
"""What people read about each."""
REST = timedelta(hours=1)


def stop_checks(engine, cause):
    with engine.begin() as connection:
        plan = Plan((DIRECT,), {Lane.SEARCHES: 0.2}, None, REST, is_billed=cause != "block")
        note_plan(connection, plan)
        if cause == "block":
            note_block(connection, DIRECT, of_previews=False, first=REST, asked=REST, reason="403")
            return
        choose_provider(connection, "serpapi")
        note_account(connection, Account(searches_left=250))
        note_refusal(connection, Hold(cause))
