"""An upgrade unticks clients in the reports to other clients, and recalls removed rivals."""

import psycopg
import pytest

from ppcfetch.infrastructure.database import migrate
from tests.support.servers.embedded import libpq

pytestmark = pytest.mark.proof

# Elm is a client in every list. List 1 has a rival, and the others have no roles.
EARLIER = """
INSERT INTO users (id, email, password_hash) VALUES (1, 'ann@mail.example', 'x');
INSERT INTO domains (domain) VALUES ('fir'), ('elm'), ('oak');
INSERT INTO lists (id, user_id, name) SELECT n, 1, n FROM generate_series(1, 4) n;
INSERT INTO list_domains (list_id, domain, is_rival)
SELECT id, domain, id = 1 AND domain = 'oak' FROM lists, unnest('{fir,elm,oak}'::text[]) domain;
INSERT INTO report_choices (user_id, list_id, client, rivals, title, sender) VALUES
    (1, 1, 'fir', '{elm,oak}', '', ''), (1, 2, 'fir', '{elm,oak}', '', ''),
    (1, 3, 'fir', '{elm,oak}', '', ''), (1, 3, 'elm', '{}', '', ''),
    (1, 4, 'fir', '{elm}', '', '');
INSERT INTO reports (user_id, list_id, client, first_day, last_day, rivals)
VALUES (1, 1, 'fir', now(), now(), '{ash,elm}'), (1, 2, 'fir', now(), now(), NULL)
"""


def test_clients_are_unticked_unless_the_list_has_no_roles(empty_database_url):
    migrate.upgrade(empty_database_url, to="0086")
    with psycopg.connect(libpq(empty_database_url), autocommit=True) as connection:
        connection.execute(EARLIER)

        migrate.upgrade(empty_database_url)

        ticked = connection.execute(
            "SELECT list_id, rivals FROM report_choices WHERE client = 'fir'"
        )
        assert dict(ticked.fetchall()) == {1: ["oak"], 2: ["elm", "oak"], 3: ["oak"], 4: []}
        assert list(connection.execute("SELECT * FROM removed_list_domains")) == [(1, "ash")]
        assert (["ash", "elm"],) in list(connection.execute("SELECT rivals FROM reports"))
