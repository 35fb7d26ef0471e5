"""The list of proxies: what is accepted and refused; no password is ever repeated."""

from datetime import timedelta

import pytest

from ppcfetch.archive.egress import EgressStatus, egress_names, parse_proxies
from ppcfetch.errors import ConfigurationError
from ppcfetch.operations.doctor import diagnose_egresses
from ppcfetch.operations.servers import Severity
from ppcfetch.settings import load_settings

CANARY = "hunter2-hunter2"


def test_without_proxies_the_egress_is_direct() -> None:
    assert egress_names(parse_proxies(" , ")) == ("direct",)
    assert load_settings().egresses == ("direct",)


def test_each_proxy_has_a_name_without_credentials() -> None:
    proxies = parse_proxies(
        f"http://me:{CANARY}@one.example:3128, socks5://two.example:1080/ https://[::1]:8443"
    )

    assert egress_names(proxies) == ("one.example:3128", "two.example:1080", "[::1]:8443")
    assert [proxy.url for proxy in proxies] == [
        "http://one.example:3128",
        "socks5h://two.example:1080",
        "https://[::1]:8443",
    ]
    assert CANARY not in repr(proxies)


def test_proxies_that_differ_only_in_credentials_have_different_names() -> None:
    names = egress_names(parse_proxies("http://a:x@gate.example:1,http://b:x@gate.example:1"))

    assert names == ("gate.example:1", "gate.example:1#2")


def test_special_characters_in_a_password_are_percent_encoded() -> None:
    (proxy,) = parse_proxies("http://me:p%40ss%2C%23%C3%A4@one.example:3128")

    assert proxy.credentials == (b"me", "p@ss,#ä".encode())


@pytest.mark.proof
@pytest.mark.parametrize(
    ("wrong", "part"),
    [
        ("ftp://me:{}@one.example:3128", "its scheme"),
        ("me:{}@one.example:3128", "its scheme"),
        ("http://me:{}@one.example", "its port (1 to 65535)"),
        ("http://me:{}@one.example:port", "its port"),
        ("http://me:{}@one.example:0", "its port"),
        ("http://me:{}@one.example:99999", "its port"),
        ("http://me:{}#@one.example:3128", "its port"),
        ("http://me:{}/x@one.example:3128", "its port"),
        ("http://me,de:{}@one.example:3128", "number 2: a comma or a space cuts its user name"),
        ("http://me:{0},x,{0}@one.example:3128", "a comma or a space"),
        ("http://me:{}@ö:3128", "its host"),
        ("http://me:{}@[one.example:3128", "its host"),
        ("http://me:{}@one.example:3128/path", "what follows its port"),
        ("http://me:{0}@one.example:3128?{0}", "what follows its port"),
        ("http://:{}@one.example:3128", "user and password"),
        ("http://me:{}@one.example:3128".replace("{}", "{}" * 30), "user and password"),
        ("http://one.example:1," * 101, "are 102, at most 100"),
    ],
)
def test_an_unusable_list_is_refused_without_repeating_it(
    wrong: str, part: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    text = wrong.format(*[CANARY] * 30)
    monkeypatch.setenv("PPCFETCH_PROXIES", f"http://good.example:3128,{text}")

    with pytest.raises(ConfigurationError) as refused:
        load_settings()

    assert "PPCFETCH_PROXIES: " in str(refused.value)
    assert part in str(refused.value)
    assert CANARY not in str(refused.value)


def test_settings_never_show_the_proxies(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PPCFETCH_PROXIES", f"http://me:{CANARY}@one.example:3128")

    settings = load_settings()

    assert CANARY not in repr(settings) + str(settings.model_dump())
    assert settings.egresses == ("one.example:3128",)


def test_the_doctor_warns_of_an_egress_that_rests_and_says_why() -> None:
    well = EgressStatus("one:1", timedelta(0), trying=False, rate=1, why="")
    resting = EgressStatus("two:2", timedelta(seconds=9), trying=False, rate=0.5, why="status 407")
    slowed = EgressStatus("three:3", timedelta(0), trying=False, rate=0.5, why="429")
    trying = EgressStatus("four:4", timedelta(0), trying=True, rate=1, why="refused")

    found = diagnose_egresses([well, resting, slowed, trying])

    assert found.verdict is Severity.WARN
    assert found.found == (
        "two:2 is resting: status 407; three:3 is slowed: 429; four:4 is on trial: refused"
    )
    assert diagnose_egresses([well]).verdict is Severity.GOOD
