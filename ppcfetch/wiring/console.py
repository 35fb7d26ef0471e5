"""Build the services of the operator console, the site's administration pages under `/ops`.

The console reuses the CLI commands' services on the site's connections.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial

from ppcfetch.archive.pace import RequestKind
from ppcfetch.infrastructure.database.engine import Engine
from ppcfetch.infrastructure.redis.connections import Connections
from ppcfetch.infrastructure.redis.keys import PICTURE_KEYS, SCRIPT_KEYS
from ppcfetch.operations.console.activity import ThroughputReader
from ppcfetch.operations.console.overview import ConsoleOverview, read_overview
from ppcfetch.operations.explain import Explanation, explain_job, explain_jobs
from ppcfetch.operations.stream_inspector import RedisInspector
from ppcfetch.settings import Settings
from ppcfetch.wiring.commands import CommandServices, command_services


@dataclass(frozen=True, slots=True)
class Console:
    """The services available to the console's views."""

    commands: CommandServices
    overview: Callable[[], ConsoleOverview]
    explain_job: Callable[[int], Explanation]
    explain_jobs: Callable[[Sequence[int]], Sequence[Explanation]]


def make_console(
    settings: Settings, reading: Engine, writing: Engine, redis: Connections
) -> Console:
    """Return the console's services, which open no connections of their own."""
    commands = command_services(settings, reading, writing, redis)
    inspector, lease = commands.inspector, settings.limits.lease
    # Each kind of request to the ad archive has its own rate limit state in Redis.
    inspectors = {
        RequestKind.SEARCHES: inspector,
        RequestKind.PICTURES: RedisInspector(redis.general, PICTURE_KEYS),
        RequestKind.SCRIPTS: RedisInspector(redis.general, SCRIPT_KEYS),
    }
    return Console(
        commands=commands,
        overview=partial(
            read_overview, reading, inspectors, commands.alarms, ThroughputReader(), lease=lease
        ),
        explain_job=lambda job: explain_job(
            reading, inspector, settings, job, broken=commands.examine_servers()
        ),
        explain_jobs=partial(explain_jobs, reading, inspector, settings),
    )
