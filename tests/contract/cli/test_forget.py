"""`ppcfetch forget` deletes all of a domain and nothing else, unless somebody needs the domain."""

import re
import shlex
from datetime import timedelta
from pathlib import Path

import pytest
from sqlalchemy import text

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import DatabaseUnavailable, NotAllowedNow
from ppcfetch.guests import record_whether_public
from ppcfetch.infrastructure.audit import AuditAction, OperatorAction
from ppcfetch.infrastructure.database.engine import maintenance_engine
from ppcfetch.operations.forgetting import tables
from ppcfetch.operations.forgetting.deletion import forget_domain
from tests.contract.cli.commands_rig import Commands
from tests.contract.database_rig import RealRig
from tests.support.builders import an_ad
from tests.support.forget_tables import KEPT_TABLES, OBSTACLE_TABLES, OWN_STATEMENT_TABLES
from tests.support.logins import as_login
from tests.support.restoring import restore_and_open
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

ASH, OAK = "ash.example", "oak.example"
ASH_LTD, AGENCY = f"AR{1:020}", f"AR{2:020}"
FORGETTING = OperatorAction("olga", AuditAction.FORGET)
FULL_BACKUP = Path(__file__).parents[1] / "releases" / "0.18.0.backup"

NAMING_COLUMN_PATTERN = re.compile(
    r"(domain|client|rival|target|creative_id|^picture$)(?!s?_secret)"
)
"""Matches the name of a column that holds a domain, or an ad or its picture."""


def look_up(postgres, domain, *ads):
    """Store a complete check that has found these pairs of an advertiser and an ad's number."""
    found = [an_ad(number, advertiser_id=advertiser) for advertiser, number in ads]
    postgres.write(postgres.lease(postgres.queued(domain)), found, last=True)


def show_picture(postgres, domain, advertiser, picture):
    """Give the advertiser's ads under a domain a picture and details."""
    postgres.run(
        """
        WITH drawn AS (
            INSERT INTO pictures (hash, body, width, height) VALUES (:hash, 'x', 1, 1)
            ON CONFLICT DO NOTHING
        ), detailed AS (
            INSERT INTO ad_details (advertiser_id, creative_id, details)
            SELECT advertiser_id, creative_id, '{}' FROM ads
            WHERE domain = :domain AND advertiser_id = :advertiser
        )
        INSERT INTO ad_content (domain, advertiser_id, creative_id, state, picture)
        SELECT domain, advertiser_id, creative_id, 'read', :hash FROM ads
        WHERE domain = :domain AND advertiser_id = :advertiser
        """,
        hash=picture,
        domain=domain,
        advertiser=advertiser,
    )


def values(postgres, query):
    return sorted(row[0] for row in postgres.run(query))


def rows_by_table(postgres):
    """Return every row of the database as text."""
    names = values(postgres, "SELECT tablename FROM pg_tables WHERE schemaname = 'public'")
    return {name: values(postgres, f"SELECT CAST(r AS text) FROM {name} r") for name in names}  # noqa: S608


def tables_naming(postgres, word):
    pattern = re.compile(rf"(?<![\w.-]){re.escape(word)}")
    return {
        name for name, rows in rows_by_table(postgres).items() if any(map(pattern.search, rows))
    }


@pytest.mark.quick
def test_every_table_that_can_name_a_domain_is_known_to_forget(postgres):
    columns = postgres.run(
        "SELECT table_name, column_name FROM information_schema.columns"
        " JOIN information_schema.tables USING (table_schema, table_name)"
        " WHERE table_schema = 'public' AND table_type = 'BASE TABLE'"
        " AND udt_name IN ('text', '_text', 'varchar', 'bytea', 'json', 'jsonb')"
    )
    naming = {table for table, column in columns if NAMING_COLUMN_PATTERN.search(column)}
    known = {table for table, _column in tables.DOMAIN_COLUMNS}
    known |= OWN_STATEMENT_TABLES | OBSTACLE_TABLES | KEPT_TABLES.keys()

    # The rows of `picture_addresses` go with their picture.
    assert naming - known == {"picture_addresses"}, "see operations/forgetting/tables.py"
    assert known <= {table for table, _column in columns}


def test_only_the_records_that_must_stay_name_a_forgotten_domain(commands):
    postgres = commands.database
    look_up(postgres, ASH, (ASH_LTD, 1), (AGENCY, 2))
    look_up(postgres, OAK, (AGENCY, 3))
    show_picture(postgres, ASH, ASH_LTD, b"own")
    show_picture(postgres, ASH, AGENCY, b"shared")
    show_picture(postgres, OAK, AGENCY, b"shared")
    commands.run("unlist", ASH)
    postgres.run(
        "INSERT INTO spending (sent_at, domain, purpose, searches)"
        " VALUES (now(), :ash, 'agreed', 1)",
        ash=ASH,
    )
    oak_before = [row for rows in rows_by_table(postgres).values() for row in rows if OAK in row]

    result = commands.run("forget", ASH, "--yes", "--reason", "a mistake")

    assert result.exit_code == 0, result.exception
    assert "with 2 ads, the words of 0 ads, 2 pictures" in result.stdout
    assert "Backups keep the domain" in result.stdout
    assert "the logs of the workers stay" in result.stdout
    assert tables_naming(postgres, ASH) == {"audit", "spending", "unlisted_domains"}
    assert tables_naming(postgres, ASH_LTD) == set()
    assert values(postgres, "SELECT hash FROM pictures") == [b"shared"]
    assert values(postgres, "SELECT count(*) FROM ad_details") == [1]
    assert values(postgres, "SELECT count(*) FROM page_log") == [1]
    oak_after = [row for rows in rows_by_table(postgres).values() for row in rows if OAK in row]
    assert oak_after == oak_before
    assert postgres.audit.about(f"domain {ASH}")[0].action.reason == "a mistake"


def test_the_domains_of_a_site_that_has_used_every_feature_leave_no_trace(empty_database_url):
    restore_and_open(empty_database_url, FULL_BACKUP.read_bytes())
    postgres, engine = RealRig(empty_database_url), maintenance_engine(empty_database_url)
    try:
        for table in ("watches", "lists", "brand_alerts", "verdicts WHERE verdict = 'other'"):
            postgres.run(f"DELETE FROM {table}")  # noqa: S608
        postgres.run("UPDATE fetches SET state = 'cancelled', finished_at = now()")
        domains = values(postgres, "SELECT domain FROM domains")
        assert values(postgres, "SELECT count(*) > 0 FROM phrases") == [True]

        for domain in domains:
            forget_domain(engine, DomainName(domain), FORGETTING)

        for domain in domains:
            if not domain.startswith("AR"):  # A search by name may have listed an advertiser.
                assert tables_naming(postgres, domain) <= KEPT_TABLES.keys()
        stored = rows_by_table(postgres)
        assert [stored[name] for name in ("ad_details", "earlier_pictures", "sightings")] == [
            []
        ] * 3
    finally:
        postgres.close()


def test_a_mistyped_domain_is_not_called_forgotten(commands):
    look_up(commands.database, ASH, (ASH_LTD, 1))

    output = commands.run("forget", "ahs.example", "--yes").stdout

    assert output.endswith("No ads were deleted, because ahs.example has not been looked up.\n")


def test_nothing_is_deleted_unless_the_answer_is_yes(commands):
    look_up(commands.database, ASH, (ASH_LTD, 1))
    before = rows_by_table(commands.database)

    declined = commands.run("forget", ASH, content=b"n\n")
    after_declining = rows_by_table(commands.database)
    accepted = commands.run("forget", ASH, content=b"y\n")

    assert declined.exit_code == 1
    assert "This deletes ash.example with 1 ad" in declined.stderr
    assert after_declining == before
    assert accepted.stdout.endswith("ash.example is forgotten.\n")
    assert values(commands.database, "SELECT domain FROM domains") == []


def test_forgetting_again_succeeds_and_says_that_nothing_was_stored(commands):
    look_up(commands.database, ASH, (ASH_LTD, 1))

    first, second = (commands.json("forget", ASH, "--yes") for _ in range(2))

    assert first == {"domain": ASH, "was_stored": True, "ads": 1, "advertisers_with_copies": []}
    assert second == first | {"was_stored": False, "ads": 0}


def test_the_copies_in_the_look_up_of_an_advertiser_are_named_and_can_be_forgotten(commands):
    postgres = commands.database
    look_up(postgres, ASH, (ASH_LTD, 1))
    look_up(postgres, ASH_LTD, (ASH_LTD, 1))
    show_picture(postgres, ASH, ASH_LTD, b"own")

    result = commands.run("forget", ASH, "--yes")
    copies = values(postgres, "SELECT domain FROM ad_content JOIN pictures ON hash = picture")
    commands.run("forget", ASH_LTD, "--yes")

    assert f"ppcfetch forget {ASH_LTD}" in result.stdout
    assert copies == [ASH_LTD]
    assert tables_naming(postgres, ASH_LTD) == {"audit"}
    assert values(postgres, "SELECT hash FROM pictures") == []


def add_ann(postgres):
    """Add a user, with a private list and a brand alert that both have only Oak."""
    postgres.run(
        """
        WITH ann AS (
            INSERT INTO users (id, email, password_hash) VALUES (1, 'ann@agency.example', '')
        ), listed AS (
            INSERT INTO lists (id, user_id, name) VALUES (1, 1, 'Secret pitch')
        ), alerted AS (
            INSERT INTO brand_alerts (id, user_id, domain, words, searches)
            VALUES (1, 1, :oak, '{oak}', '{oak}')
        )
        INSERT INTO list_domains (list_id, domain) VALUES (1, :oak)
        """,
        oak=OAK,
    )


LIST_ASH = "INSERT INTO list_domains (list_id, domain) VALUES (1, :ash)"
WATCH_ASH = "INSERT INTO watches (user_id, domain) VALUES (1, :ash)"
FIND_ASH = "INSERT INTO brand_findings (alert_id, target, found_at, {}) VALUES (1, :ash, now(), {})"
SEND_LINK = """
INSERT INTO reports (user_id, list_id, client, first_day, last_day, secret, {})
VALUES (1, 1, :oak, '2026-05-01', '2026-05-31', 'secret', ARRAY[:ash])
"""
OBSTACLES = {
    "private list": (LIST_ASH, "It is on a private list of ann@agency.example."),
    "team list": (
        f"WITH opened AS (UPDATE lists SET for_team = true, name = 'Trees') {LIST_ASH}",  # noqa: S608
        "It is on the list “Trees” of ann@agency.example.",
    ),
    "watch of a disabled user": (
        f"WITH disabled AS (UPDATE users SET disabled_at = now()) {WATCH_ASH}",  # noqa: S608
        "ann@agency.example (disabled) watches it.",
    ),
    "brand alert": (
        "UPDATE brand_alerts SET domain = :ash",
        "ann@agency.example has a brand alert for it.",
    ),
    "checked finding": (
        FIND_ASH.format("check_every", "'1 day'"),
        "A brand alert of ann@agency.example has found it",
    ),
    "marked look-alike": (FIND_ASH.format("review", "'other'"), f"ppcfetch unmark {ASH_LTD}"),
    "mark under another domain": (
        (
            "INSERT INTO verdicts (domain, advertiser_id, verdict, set_by)"
            " VALUES (:oak, :advertiser, 'other', 1)"
        ),
        f"ann@agency.example keeps evidence against its advertiser {ASH_LTD}.",
    ),
    "saved ad": (
        (
            "INSERT INTO saved_ads (list_id, domain, advertiser_id, creative_id)"
            " SELECT 1, domain, advertiser_id, creative_id FROM ads"
        ),
        "1 of its ads is saved to a private list of ann@agency.example.",
    ),
    "link with a removed rival": (
        SEND_LINK.format("rivals"),
        "ann@agency.example has shared 1 link to a report about it.",
    ),
    "link with a finding": (SEND_LINK.format("findings"), "has shared 1 link"),
}


@pytest.mark.parametrize(("statement", "sentence"), OBSTACLES.values(), ids=OBSTACLES)
def test_a_domain_that_somebody_needs_stays(commands, statement, sentence):
    postgres = commands.database
    look_up(postgres, ASH, (ASH_LTD, 1))
    add_ann(postgres)
    postgres.run(statement, ash=ASH, oak=OAK, advertiser=ASH_LTD)

    refusal = commands.run("forget", ASH, "--yes").exception

    assert isinstance(refusal, NotAllowedNow)
    assert sentence in str(refusal)
    assert "Secret pitch" not in str(refusal)
    assert values(postgres, "SELECT domain FROM ads") == [ASH]


@pytest.mark.parametrize(
    "obstacle",
    [
        "private list",
        "watch of a disabled user",
        "brand alert",
        "checked finding",
        "saved ad",
        "link with a finding",
    ],
)
def test_the_refusal_names_a_command_that_removes_the_obstacle_of_a_disabled_user(
    commands, obstacle
):
    postgres = commands.database
    look_up(postgres, ASH, (ASH_LTD, 1))
    add_ann(postgres)
    postgres.run(OBSTACLES[obstacle][0], ash=ASH, oak=OAK)
    postgres.run("UPDATE users SET disabled_at = NULL")
    assert "user delete" not in str(commands.run("forget", ASH, "--yes").exception)
    postgres.run("UPDATE users SET disabled_at = now(), email = 'o''hara@agency.example'")

    refusal = str(commands.run("forget", ASH, "--yes").exception)

    _sentence, _program, remedy = refusal.partition(": ppcfetch ")
    assert shlex.split(remedy) == ["user", "delete", "o'hara@agency.example"]
    assert commands.run(*shlex.split(remedy), "--yes").exit_code == 0
    assert commands.run("forget", ASH, "--yes").exit_code == 0


def find_brand_word(postgres, domain):
    """Let Ann's alert find her brand word in all ads of a domain, and check their advertisers."""
    postgres.run(
        """
        WITH found AS (
            INSERT INTO brand_findings (alert_id, target, found_at, said_at, check_every)
            SELECT 1, advertiser_id, now(), now(), '1 day' FROM domain_advertisers
            WHERE domain = :domain
            ON CONFLICT DO NOTHING
        )
        INSERT INTO brand_ads
            (alert_id, advertiser_id, creative_id, word, quote, from_picture, found_at, is_new)
        SELECT 1, advertiser_id, creative_id, 'oak', 'Cheap Oak', false, now(), true FROM ads
        WHERE domain = :domain
        """,
        domain=domain,
    )


def test_a_link_that_names_an_advertiser_keeps_only_the_domain_of_its_brand_ads(commands):
    postgres = commands.database
    look_up(postgres, ASH, (ASH_LTD, 1))
    look_up(postgres, "elm.example", (ASH_LTD, 2))
    add_ann(postgres)
    find_brand_word(postgres, ASH)
    postgres.run(SEND_LINK.format("findings"), ash=ASH_LTD, oak=OAK)

    refusal = commands.run("forget", ASH, "--yes").exception

    assert "ann@agency.example has shared 1 link" in str(refusal)
    assert commands.run("forget", "elm.example", "--yes").exit_code == 0
    assert values(postgres, "SELECT advertiser_id FROM brand_ads") == [ASH_LTD]


@pytest.mark.quick
def test_an_alert_drops_the_advertisers_whose_last_brand_ad_is_forgotten(commands):
    postgres, reviewed = commands.database, f"AR{3:020}"
    look_up(postgres, ASH, (ASH_LTD, 1), (AGENCY, 2), (reviewed, 3))
    look_up(postgres, "elm.example", (AGENCY, 4))
    add_ann(postgres)
    find_brand_word(postgres, ASH)
    find_brand_word(postgres, "elm.example")
    postgres.run("UPDATE brand_findings SET review = 'unrelated' WHERE target = :id", id=reviewed)

    assert commands.run("forget", ASH, "--yes").exit_code == 0

    assert values(postgres, "SELECT target FROM brand_findings") == [AGENCY, reviewed]
    for column in ("said_at", "check_every"):
        query = f"SELECT target FROM brand_findings WHERE {column} IS NOT NULL"  # noqa: S608
        assert values(postgres, query) == [AGENCY]
    assert values(postgres, "SELECT claim FROM revised_claims") == []


@pytest.mark.quick
def test_an_advertiser_stays_while_a_guests_watch_of_it_is_paused(commands):
    add_ann(commands.database)
    commands.database.run(WATCH_ASH, ash=ASH_LTD)
    record_whether_public(commands.database.engine, is_public=False)

    refusal = commands.run("forget", ASH_LTD, "--yes").exception

    assert "ann@agency.example watches it." in str(refusal)


@pytest.mark.quick
def test_a_domain_that_is_being_checked_stays(commands):
    job = commands.database.queued(ASH)

    refusal = commands.run("forget", ASH, "--yes").exception

    assert f"is in progress. To stop it: ppcfetch cancel {job}" in str(refusal)


def test_users_records_lose_the_domain_but_keep_what_protects_them(commands):
    postgres = commands.database
    look_up(postgres, ASH, (ASH_LTD, 1))
    add_ann(postgres)
    for statement in (
        FIND_ASH.format("review", "'unrelated'"),
        "INSERT INTO removed_list_domains VALUES (1, :ash)",
        "INSERT INTO report_rivals (list_id, client, rivals) VALUES (1, :oak, ARRAY[:ash])",
        "INSERT INTO suggestions (text, domains) VALUES ('tree', ARRAY[:ash, :oak])",
        (
            "INSERT INTO report_choices (user_id, list_id, client, rivals, title, sender, unticked)"
            " VALUES (1, 1, :oak, ARRAY[:ash, 'elm.example'], '', '',"
            " ARRAY[:ash || '/event1', 'elm.example/event2'])"
        ),
    ):
        postgres.run(statement, ash=ASH, oak=OAK)

    assert commands.run("forget", ASH, "--yes").exit_code == 0

    assert tables_naming(postgres, ASH) == {"audit", "brand_findings", "removed_list_domains"}
    assert values(postgres, "SELECT domains FROM suggestions") == [[OAK]]
    [choice] = postgres.run("SELECT rivals, unticked FROM report_choices")
    assert tuple(choice) == (["elm.example"], ["elm.example/event2"])


def is_waiting_for_lock(postgres):
    return postgres.run("SELECT 1 FROM pg_locks WHERE NOT granted")


def test_a_watch_that_begins_during_the_deletion_saves_the_domain(commands, threads):
    postgres = commands.database
    look_up(postgres, ASH, (ASH_LTD, 1))
    add_ann(postgres)
    engine = maintenance_engine(commands.database_url)

    with engine.begin() as holder:
        holder.execute(text("SELECT FROM domains FOR UPDATE"))
        forgetting = threads.submit(forget_domain, engine, DomainName(ASH), FORGETTING)
        wait_until(lambda: is_waiting_for_lock(postgres), describe="the command to wait")
        postgres.run(WATCH_ASH, ash=ASH)

    with pytest.raises(NotAllowedNow, match="watches it"):
        forgetting.result()
    assert values(postgres, "SELECT domain FROM ads") == [ASH]


def test_the_wait_for_a_locked_domain_ends_with_nothing_deleted(commands):
    postgres = commands.database
    look_up(postgres, ASH, (ASH_LTD, 1))
    engine = maintenance_engine(commands.database_url)

    with engine.begin() as holder:
        holder.execute(text("SELECT FROM domains FOR UPDATE"))
        with pytest.raises(DatabaseUnavailable, match="nothing was deleted; try again"):
            forget_domain(engine, DomainName(ASH), FORGETTING, timedelta(milliseconds=100))

    assert values(postgres, "SELECT domain FROM ads") == [ASH]


def test_a_restricted_login_is_told_to_use_the_owners(commands):
    as_site = Commands(
        commands.database, commands.redis_url, as_login(commands.database_url, "site")
    )

    assert "the login that owns the tables" in str(as_site.run("forget", ASH, "--yes").exception)
