"""Store what workers store when the archive or a provider stops their checks."""

from datetime import timedelta

from ppcfetch.archive.egress import DIRECT
from ppcfetch.archive.pace import PaceLimits, RequestKind, record_pace_limits
from ppcfetch.archive.postgres.blocks import record_block
from ppcfetch.archive.postgres.quota import (
    QuotaPause,
    choose_provider,
    record_provider_account,
    record_provider_refusal,
)
from ppcfetch.archive.sources.source import ProviderAccount

CAUSES = {"key": "does not accept our key", "used up": "are used up", "block": "has blocked"}
"""What people read about each."""
REST = timedelta(hours=1)


def stop_checks(engine, cause):
    with engine.begin() as connection:
        plan = PaceLimits(
            (DIRECT,), {RequestKind.SEARCHES: 0.2}, None, REST, is_billed=cause != "block"
        )
        record_pace_limits(connection, plan)
        if cause == "block":
            record_block(
                connection,
                DIRECT,
                of_previews=False,
                first_cooldown=REST,
                retry_after=REST,
                reason="403",
            )
            return
        choose_provider(connection, "serpapi")
        record_provider_account(connection, ProviderAccount(searches_left=250))
        record_provider_refusal(connection, QuotaPause(cause))
