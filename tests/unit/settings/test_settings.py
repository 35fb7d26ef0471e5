"""Settings: read once, all mistakes at once, nothing secret shown."""

from datetime import timedelta
from pathlib import Path

import pytest

from ppcfetch.errors import ConfigurationError
from ppcfetch.operations.doctor import diagnose_settings
from ppcfetch.operations.servers import Severity
from ppcfetch.settings import load_settings, unknown_settings

CANARY = "canary-d41d8cd98f00b204"


@pytest.fixture(autouse=True)
def _no_settings(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    """Run without a .env file and without settings in the environment."""
    monkeypatch.chdir(tmp_path)
    for name in load_settings().model_dump():
        monkeypatch.delenv(f"PPCFETCH_{name.upper()}", raising=False)


@pytest.mark.parametrize(
    ("ours", "platform", "port"),
    [("", "81", 81), ("82", "81", 82), ("tcp://10.0.0.1:80", "81", 81), ("tcp://a:1", "x", 8000)],
)
def test_the_port_comes_from_the_platform_unless_it_is_set(monkeypatch, ours, platform, port):
    monkeypatch.setenv("PPCFETCH_PORT", ours)
    monkeypatch.setenv("PPCFETCH_PORT_80_TCP_ADDR", "10.0.0.1")
    monkeypatch.setenv("PORT", platform)

    assert (load_settings().port, unknown_settings()) == (port, [])


@pytest.mark.parametrize("lease", [60, 1])
def test_renewal_and_stall_follow_the_lease(lease: float) -> None:
    limits = load_settings(lease_seconds=lease).limits

    expected = tuple(timedelta(seconds=lease) * factor for factor in (1, 0.25, 3))
    assert (limits.lease, limits.renew, limits.stall) == expected


@pytest.mark.parametrize(
    ("url", "chosen", "rate"),
    [(None, None, None), ("https://archive.example/", None, 1), ("https://archive.example", 2, 2)],
)
def test_only_the_emulator_has_no_rate_limit(
    url: str | None, chosen: float | None, rate: float | None
) -> None:
    settings = load_settings(
        archive_url=url, archive_requests_per_second=chosen, previews_per_second=chosen
    )

    assert settings.pictures_per_second == rate
    assert settings.requests_per_second == (0.2 if url and not chosen else rate)


def test_countries_are_written_as_people_like() -> None:
    assert load_settings(countries="de, us DE").country_codes == ("DE", "US")
    assert load_settings().country_codes == ()


def test_all_mistakes_are_named_at_once_without_their_values(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setenv("PPCFETCH_PORT", "70000")
    monkeypatch.setenv("PPCFETCH_DATABASE_URL", f"mysql://me:{CANARY}@host/name")
    monkeypatch.setenv("PPCFETCH_SECRET_KEY", CANARY)

    with pytest.raises(ConfigurationError) as refused:
        load_settings()

    text = str(refused.value)
    assert all(f"PPCFETCH_{name}:" in text for name in ("PORT", "DATABASE_URL", "SECRET_KEY"))
    assert CANARY not in text


@pytest.mark.parametrize(
    ("name", "value", "message"),
    [
        ("STALL_SECONDS", "59", "at least PPCFETCH_LEASE_SECONDS"),
        # An end that the archive answers with nothing is believed at the third attempt.
        ("MAX_ATTEMPTS", "2", "at least 3"),
        ("REDIS_URL", "http://x", "must begin with redis://"),
        ("ARCHIVE_URL", "ftp://x", "must begin with https://"),
        (
            "PORT",
            "abc",
            "'abc' must be a whole number, at least 0, at most 65535, such as PPCFETCH_PORT=8000",
        ),
        ("HTTPS", "maybe", "'maybe' must be true or false, such as PPCFETCH_HTTPS=false"),
        ("STALE_HOURS", "\uff11\uff12", "PPCFETCH_STALE_HOURS=24; its digits must be 0 to 9"),
        ("REGISTRATION", "agency.example", "domains such as @agency.example"),
        ("REGISTRATION", "@agency", "domains such as @agency.example"),
        ("READERS", "me", "must be everyone or signed-in"),
        ("COUNTRIES", "US, UX", "'UX' is not a country; use names or ISO codes"),
        ("LEASE_SECONDS", "-1", "'-1' must be a number, above 0, at most 86400"),
        ("SCHEDULE_HOURS", "never", "'never' must be a number, at least 0"),
        # A value of the wrong setting may contain a password.
        ("PORT", f"redis://:{CANARY}@host", "what is set must be a whole number"),
    ],
)
def test_a_wrong_value_is_shown_with_what_is_expected(
    monkeypatch: pytest.MonkeyPatch, name: str, value: str, message: str
) -> None:
    monkeypatch.setenv(f"PPCFETCH_{name}", value)

    with pytest.raises(ConfigurationError) as refused:
        load_settings()

    assert f"PPCFETCH_{name}" in str(refused.value)
    assert message in str(refused.value)
    assert CANARY not in str(refused.value)


def test_unknown_settings_are_named_with_what_was_perhaps_meant(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setenv("PPCFETCH_LEESE_SECONDS", "3")
    monkeypatch.setenv("PPCFETCH_CRASH_AT", CANARY)
    (tmp_path / ".env").write_text(f"PPCFETCH_QUARTZ={CANARY}\nPPCFETCH_WINDOW=9\nOTHER=1\n")

    found = unknown_settings()

    assert found == [
        "unknown setting PPCFETCH_LEESE_SECONDS: did you mean PPCFETCH_LEASE_SECONDS?",
        "unknown setting PPCFETCH_QUARTZ: nothing reads it",
    ]
    assert diagnose_settings(found).verdict is Severity.WARN
    assert diagnose_settings([]).verdict is Severity.GOOD


def test_settings_can_be_printed_without_showing_secrets() -> None:
    settings = load_settings(
        database_url=f"postgresql://me:{CANARY}@host/name",
        redis_url=f"redis://:{CANARY}@host",
        secret_key=CANARY * 2,
    )

    assert CANARY not in repr(settings)
    assert CANARY not in settings.model_dump_json()


@pytest.mark.parametrize(
    ("wrong", "named"),
    [
        ({"mail_url": f"http://me:{CANARY}@host"}, "PPCFETCH_MAIL_URL: must begin with smtp://"),
        ({"mail_url": f"smtp://me:{CANARY}@host"}, "also needs PPCFETCH_MAIL_FROM"),
        ({"alarm_mail": "ops@shop.example"}, "PPCFETCH_ALARM_MAIL also needs PPCFETCH_MAIL_URL"),
        ({"metrics_token": CANARY[:9]}, "PPCFETCH_METRICS_TOKEN: must have at least 32"),
        ({"mail_from": "ppcfetch"}, "PPCFETCH_MAIL_FROM: is not an e-mail address"),
        (
            {
                "mail_url": f"smtp://me:#{CANARY}@host",
                "mail_from": "ads@shop.example",
                "site_url": "https://ads.example",
            },
            "in user and password write @ as %40",
        ),
    ],
)
def test_a_mistake_in_the_settings_for_mail_is_explained(wrong: dict[str, str], named: str) -> None:
    with pytest.raises(ConfigurationError) as refused:
        load_settings(**wrong)

    assert named in str(refused.value)
    assert CANARY not in str(refused.value)


def test_mail_is_sent_by_the_server_that_is_set() -> None:
    set_up = {"mail_from": "Ads <ads@shop.example>", "site_url": "https://ads.example/"}

    server = load_settings(mail_url="smtps://me%40shop:p%2Fw@mail.example", **set_up).mail_server

    assert server is not None
    assert (server.host, server.port, server.tls) == ("mail.example", 465, True)
    assert (server.user, server.password) == ("me@shop", "p/w")
    assert load_settings(**set_up).mail_server is None
    assert load_settings(**set_up).site_url == "https://ads.example"
