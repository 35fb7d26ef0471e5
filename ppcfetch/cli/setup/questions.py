"""The questions of `ppcfetch setup`. Each answer is tried at once, and nothing is stored here."""

from collections.abc import Callable, Mapping
from contextlib import ExitStack
from dataclasses import dataclass, field
from typing import TypeVar
from urllib.parse import quote

import click

from ppcfetch.accounts.passwords import MIN_PASSWORD_LENGTH, Passwords
from ppcfetch.accounts.users import EmailAddress
from ppcfetch.archive.ad import Query
from ppcfetch.archive.advice import Advice, advice_for
from ppcfetch.archive.only_country import country_phrase, parse_only_country
from ppcfetch.archive.postgres.origin import require_same_country
from ppcfetch.archive.sources import SOURCES
from ppcfetch.archive.sources.client import ProviderClient
from ppcfetch.archive.sources.source import Account
from ppcfetch.cli.mail import send_test_mail
from ppcfetch.cli.setup.settings_file import line_for
from ppcfetch.cli.terminal import printable
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import (
    ArchiveBlocked,
    ArchiveThrottled,
    ArchiveUnavailable,
    ConfigurationError,
    ControlHasNoAds,
    PpcFetchError,
    Retryable,
)
from ppcfetch.infrastructure.mail import PORTS, MailServer
from ppcfetch.settings import Settings, settings_from
from ppcfetch.wiring.addresses import find_source
from ppcfetch.wiring.connections import open_client

REAL_SOURCES = [name for name, source in SOURCES.items() if not source.is_invented]
_SOURCE = ("source", "source_key", "source_url")
_MAIL = ("mail_url", "mail_from", "alarm_mail")
_NO_MAIL = "none"
_T = TypeVar("_T")


@dataclass
class Questions:
    """Collects answers. A given answer is tried first; a person is asked if it fails."""

    saved: Mapping[str, str]
    """The settings in the file."""
    given: Mapping[str, str]
    """Answers and settings from options and variables, which take precedence."""
    is_interactive: bool
    answers: dict[str, str | None] = field(default_factory=dict)
    """The settings to save; None removes one."""
    old_address: str | None = field(default=None, init=False)
    """The address of the account that is to get the new address."""
    _typed_server: str | None = field(default=None, init=False)
    _typed_user: str | None = field(default=None, init=False)

    def settings(self, **trial: str | None) -> Settings:
        """Return the settings with the answers so far and these, and without those still to ask.

        Raises: ConfigurationError, also for a value that could not be saved.
        """
        for name, value in trial.items():
            if value and value != self.saved.get(name):
                line_for(name, value)
        unasked = dict.fromkeys((*_SOURCE, "only_country", *_MAIL))
        return settings_from({**self.saved, **self.given, **unasked, **self.answers, **trial})

    def ask_for_source(self) -> None:
        """Ask where ads come from, and for a provider's key."""
        self._say(
            "\nWhere should ads come from? The providers serpapi and searchapi need a key and"
            " charge for each search.\ngoogle is free, but slow, and often blocks servers."
            " docs/archive.md has prices and terms of use."
        )
        self._repeat(self._try_source)

    def ask_for_country(self, stored: str | None, *, is_final: bool) -> None:
        """Ask whether to read only one country's ads, unless the `stored` choice is final."""
        # A script that gives all other answers may still have a terminal.
        is_script = {"source", "user_email", "mail_url"} <= self.given.keys()
        default = stored or self.saved.get("only_country") or "all"

        def try_country(given: Mapping[str, str]) -> str | None:
            typed = given.get("only_country") or (default if is_script and given else None)
            typed = typed or self._ask("Country, such as UK, or all", "--only-country", default)
            settings = self.settings(only_country=parse_only_country(typed))
            if settings.only_country not in {None, stored} and not settings.is_billed:
                _try_control_domain(settings)
            return settings.only_country

        if is_final:
            typed = self.given.get("only_country", stored)
            country = self.settings(only_country=typed).only_country
            require_same_country(stored, country)
        else:
            self._say(
                "\nYou can read only the ads that were shown in one country. A world brand may then"
                " take 25 searches\ninstead of 550; a domestic company saves little. You will see"
                " no other ads, not even in brand alerts,\nand each ad's dates stay worldwide."
                " After the first check, the choice is final for this database."
            )
            country = self._repeat(try_country)
        self.answers["only_country"] = country
        click.echo(f"This installation is for {country_phrase(country)}.")

    def ask_for_account(
        self, operator: str | None, has_account: Callable[[EmailAddress], bool]
    ) -> tuple[EmailAddress, str | None]:
        """Return the person's address, by default `operator`, and a password if it is new."""
        self._say("\nYour own account is an operator, who can invite others.")

        def try_address(given: Mapping[str, str]) -> tuple[EmailAddress, bool]:
            typed = given.get("user_email") or self._ask("Your e-mail address", "--email", operator)
            address = EmailAddress.parse(typed)
            return address, has_account(address)

        def try_password(given: Mapping[str, str]) -> str:
            password = given.get("user_password")
            question = f"Choose a password of at least {MIN_PASSWORD_LENGTH} characters"
            typed = password or self._ask_secret(question, "PPCFETCH_USER_PASSWORD")
            Passwords().check(typed, email=address.text)
            if not password and self._ask_secret("Repeat it", "PPCFETCH_USER_PASSWORD") != typed:
                raise ConfigurationError("The two passwords differ.")
            return typed

        address, is_known = self._repeat(try_address)
        if operator and not is_known:
            question = f"Is that the new address of {operator}? No adds a second operator"
            if self.is_interactive and click.confirm(question, default=None):
                self.old_address = operator
                return address, None
            click.echo(f"{operator} stays an operator; `ppcfetch user address` changes an address.")
        return address, None if is_known else self._repeat(try_password)

    def ask_for_mail(self, own: EmailAddress) -> None:
        """Ask for a mail server, and send a test message to `own` unless nothing has changed."""
        self._say("\nA mail server sends invitations, news and alarms. You can add one later.")
        self._say("A mail service is surest. For Gmail and Microsoft 365, see docs/servers.md.")
        self._repeat(lambda given: self._try_mail(given, own))

    def _try_source(self, given: Mapping[str, str]) -> None:
        before = self.saved.get("source", "").strip().lower()
        question = f"Source ({', '.join(REAL_SOURCES)})"
        default = before if before in REAL_SOURCES else None
        name = (given.get("source") or self._ask(question, "--source", default)).strip().lower()
        if name not in REAL_SOURCES:  # Without the value, which may be a key.
            raise ConfigurationError(f"The source must be one of {', '.join(REAL_SOURCES)}.")
        key = None
        if SOURCES[name].is_billed:
            # One provider's key must never be sent to another.
            kept = self.saved.get("source_key") if before in {name, ""} else None
            question = f"API key of your {SOURCES[name].title} account"
            key = given.get("source_key") or self._ask_secret(question, "PPCFETCH_SOURCE_KEY", kept)
            if not key.strip():
                raise ConfigurationError(f"{SOURCES[name].title} needs a key, and none was given.")
        trial = {"source": name, "source_key": key and key.strip()}
        trial["source_url"] = self._current("source_url")
        settings = self.settings(**trial)
        try:
            click.echo(_contact_source(settings))
        except PpcFetchError as error:
            if advice := advice_for(error):
                error.args = (f"{str(error).rstrip('.')}. {advice.sentence}",)
            may_pass = isinstance(error, ArchiveUnavailable | ArchiveBlocked | ArchiveThrottled)
            if not (may_pass and self._is_saved(trial)):
                raise
            click.echo(f"The source stays, but does not answer now: {printable(error)}", err=True)
        self.answers |= trial

    def _try_mail(self, given: Mapping[str, str], own: EmailAddress) -> None:
        url, sender = given.get("mail_url"), given.get("mail_from")
        before = self.saved.get("mail_url")
        if url is None:
            url = self._ask_for_mail_url(before, own) if self.is_interactive else before
        if url in {None, _NO_MAIL}:
            self.answers |= dict.fromkeys(_MAIL)
            click.echo("No mail will be sent.")
            return
        default = self.saved.get("mail_from", own.text)
        sender = sender or self._ask("Send mail from", "--mail-from", default)
        trial = {"mail_url": url, "mail_from": sender}
        # Whoever sets up mail gets the alarms; a later choice to get none is kept.
        alarms = self._current("alarm_mail") or (None if before else own.text)
        others = {"alarm_mail": own.text if alarms and alarms == self.old_address else alarms}
        if (settings := self.settings()).mail_needs_site_url:
            question = "Address of the site, for links in mail"
            site = self._ask(question, "PPCFETCH_SITE_URL", settings.links_to)
            self.answers["site_url"] = self.settings(site_url=site).site_url
        settings = self.settings(**trial, **others)
        if not self._is_saved(trial):
            click.echo(send_test_mail(settings, own.text))
        click.echo(f"Links in mail begin with {settings.links_to} (PPCFETCH_SITE_URL).")
        if settings.alarm_mail:
            click.echo(f"Alarms go to {settings.alarm_mail} (PPCFETCH_ALARM_MAIL).")
        self.answers |= trial | others

    def _ask_for_mail_url(self, before: str | None, own: EmailAddress) -> str:
        try:
            old = MailServer.parse(before or "", own.text)
        except ValueError:
            old = None
        shown = f"{old.host}:{old.port}" if old else _NO_MAIL
        question = f"Mail server, such as smtp.agency.example:587, or {_NO_MAIL}"
        server = self._ask(question, "PPCFETCH_MAIL_URL", self._typed_server or shown)
        if server.lower() == _NO_MAIL:
            return _NO_MAIL
        if "@" in server or "/" in server:
            raise ConfigurationError("Give only the mail server's name, and perhaps its port.")
        try:
            MailServer.parse(f"smtp://{server}", "any@mail.example")
        except ValueError:
            raise ConfigurationError("Give a name, and after a colon a port up to 65535.") from None
        if server != self._typed_server:
            self._typed_user = None
        self._typed_server = server  # After a failure, Enter must not turn mail off.
        if server != shown:
            old = None
        question = f"User name at the mail server, or {_NO_MAIL}"
        usual = (old.user or _NO_MAIL) if old else own.text
        user = self._typed_user = self._ask(
            question, "PPCFETCH_MAIL_URL", self._typed_user or usual
        )
        user, password = "" if user.lower() == _NO_MAIL else user, ""
        if user:
            kept = old.password if old and old.user == user else None
            password = self._ask_secret("Password at the mail server", "PPCFETCH_MAIL_URL", kept)
            if not password:
                raise ConfigurationError(f"Give a password, or {_NO_MAIL} as the user name.")
        if before and old and (old.user, old.password) == (user, password):
            return before
        has_tls = old.tls if old else server.endswith(f":{PORTS['smtps']}")
        login = f"{quote(user, safe='')}:{quote(password, safe='')}@" if user else ""
        return f"{'smtps' if has_tls else 'smtp'}://{login}{server}"

    def _repeat(self, attempt: Callable[[Mapping[str, str]], _T]) -> _T:
        """Try the given answers, then typed ones until one works. A script gets the first error."""
        given = self.given
        while True:
            try:
                return attempt(given)
            except PpcFetchError as error:
                if not self.is_interactive:
                    raise
                click.secho(f"That did not work: {printable(error)}", err=True, bold=True)
                given = {}

    def _ask(self, question: str, for_scripts: str, default: str | None) -> str:
        if self.is_interactive:
            return str(click.prompt(question, default=default)).strip()
        if default is None:
            raise ConfigurationError(f"{for_scripts} is missing, and there is no terminal to ask")
        return default

    def _ask_secret(self, question: str, for_scripts: str, kept: str | None = None) -> str:
        if not self.is_interactive:
            return self._ask(question, for_scripts, kept)
        question += " (hidden; Enter keeps it)" if kept else " (hidden)"
        return str(click.prompt(question, default=kept or "", hide_input=True, show_default=False))

    def _say(self, introduction: str) -> None:
        if self.is_interactive:
            click.echo(introduction)

    def _current(self, name: str) -> str | None:
        return self.given.get(name) or self.saved.get(name)

    def _is_saved(self, trial: Mapping[str, str | None]) -> bool:
        return all(self.saved.get(name) == value for name, value in trial.items())


def _contact_source(settings: Settings) -> str:
    """Read a provider's account, or one page from Google; both are free. Return what to show."""
    source = find_source(settings)
    with ExitStack() as stack:
        client = open_client(stack, settings, source.address)
        if isinstance(client, ProviderClient):
            return f"{source.title} accepts the key. {_describe_plan(client.account())}"
        client.page(Query(DomainName.parse(settings.archive_control_domain)), None)
    return f"{source.title} answers."


def _try_control_domain(settings: Settings) -> None:
    """Warn if Google has no ads of the control domain in the country. A provider would charge."""
    try:
        _contact_source(settings)
    except ControlHasNoAds as error:
        click.echo(f"Warning: {error}. {Advice.CONTROL.sentence}", err=True)
    except Retryable as error:
        click.echo(f"The country could not be tried: {printable(error)}", err=True)


def _describe_plan(account: Account) -> str:
    total = f" of {account.per_month:,} a month" if account.per_month else ""
    renewal = f"; the plan renews on {account.renews_on}" if account.renews_on else ""
    waits = ""
    if account.searches_left <= 0:
        waits = f" Checks will wait until there are more. {Advice.USED_UP.sentence}"
    return f"Searches left: {account.searches_left:,}{total}{renewal}.{waits}"
