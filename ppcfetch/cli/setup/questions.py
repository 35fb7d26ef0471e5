"""The prompts of the `ppcfetch setup` wizard. `command` calls them and saves the answers.

Each answer is tested immediately. For example, a user who mistypes the mail server's password sees
the test e-mail fail, and is asked again. A script gives its answers in advance, as options or
environment variables; without a terminal, the first answer that fails ends the command.

A *source* is where ads are read: Google's ad archive, or a provider that bills each search. The
*control domain* is a domain known to have ads, used for test requests. An *operator* is an
administrator of the site.
"""

from collections.abc import Callable, Mapping
from contextlib import ExitStack
from dataclasses import dataclass, field
from functools import partial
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
from ppcfetch.archive.sources.source import ProviderAccount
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
_SOURCE_SETTINGS = ("source", "source_key", "source_url")
_UNASKED_SOURCE_SETTINGS = ("proxies", "archive_control_domain")
"""No question asks for these, but the source is tested with them, so they are saved with it."""
_MAIL_SETTINGS = ("mail_url", "mail_from", "alarm_mail")
_NO_MAIL = "none"
_NO_LOGIN = "none"


@dataclass
class Questions:
    """Collects the answers. Values in `given` are tried first; if they fail, the user is asked.

    Each `_try_…` method is one attempt at a question. Its `presets` are the `given` values on the
    first attempt, and empty on later attempts, so that the user is prompted.
    """

    saved: Mapping[str, str]
    """The current values in the settings file."""
    given: Mapping[str, str]
    """Values from command-line options and environment variables, which override `saved`."""
    is_interactive: bool
    answers: dict[str, str | None] = field(default_factory=dict)
    """The settings to save; None removes one."""
    old_address: str | None = field(default=None, init=False)
    """The operator's previous e-mail address, if the user chose to change it."""
    _last_mail_server: str | None = field(default=None, init=False)
    """What was typed in the last attempt. A retry offers this and the user name as defaults."""
    _last_mail_user: str | None = field(default=None, init=False)

    def settings(self, **trial: str | None) -> Settings:
        """Build settings from the answers so far, plus the `trial` values that are being tested.

        Raises: ConfigurationError if a value is invalid or cannot be written to the file.
        """
        for name, value in trial.items():
            if value and value != self.saved.get(name):
                line_for(name, value)  # Raises if the value cannot be quoted.
        values: dict[str, str | None] = {**self.saved, **self.given}
        # Unset what the questions ask for, so that an invalid value cannot fail an earlier one.
        for name in (*_SOURCE_SETTINGS, "only_country", *_MAIL_SETTINGS):
            values[name] = None
        return settings_from(values | self.answers | trial)

    def ask_for_source(self) -> None:
        """Ask where ads come from, and for a provider's key."""
        self._intro(
            "\nWhere should ads come from? The providers serpapi and searchapi need a key and"
            " charge for each search.\ngoogle is free, but slow, and often blocks servers."
            " docs/archive.md has prices and terms of use."
        )
        self._retry(self._try_source)

    def ask_for_country(self, stored: str | None, *, is_final: bool) -> None:
        """Ask whether to read only one country's ads, unless the `stored` choice is final."""
        if is_final:
            typed = self.given.get("only_country", stored)
            country = self.settings(only_country=typed).only_country
            require_same_country(stored, country)
        else:
            self._intro(
                "\nYou can read only the ads that were shown in one country. A world brand may then"
                " take 25 searches\ninstead of 550; a domestic company saves little. You will see"
                " no other ads, not even in brand alerts,\nand each ad's dates stay worldwide."
                " After the first check, the choice is final for this database."
            )
            country = self._retry(partial(self._try_country, stored=stored))
        self.answers["only_country"] = country
        click.echo(f"This installation is for {country_phrase(country)}.")

    def ask_for_account(
        self, operator: str | None, has_account: Callable[[EmailAddress], bool]
    ) -> tuple[EmailAddress, str | None]:
        """Return the user's e-mail address, and a password (None for an existing account).

        `operator` is the current operator's address, which is offered as the default.
        """
        self._intro("\nYour own account is an operator, who can invite others.")
        address, exists = self._retry(
            partial(self._try_address, default=operator, has_account=has_account)
        )
        if exists:
            return address, None
        if operator:
            question = f"Is that the new address of {operator}? No adds a second operator"
            if self.is_interactive and click.confirm(question, default=None):
                self.old_address = operator
                return address, None
            click.echo(f"{operator} stays an operator; `ppcfetch user address` changes an address.")
        return address, self._retry(partial(self._try_password, address=address))

    def ask_for_mail(self, email: EmailAddress) -> None:
        """Ask for a mail server. If it has changed, send a test to the user's `email`."""
        self._intro("\nA mail server sends invitations, news and alarms. You can add one later.")
        self._intro("A mail service is surest. For Gmail and Microsoft 365, see docs/install.md.")
        self._retry(partial(self._try_mail, email=email))

    def _try_source(self, presets: Mapping[str, str]) -> None:
        saved_source = self.saved.get("source", "").strip().lower()
        question = f"Source ({', '.join(REAL_SOURCES)})"
        default = saved_source if saved_source in REAL_SOURCES else None
        typed = presets.get("source") or self._ask(question, "--source", default)
        name = typed.strip().lower()
        if name not in REAL_SOURCES:  # Do not echo the value: it may be an API key.
            raise ConfigurationError(f"The source must be one of {', '.join(REAL_SOURCES)}.")
        key = None
        if SOURCES[name].is_billed:
            key = self._ask_for_key(presets, name, saved_source)
        trial = {"source": name, "source_key": key, "source_url": self._current_value("source_url")}
        for setting in _UNASKED_SOURCE_SETTINGS:
            if setting in self.given:
                trial[setting] = self.given[setting]
        self._test_source(trial)
        self.answers |= trial

    def _ask_for_key(self, presets: Mapping[str, str], source: str, saved_source: str) -> str:
        title = SOURCES[source].title
        saved_key = None
        if saved_source in {source, ""}:  # One provider's key must never be sent to another.
            saved_key = self.saved.get("source_key")
        question = f"API key of your {title} account"
        key = presets.get("source_key") or self._ask_secret(
            question, "PPCFETCH_SOURCE_KEY", saved_key
        )
        if not key.strip():
            raise ConfigurationError(f"{title} needs a key, and none was given.")
        return key.strip()

    def _test_source(self, trial: Mapping[str, str | None]) -> None:
        """Contact the source. A temporary outage is tolerated if its settings are unchanged."""
        settings = self.settings(**trial)
        try:
            click.echo(_contact_source(settings))
        except PpcFetchError as error:
            advice = advice_for(error)
            if advice:  # Add the advice to the message, and keep the error's type.
                error.args = (f"{str(error).rstrip('.')}. {advice.sentence}",)
            is_temporary = isinstance(error, ArchiveUnavailable | ArchiveBlocked | ArchiveThrottled)
            if not (is_temporary and self._is_saved(trial)):
                raise
            click.echo(f"The source stays, but does not answer now: {printable(error)}", err=True)

    def _try_country(self, presets: Mapping[str, str], stored: str | None) -> str | None:
        default = stored or self.saved.get("only_country") or "all"
        # A script may have a terminal too, so do not prompt if all other answers are preset.
        is_script = {"source", "user_email", "mail_url"} <= presets.keys()
        if presets.get("only_country"):
            typed = presets["only_country"]
        elif is_script:
            typed = default
        else:
            typed = self._ask("Country, such as UK, or all", "--only-country", default)
        settings = self.settings(only_country=parse_only_country(typed))
        is_new_country = settings.only_country not in {None, stored}
        if is_new_country and not settings.is_billed:
            _try_control_domain(settings)
        return settings.only_country

    def _try_address(
        self,
        presets: Mapping[str, str],
        default: str | None,
        has_account: Callable[[EmailAddress], bool],
    ) -> tuple[EmailAddress, bool]:
        typed = presets.get("user_email") or self._ask("Your e-mail address", "--email", default)
        address = EmailAddress.parse(typed)
        return address, has_account(address)

    def _try_password(self, presets: Mapping[str, str], address: EmailAddress) -> str:
        preset_password = presets.get("user_password")
        if preset_password:
            Passwords().check(preset_password, email=address.text)
            return preset_password
        question = f"Choose a password of at least {MIN_PASSWORD_LENGTH} characters"
        password = self._ask_secret(question, "PPCFETCH_USER_PASSWORD")
        Passwords().check(password, email=address.text)
        if self._ask_secret("Repeat it", "PPCFETCH_USER_PASSWORD") != password:
            raise ConfigurationError("The two passwords differ.")
        return password

    def _try_mail(self, presets: Mapping[str, str], email: EmailAddress) -> None:
        url = presets.get("mail_url")
        if url is None:
            url = self.saved.get("mail_url")
            if self.is_interactive:
                url = self._ask_for_mail_url(url, email)
        if url in {None, _NO_MAIL}:
            self.answers |= dict.fromkeys(_MAIL_SETTINGS)
            click.echo("No mail will be sent.")
            return

        default = self.saved.get("mail_from", email.text)
        sender = presets.get("mail_from") or self._ask("Send mail from", "--mail-from", default)
        trial = {"mail_url": url, "mail_from": sender}
        alarm_setting = {"alarm_mail": self._alarm_recipient(email)}
        self._ask_for_site_url_if_needed()

        settings = self.settings(**trial, **alarm_setting)
        if not self._is_saved(trial):
            click.echo(send_test_mail(settings, email.text))
        click.echo(f"Links in mail begin with {settings.links_to} (PPCFETCH_SITE_URL).")
        if settings.alarm_mail:
            click.echo(f"Alarms go to {settings.alarm_mail} (PPCFETCH_ALARM_MAIL).")
        self.answers |= trial | alarm_setting

    def _ask_for_site_url_if_needed(self) -> None:
        current = self.settings()
        if current.mail_needs_site_url:
            question = "Address of the site, for links in mail"
            typed = self._ask(question, "PPCFETCH_SITE_URL", current.links_to)
            # Building the settings validates and normalises what was typed.
            self.answers["site_url"] = self.settings(site_url=typed).site_url

    def _alarm_recipient(self, email: EmailAddress) -> str | None:
        recipient = self._current_value("alarm_mail")
        if not recipient:
            if self.saved.get("mail_url"):
                return None  # Mail was set up before, and alarms that were turned off stay off.
            return email.text  # Whoever first sets up mail receives the alarms.
        if recipient == self.old_address:
            return email.text  # The alarms follow the user to the new address.
        return recipient

    def _ask_for_mail_url(self, saved_url: str | None, email: EmailAddress) -> str:
        """Prompt for server, user name and password. Return an SMTP URL, or `_NO_MAIL`."""
        try:
            saved_server = MailServer.parse(saved_url or "", email.text)
        except ValueError:
            saved_server = None
        saved_address = _NO_MAIL
        if saved_server:
            saved_address = f"{saved_server.host}:{saved_server.port}"

        question = f"Mail server, such as smtp.agency.example:587, or {_NO_MAIL}"
        address = self._ask(question, "PPCFETCH_MAIL_URL", self._last_mail_server or saved_address)
        if address.lower() == _NO_MAIL:
            return _NO_MAIL
        _validate_mail_server(address)
        if address != self._last_mail_server:
            self._last_mail_user = None
        self._last_mail_server = address  # The default for a retry, so Enter keeps mail on.

        if saved_url and saved_server and address == saved_address:
            user, password = self._ask_for_mail_login(saved_server, email)
            if (user, password) == (saved_server.user, saved_server.password):
                return saved_url
            has_tls = saved_server.tls
        else:
            # Never reuse the saved login for a different server.
            user, password = self._ask_for_mail_login(None, email)
            has_tls = address.endswith(f":{PORTS['smtps']}")
        scheme = "smtps" if has_tls else "smtp"
        if not user:
            return f"{scheme}://{address}"
        return f"{scheme}://{quote(user, safe='')}:{quote(password, safe='')}@{address}"

    def _ask_for_mail_login(
        self, saved_server: MailServer | None, email: EmailAddress
    ) -> tuple[str, str]:
        """Prompt for user name and password; both are empty if the server needs no login."""
        question = f"User name at the mail server, or {_NO_LOGIN}"
        default_user = email.text
        if saved_server:
            default_user = saved_server.user or _NO_LOGIN
        user = self._ask(question, "PPCFETCH_MAIL_URL", self._last_mail_user or default_user)
        self._last_mail_user = user
        if not user or user.lower() == _NO_LOGIN:
            return "", ""
        default = None
        if saved_server and saved_server.user == user:
            default = saved_server.password
        password = self._ask_secret("Password at the mail server", "PPCFETCH_MAIL_URL", default)
        if not password:
            raise ConfigurationError(f"Give a password, or {_NO_LOGIN} as the user name.")
        return user, password

    def _retry[T](self, attempt: Callable[[Mapping[str, str]], T]) -> T:
        """Call `attempt` with the preset answers, then with none (so it prompts) until it works.

        In non-interactive mode, the first error is raised.
        """
        presets = self.given
        while True:
            try:
                return attempt(presets)
            except PpcFetchError as error:
                if not self.is_interactive:
                    raise
                click.secho(f"That did not work: {printable(error)}", err=True, bold=True)
                presets = {}

    def _ask(self, question: str, option_name: str, default: str | None) -> str:
        """Prompt the user. In a script, return `default`, or report `option_name` as missing."""
        if self.is_interactive:
            return str(click.prompt(question, default=default)).strip()
        if default is None:
            raise ConfigurationError(f"{option_name} is missing, and there is no terminal to ask")
        return default

    def _ask_secret(self, question: str, option_name: str, saved: str | None = None) -> str:
        if not self.is_interactive:
            return self._ask(question, option_name, saved)
        question += " (hidden; Enter keeps it)" if saved else " (hidden)"
        return str(click.prompt(question, default=saved or "", hide_input=True, show_default=False))

    def _intro(self, introduction: str) -> None:
        if self.is_interactive:
            click.echo(introduction)

    def _current_value(self, name: str) -> str | None:
        return self.given.get(name) or self.saved.get(name)

    def _is_saved(self, trial: Mapping[str, str | None]) -> bool:
        return all(self.saved.get(name) == value for name, value in trial.items())


def _validate_mail_server(server: str) -> None:
    if "@" in server or "/" in server:
        raise ConfigurationError("Give only the mail server's name, and perhaps its port.")
    try:
        # Only validate the host and port; the sender is a placeholder.
        MailServer.parse(f"smtp://{server}", "any@mail.example")
    except ValueError:
        raise ConfigurationError("Give a name, and after a colon a port up to 65535.") from None


def _contact_source(settings: Settings) -> str:
    """Read a provider's account or one page from Google, both free. Return a confirmation."""
    source = find_source(settings)
    with ExitStack() as stack:
        client = open_client(stack, settings, source.address)
        if isinstance(client, ProviderClient):
            return f"{source.title} accepts the key. {_describe_plan(client.account())}"
        client.page(Query(DomainName.parse(settings.archive_control_domain)), None)
    return f"{source.title} answers."


def _try_control_domain(settings: Settings) -> None:
    """Warn if the control domain has no ads in the country. Google only: providers would charge."""
    try:
        _contact_source(settings)
    except ControlHasNoAds as error:
        click.echo(f"Warning: {error}. {Advice.CONTROL.sentence}", err=True)
    except Retryable as error:
        click.echo(f"The country could not be tried: {printable(error)}", err=True)


def _describe_plan(account: ProviderAccount) -> str:
    text = f"Searches left: {account.searches_left:,}"
    if account.per_month:
        text += f" of {account.per_month:,} a month"
    if account.renews_on:
        text += f"; the plan renews on {account.renews_on}"
    text += "."
    if account.searches_left <= 0:
        text += f" Checks will wait until there are more. {Advice.USED_UP.sentence}"
    return text
