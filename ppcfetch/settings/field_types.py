"""The types and validators of the fields of `Settings`.

A `check_` function returns its value unchanged, and a `clean_` function returns it normalised. Both
raise ValueError with words that follow the setting's name, such as "must be one of …".
"""

import re
from ipaddress import ip_network
from typing import Annotated

from pydantic import AfterValidator, Field, SecretStr

from ppcfetch.accounts.registration import Registration
from ppcfetch.archive.egress import parse_proxies
from ppcfetch.archive.placements import parse_countries, parse_platform
from ppcfetch.archive.sources import SOURCES
from ppcfetch.infrastructure.mail import parse_address
from ppcfetch.settings.parsing import mail_addresses

MIN_SECRET_LENGTH = 32
MAX_COUNTRIES = 20
"""Each country costs several requests after every check of a domain."""
MAX_NAME_LENGTH = 80
READERS = ("everyone", "signed-in")
_DATABASE_SCHEMES = ("postgresql://", "postgres://", "postgresql+psycopg://")
_REDIS_SCHEMES = ("redis://", "rediss://", "unix://", "redis+sentinel://", "rediss+sentinel://")
_MAIL_SCHEMES = ("smtp://", "smtps://")
_WEB_SCHEMES = ("https://", "http://")


def _url_scheme(schemes: tuple[str, ...], *, example: str) -> AfterValidator:
    """Return a validator that requires a URL to begin with one of these schemes."""

    def check(value: SecretStr | str) -> SecretStr | str:
        url = value if isinstance(value, str) else value.get_secret_value()
        if not url.startswith(schemes):
            raise ValueError(f"must begin with {' or '.join(schemes)}, such as {example}")
        return value

    return AfterValidator(check)


def _clean_site_url(url: str) -> str:
    url = url.rstrip("/")
    if not re.fullmatch(r"https?://[^/?#\s]+(/[\w~-][\w.~-]*)*", url, re.ASCII):
        raise ValueError(
            "must be a host and perhaps a path of letters, digits and - _ . ~,"
            " such as https://agency.example/ppc"
        )
    return url


def _check_secret(value: SecretStr) -> SecretStr:
    if len(value.get_secret_value()) < MIN_SECRET_LENGTH:
        raise ValueError(f"must have at least {MIN_SECRET_LENGTH} random characters")
    return value


def check_proxies(value: SecretStr) -> SecretStr:
    """Require a list of proxy URLs."""
    parse_proxies(value.get_secret_value())
    return value


def check_sender(value: str) -> str:
    """Require one e-mail address, which may have a display name."""
    parse_address(value)
    return value


def check_recipients(value: str) -> str:
    """Require the first item of a list to be an e-mail address."""
    parse_address(mail_addresses(value)[0])
    return value


def check_networks(value: str) -> str:
    """Require IP networks, separated by commas or spaces."""
    for name in value.replace(",", " ").split():
        try:
            ip_network(name)
        except ValueError:
            raise ValueError(
                f"{name[:MAX_NAME_LENGTH]!r} is not a network such as 10.0.0.0/8"
            ) from None
    return value


def clean_countries(value: str) -> str:
    """Return the codes of the listed countries, separated by commas."""
    codes = parse_countries(value)
    if len(codes) > MAX_COUNTRIES:
        raise ValueError(f"are {len(codes)}, at most {MAX_COUNTRIES} are allowed")
    return ",".join(codes)


def clean_platforms(value: str) -> str:
    """Return the listed platforms without duplicates, separated by commas."""
    platforms = [parse_platform(name) for name in value.replace(",", " ").split()]
    return ",".join(dict.fromkeys(platforms))


def clean_registration(value: str) -> str:
    """Return the rule of who may register, in lower case."""
    rule = value.strip().lower()
    Registration.parse(rule)
    return rule


def check_worker_name(value: str) -> str:
    """Require a short name without control characters."""
    if len(value) > MAX_NAME_LENGTH or not value.isprintable():
        raise ValueError(f"must be at most {MAX_NAME_LENGTH} printable characters")
    return value


def clean_source(value: str) -> str:
    """Return the name of one of `SOURCES`, in lower case."""
    name = value.strip().lower()
    if name not in SOURCES:
        # Do not echo the value: it may be the API key, set in the wrong variable.
        raise ValueError(f"must be one of {', '.join(SOURCES)}")
    return name


def clean_source_key(value: SecretStr) -> SecretStr:
    """Return a provider's API key without surrounding white space."""
    key = value.get_secret_value().strip()
    if not re.fullmatch(r"[!-~]{1,500}", key):
        raise ValueError("must be the key as the provider shows it, without spaces or line breaks")
    return SecretStr(key)


def clean_source_url(url: str) -> str:
    """Return a URL without its final slash. It may have no password or query."""
    if not re.fullmatch(r"https?://([\w.-]+|\[[0-9a-fA-F:]+\])(:[0-9]{1,5})?(/[^?#\s]*)?", url):
        raise ValueError("must be an address without password or query, such as https://host:8100")
    return url.rstrip("/")


def clean_readers(value: str) -> str:
    """Return one of `READERS`: "Signed in" becomes "signed-in"."""
    readers = "-".join(re.findall("[a-z]+", value.lower()))
    if readers not in READERS:
        raise ValueError(f"must be {' or '.join(READERS)}")
    return readers


Seconds = Annotated[float, Field(gt=0, le=86_400)]
Days = Annotated[float, Field(gt=0, le=36_500)]
LongSecret = Annotated[SecretStr, AfterValidator(_check_secret)]
DatabaseUrl = Annotated[
    SecretStr, _url_scheme(_DATABASE_SCHEMES, example="postgresql://user:password@host/name")
]
RedisUrl = Annotated[SecretStr, _url_scheme(_REDIS_SCHEMES, example="redis://host:6379/0")]
MailUrl = Annotated[SecretStr, _url_scheme(_MAIL_SCHEMES, example="smtp://user:password@host:587")]
AlarmUrl = Annotated[SecretStr, _url_scheme(_WEB_SCHEMES, example="https://chat.example/hooks/1")]
ArchiveUrl = Annotated[str, _url_scheme(_WEB_SCHEMES, example="https://archive.example")]
ContactUrl = Annotated[str, _url_scheme(("mailto:", "https://"), example="mailto:ads@shop.example")]
SiteUrl = Annotated[
    str, _url_scheme(_WEB_SCHEMES, example="https://ppc.example"), AfterValidator(_clean_site_url)
]
