"""`ppcfetch mail test`: send a test e-mail to verify the mail settings. `setup` does so too."""

import click

from ppcfetch.errors import ConfigurationError, PpcFetchError
from ppcfetch.infrastructure.mail import Mail, parse_address, send
from ppcfetch.settings import Settings, load_settings
from ppcfetch.wiring.drill import refuse_in_drill


@click.group()
def mail() -> None:
    """Test the mail settings."""


@mail.command()
@click.argument("address")
def test(address: str) -> None:
    """Send a test message to ADDRESS."""
    settings = load_settings()
    refuse_in_drill(settings)
    click.echo(send_test_mail(settings, address))


def send_test_mail(settings: Settings, address: str) -> str:
    """Send a test e-mail, and return a confirmation to print. Raises: PpcFetchError."""
    server = settings.mail_server
    if server is None:
        raise ConfigurationError("PPCFETCH_MAIL_URL is not set, so no mail is sent")
    try:
        parse_address(address)
    except ValueError as error:
        raise PpcFetchError(f"{address!r} {error}") from None
    text = f"ppcfetch can send mail. Links in its mail lead to {settings.links_to}\n"
    send(server, Mail(address, "Test message from ppcfetch", text))
    return f"{server.host} has accepted a message to {address}. If it does not arrive, look there."
