"""Which passwords and e-mail addresses are accepted, and how they are stored."""

from datetime import timedelta

import pytest
from argon2 import PasswordHasher

from ppcfetch.accounts.passwords import Passwords
from ppcfetch.accounts.users import EmailAddress
from ppcfetch.errors import NotAllowedNow

GOOD = "nine green herons wade"


@pytest.fixture(scope="module")
def passwords() -> Passwords:
    return Passwords()


@pytest.mark.parametrize(
    "password",
    [
        GOOD,
        "8305 7719 4628 #(",
        "739105862047",
        "kq7#Vd2!mZp0",
        "пароль для моего сайта",
        "e" * 3 + "abcdxyz" + "q" * 246,
        "password of my grandfather's boat",
        "mypassword" * 24 + " otter",  # there are billions of ways to divide it into words
        "            leading and trailing            ",
    ],
)
def test_long_texts_that_are_hard_to_guess_are_accepted(
    passwords: Passwords, password: str
) -> None:
    passwords.check(password, email="ada@example.com")


@pytest.mark.parametrize(
    ("password", "why"),
    [
        ("elevenchars", "at least 12"),
        ("x1y2z3" * 43, "at most 256"),
        ("passwordpassword", "too common"),
        ("Password1234!", "too common"),
        ("P@$$w0rd1234", "too common"),
        ("qwertyuiop123", "too common"),
        ("123456789012", "too common"),
        ("abcdefghijkl", "too common"),
        ("aaaaaaaaaaaa", "too common"),
        ("121212121212", "too common"),
        ("correct horse battery staple", "too common"),
        ("1qaz2wsx3edc4rfv", "too common"),
        ("20261130!!!!", "too common"),
        ("leavemealone", "too common"),
        ("Ppcfetch2026!", "too common"),
        (" Ada@Example.com", "cannot be your password"),
    ],
)
def test_a_short_endless_or_common_password_is_refused(
    passwords: Passwords, password: str, why: str
) -> None:
    with pytest.raises(NotAllowedNow, match=why):
        passwords.check(password, email="ada@example.com")


def test_hashes_are_salted_argon2id_of_the_recommended_strength(passwords: Passwords) -> None:
    one, other = passwords.hash(GOOD), passwords.hash(GOOD)

    assert one.startswith("$argon2id$v=19$m=19456,t=2,p=1$")
    assert one != other
    assert GOOD not in one


def test_only_the_exact_password_is_right(passwords: Passwords) -> None:
    kept = passwords.hash(GOOD)

    assert passwords.verify(kept, GOOD)
    assert not passwords.verify(kept, GOOD.upper())
    assert not passwords.verify(kept, GOOD + " ")
    assert not passwords.verify(None, GOOD)
    assert not passwords.verify(None, "the password of nobody")
    assert not passwords.verify("not a hash", GOOD)


def test_a_hash_with_other_parameters_is_outdated(passwords: Passwords) -> None:
    weak = PasswordHasher(time_cost=1, memory_cost=1024, parallelism=1).hash(GOOD)

    assert passwords.verify(weak, GOOD)
    assert passwords.is_outdated(weak)
    assert passwords.is_outdated("not a hash")
    assert not passwords.is_outdated(passwords.hash(GOOD))


class Busy(Passwords):
    def hash(self, password: str) -> str:
        with self._hashing_slot(), self._hashing_slot():
            return super().hash(password)


def test_at_most_two_passwords_are_hashed_at_once() -> None:
    with pytest.raises(NotAllowedNow, match="Too many people"):
        Busy(at_once=2, timeout=timedelta(0)).hash(GOOD)


@pytest.mark.parametrize(
    ("typed", "stored"),
    [
        ("ada@example.com", "ada@example.com"),
        ("  Ada.Lovelace+ads@Example.CO.UK\n", "ada.lovelace+ads@example.co.uk"),
        ("ada@bücher.example", "ada@bücher.example"),
    ],
)
def test_an_address_is_stored_in_lower_case_without_spaces(typed: str, stored: str) -> None:
    assert EmailAddress.parse(typed).text == stored


@pytest.mark.parametrize(
    "typed",
    [
        "",
        "ada",
        "ada@",
        "@example.com",
        "ada@example",
        "ada@@example.com",
        "ada@mail@example.com",
        "ada@example..com",
        "ada@.example.com",
        "ada lovelace@example.com",
        "<ada@example.com>",
        "ada\0@example.com",
        "ada\u200b@example.com",
        "ada@example.com\nbcc: bob@example.com",
        "a" * 250 + "@example.com",
        "a@" + "b." * 500_000,
    ],
)
def test_anything_else_is_refused(typed: str) -> None:
    with pytest.raises(NotAllowedNow, match="not a valid e-mail address"):
        EmailAddress.parse(typed)
