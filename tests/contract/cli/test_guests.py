"""The commands say whose brand alerts are paused."""

import json

import pytest
from sqlalchemy import text

from ppcfetch.guests import record_whether_public

_ALERTS = """
INSERT INTO users (email, password_hash, colleague, disabled_at) VALUES
    ('guest@mail.example', 'x', false, NULL), ('colleague@mail.example', 'x', true, NULL),
    ('disabled@mail.example', 'x', false, now());
INSERT INTO domains (domain) VALUES ('oak.example');
INSERT INTO brand_alerts (user_id, domain, words, searches)
SELECT id, 'oak.example', '{Oak}', '{oak}' FROM users
WHERE email ~ '^(guest|colleague|disabled)@'
"""


def test_doctor_names_guests_with_brand_alerts_unless_the_site_is_public(commands):
    engine = commands.database.engine
    with engine.begin() as connection:
        connection.execute(text(_ALERTS))
    assert "guests" not in commands.findings()

    record_whether_public(engine, is_public=False)

    assert commands.findings()["guests"]["found"] == (
        "the brand alerts and watched advertisers of guest@mail.example are paused"
    )


@pytest.mark.proof
@pytest.mark.parametrize(("is_public", "mentions"), [(False, 1), (True, 0)])
def test_leaving_the_team_mentions_the_pause_but_asks_nothing(commands, is_public, mentions):
    with commands.database.engine.begin() as connection:
        connection.execute(text(_ALERTS))
    record_whether_public(commands.database.engine, is_public)

    result = commands.run("user", "colleague", "colleague@mail.example", "--undo", "--json")

    assert json.loads(result.stdout)["colleague"] is False
    assert result.stderr.count("1 brand alert is paused") == mentions
