"""Entry point of the `ppcfetch` command. Subcommands are imported lazily, for a fast start.

A command module handles only arguments and output; `pools` is an example. Add a new command to the
table below and to docs/commands.md, and record operators' actions with
`ppcfetch.infrastructure.audit`.
"""

import importlib
import io
import sys
from difflib import get_close_matches

import click

from ppcfetch.errors import ConfigurationError, PpcFetchError

EXIT_FAILED = 1
EXIT_CONFIGURATION = 2

_COMMANDS_BY_HEADING = {
    "Set up and run": {
        "setup": ("setup.command:setup", "Set up real ads, your own account and mail."),
        "up": ("up:up", "Start everything on this machine."),
        "web": ("processes:web", "Run the site."),
        "worker": ("worker:worker", "Run the jobs of one pool."),
        "transcribe": ("processes:transcribe", "Read the words in pictures of ads."),
    },
    "Check domains and export ads": {
        "fetch": ("fetch:fetch", "Check a domain for its latest ads."),
        "import": ("import_list:import_list", "Check the outdated domains in a file."),
        "show": ("results:show", "Show the stored figures of domains."),
        "export": ("results:export", "Write stored ads as CSV or JSON Lines."),
        "evidence": ("evidence:evidence", "Write an advertiser's ads and pictures to a ZIP."),
    },
    "Find problems": {
        "doctor": ("doctor:doctor", "Say what is wrong and how to fix it."),
        "status": ("status:status", "Show alarms, pools, workers and routes to the archive."),
        "explain": ("explain:explain", "Say where a job is and what happens next."),
        "check-settings": ("check_settings:check_settings", "Validate a server's settings file."),
        "mail": ("mail:mail", "Test the mail settings."),
        "archive": ("archive:archive", "Test the source of ads, or run the archive emulator."),
        "incident": ("incident:incident", "Replay an outage with a usual queue and with ours."),
    },
    "Manage jobs and workers": {
        "jobs": ("jobs:jobs", "List jobs, newest first."),
        "cancel": ("jobs:_cancel", "Stop checks or other jobs, and keep their results."),
        "dead": ("jobs:dead", "Show, retry or discard jobs that failed permanently."),
        "pause": ("pools:pause", "Pause a pool of workers."),
        "resume": ("pools:resume", "Resume a paused pool."),
        "consumers": ("pools:consumers", "List or remove the names of workers."),
    },
    "Manage users and content": {
        "user": ("people:user", "Manage accounts."),
        "hide": ("people:hide", "Hide the name of an advertiser."),
        "unlist": ("unlist:_unlist", "Keep a domain off the start page, index and sitemap."),
        "forget": ("forget:forget", "Delete a domain with its ads, news and checks."),
        "unmark": ("evidence:unmark", "Stop keeping an advertiser's pictures as evidence."),
    },
    "Maintain the database": {
        "db": ("database:db", "Manage the database schema."),
        "backup": ("database:backup", "Write the database to a file."),
        "restore": ("database:restore", "Fill an empty database from a backup."),
    },
}
"""The sections of `--help`. Each command has its `module:function` and its summary."""
COMMANDS = {
    name: import_path
    for commands in _COMMANDS_BY_HEADING.values()
    for name, (import_path, _) in commands.items()
}

_SUGGESTIONS = {
    "check": "To check a domain, run `ppcfetch fetch DOMAIN`. "
    "To check the installation, run `ppcfetch doctor`.",
    "refresh": "To check a domain, run `ppcfetch fetch DOMAIN`.",
    "help": "To list the commands, run `ppcfetch --help`.",
    "list": "To list the jobs, run `ppcfetch jobs`. To list the commands, run `ppcfetch --help`.",
    **dict.fromkeys(
        ("start", "run", "serve", "site"),
        "To start everything on this machine, run `ppcfetch up`. "
        "To start only the site, run `ppcfetch web`.",
    ),
    "stop": "To stop a check, run `ppcfetch cancel JOB`. "
    "To pause a pool of workers, run `ppcfetch pause POOL`.",
    "retry": "To retry a failed job, run `ppcfetch dead retry JOB`.",
    "workers": "To list the workers, run `ppcfetch status --workers`. "
    "To start a worker, run `ppcfetch worker --pool POOL`.",
}
"""Advice for words that people are likely to try, but that are not the names of commands."""

SKIP_SETTINGS_WARNING = frozenset(
    {"archive", "check-settings", "doctor", "incident", "web", "worker"}
)
"""Commands that read no settings, or that warn about unknown settings themselves."""


class Commands(click.Group):
    """A Click group that imports each subcommand on first use."""

    def list_commands(self, ctx: click.Context) -> list[str]:  # noqa: ARG002 - click's signature
        """Return the names of all commands."""
        return list(COMMANDS)

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:  # noqa: ARG002 - click's signature
        """Return a command by its name, or None."""
        if cmd_name not in COMMANDS:
            return None
        module, _, name = COMMANDS[cmd_name].partition(":")
        command: click.Command = getattr(importlib.import_module(f"ppcfetch.cli.{module}"), name)
        return command

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:  # noqa: ARG002 - click's signature
        """List the commands in the help without importing them."""
        name_width = max(map(len, COMMANDS))
        for heading, commands in _COMMANDS_BY_HEADING.items():
            rows = [(name.ljust(name_width), summary) for name, (_, summary) in commands.items()]
            with formatter.section(heading):
                formatter.write_dl(rows)

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        """Find the command that the arguments name, or fail with a suggestion."""
        name = args[0]
        # Shell completion parses resiliently, and must not fail on an unknown word.
        if name not in COMMANDS and not ctx.resilient_parsing:
            suggestion = _suggest_command(name)
            if suggestion:
                ctx.fail(f"No such command {name!r}.\n{suggestion}")
        return super().resolve_command(ctx, args)


def _suggest_command(unknown_name: str) -> str | None:
    """Return advice on which command to run instead, or None if no command is similar."""
    matches = get_close_matches(unknown_name.lower(), [*COMMANDS, *_SUGGESTIONS], n=1)
    if not matches:
        return None
    return _SUGGESTIONS.get(matches[0], f"Did you mean `ppcfetch {matches[0]}`?")


@click.group(cls=Commands, context_settings={"help_option_names": ["-h", "--help"]})
@click.version_option(package_name="ppcfetch")
@click.pass_context
def entry(context: click.Context) -> None:
    """See which advertisers run Google ads to a domain.

    Settings are PPCFETCH_… environment variables or lines of .env; see docs/settings.md.
    """
    if context.invoked_subcommand == "worker":  # It sets up its own log, and `--check` needs none.
        return
    from ppcfetch.infrastructure import logs

    # Log to standard error, so that standard output contains only results.
    logs.configure(level=logs.WARNING)
    if context.invoked_subcommand not in SKIP_SETTINGS_WARNING:
        from ppcfetch.cli.terminal import print_unknown_settings

        print_unknown_settings()


def main() -> None:
    """Run the command line, and turn a `PpcFetchError` into a message and an exit code."""
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, io.TextIOWrapper):  # The terminal may support only ASCII.
            stream.reconfigure(errors="backslashreplace")
    try:
        entry(prog_name="ppcfetch")
    except ConfigurationError as error:
        click.echo(f"ppcfetch cannot start:\n{error}", err=True)
        sys.exit(EXIT_CONFIGURATION)
    except PpcFetchError as error:
        click.echo(f"ppcfetch: {error}", err=True)
        sys.exit(EXIT_FAILED)
