"""Entry point of the `ppcfetch` command. Subcommands are imported lazily, for a fast start.

A command module handles only arguments and output; `pools` is an example. Add a new command to the
table below and to docs/commands.md, and record operators' actions with
`ppcfetch.infrastructure.audit`.
"""

import importlib
import io
import sys

import click

from ppcfetch.errors import ConfigurationError, PpcFetchError

EXIT_FAILED = 1
EXIT_CONFIGURATION = 2

_COMMAND_TABLE = {
    "setup": ("setup.command:setup", "Set up real ads, your own account and mail."),
    "up": ("up:up", "Start everything on this machine."),
    "web": ("processes:web", "Run the site."),
    "worker": ("worker:worker", "Run the jobs of one pool."),
    "transcribe": ("processes:transcribe", "Read the words in pictures of ads."),
    "db": ("database:db", "Manage the database schema."),
    "backup": ("database:backup", "Write the database to a file."),
    "restore": ("database:restore", "Fill an empty database from a backup."),
    "fetch": ("fetch:fetch", "Refresh a domain from the archive."),
    "import": ("import_list:import_list", "Refresh the outdated domains in a file."),
    "show": ("results:show", "Show what is stored of domains."),
    "export": ("results:export", "Write stored ads as CSV or JSON Lines."),
    "evidence": ("evidence:evidence", "Write an advertiser's ads and pictures to a ZIP."),
    "status": ("status:status", "Show alarms, pools and egresses."),
    "explain": ("explain:explain", "Say where a job is and what happens next."),
    "jobs": ("jobs:jobs", "List jobs, newest first."),
    "cancel": ("jobs:_cancel", "Stop jobs, and keep what they have saved."),
    "dead": ("jobs:dead", "Show, retry or discard jobs that failed for good."),
    "consumers": ("pools:consumers", "List or remove the names of workers."),
    "pause": ("pools:pause", "Pause a pool."),
    "resume": ("pools:resume", "Resume a paused pool."),
    "user": ("people:user", "Manage accounts."),
    "hide": ("people:hide", "Hide the name of an advertiser."),
    "unlist": ("unlist:_unlist", "Keep a domain off the start page, index and sitemap."),
    "unmark": ("evidence:unmark", "Stop keeping an advertiser's pictures as evidence."),
    "mail": ("mail:mail", "Try the settings for mail."),
    "archive": ("archive:archive", "Run the archive emulator, or see what the archive answers."),
    "doctor": ("status:doctor", "Say what is wrong and how to fix it."),
    "check-settings": ("status:_check_settings", "Check a server's file of settings."),
    "incident": ("incident:incident", "Replay an outage with the usual code and with ours."),
}
"""Maps each command to its `module:function` in this package and its summary for `--help`."""
COMMANDS = {name: import_path for name, (import_path, _) in _COMMAND_TABLE.items()}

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
        with formatter.section("Commands"):
            formatter.write_dl([(name, summary) for name, (_, summary) in _COMMAND_TABLE.items()])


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
