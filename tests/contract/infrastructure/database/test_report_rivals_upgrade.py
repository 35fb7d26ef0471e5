"""An upgrade merges the rivals that a list's editors have ticked for a client, and hiding wins."""

import psycopg
import pytest

from ppcfetch.infrastructure.database import migrate
from tests.support.servers.embedded import libpq

pytestmark = pytest.mark.proof

# Ann saved her form in February, and her colleague Ben in April. Yew joined the list in between,
# and it is not known when Ash did. Cat can only read the list.
EARLIER = """
INSERT INTO users (id, email, password_hash, colleague)
VALUES (1, 'ann@mail.example', 'x', true), (2, 'ben@mail.example', 'x', true),
    (3, 'cat@mail.example', 'x', false);
INSERT INTO domains (domain) VALUES ('fir'), ('ash'), ('elm'), ('oak'), ('yew');
INSERT INTO lists (id, user_id, name, for_team, shared) VALUES (1, 1, 'Team', true, true);
INSERT INTO list_domains (list_id, domain, added_at) VALUES
    (1, 'fir', '2020-01-01'), (1, 'ash', NULL), (1, 'elm', '2020-01-01'), (1, 'oak', '2020-01-01'),
    (1, 'yew', '2020-03-01');
INSERT INTO report_choices (user_id, list_id, client, rivals, title, sender, chosen_at) VALUES
    (1, 1, 'fir', '{oak}', '', '', '2020-02-01'),
    (2, 1, 'fir', '{ash,elm,oak,yew}', '', '', '2020-04-01'),
    (3, 1, 'fir', '{}', '', '', '2020-05-01'), (3, 1, 'elm', '{oak}', '', '', '2020-05-01');
INSERT INTO reports (user_id, list_id, client, first_day, last_day, rivals)
VALUES (2, 1, 'fir', now(), now(), '{elm,oak}')
"""


def test_a_rival_is_hidden_if_an_editor_left_it_out_while_it_was_listed(empty_database_url):
    migrate.upgrade(empty_database_url, to="0090")
    with psycopg.connect(libpq(empty_database_url), autocommit=True) as connection:
        connection.execute(EARLIER)

        migrate.upgrade(empty_database_url)

        merged = connection.execute("SELECT client, rivals FROM report_rivals").fetchall()
        assert merged == [("fir", ["oak", "yew"])]
        assert connection.execute("SELECT rivals FROM reports").fetchall() == [(["elm", "oak"],)]
