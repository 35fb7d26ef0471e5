"""`ppcfetch show` and `ppcfetch export` on real servers: what people take away."""

import csv
import io
from dataclasses import replace
from pathlib import Path

import pytest

from tests.contract.cli.commands_rig import Commands
from tests.contract.pages_rig import ad, fetched

SHOP = "shop.example"


def test_a_list_becomes_a_table_with_a_row_for_each_domain(
    commands: Commands, tmp_path: Path
) -> None:
    fetched(commands.database.engine, ad(1), ad(2), domain=SHOP)
    clients = tmp_path / "clients.csv"
    clients.write_text(f"client,domain\nNew,new.example\nOld,www.{SHOP}\nBad,x y\nOld,{SHOP}\n")

    shown = commands.run("show", "--from", str(clients), "--csv")
    rows = list(csv.DictReader(io.StringIO(shown.stdout)))

    assert shown.exit_code == 0
    assert "line 4: There is no domain in “x y”" in shown.stderr
    assert [row["domain"] for row in rows] == ["new.example", SHOP]
    assert (rows[0]["ads"], rows[0]["checked_at"]) == ("", "")
    assert (rows[1]["ads"], rows[1]["largest_advertiser"]) == ("2", "Shoes Ltd")
    assert commands.json("show", "--all") == commands.json("show", SHOP)
    assert SHOP in commands.run("show", SHOP).stdout


def test_stored_ads_are_exported_without_a_request(commands: Commands) -> None:
    fetched(commands.database.engine, ad(1), ad(2), domain=SHOP)

    one, every = commands.run("export", SHOP), commands.run("export", "--all")

    assert one.stdout == every.stdout
    assert one.stdout.startswith("domain,advertiser_id,advertiser,ad_id,")
    assert one.stdout.count(f"\n{SHOP},") == 2
    assert commands.run("export").exit_code == commands.run("show").exit_code == 2


def test_an_empty_domain_does_not_export_all_domains(commands: Commands) -> None:
    fetched(commands.database.engine, ad(1), domain=SHOP)

    refused = commands.run("export", "")

    assert (refused.exit_code, refused.stdout) == (2, "")
    assert "the domain is empty" in refused.stderr


@pytest.mark.proof
def test_a_domain_that_nobody_has_looked_up_cannot_be_exported(commands: Commands) -> None:
    refused = commands.run("export", "never.example")

    assert (refused.exit_code, refused.stdout) == (1, "")
    assert "nobody has looked up never.example" in str(refused.exception)


@pytest.mark.proof
def test_an_export_of_all_domains_names_the_advertisers_whose_ads_it_leaves_out(commands):
    advertiser = f"AR{1:020}"
    shared, other = (replace(ad(number), advertiser_id=advertiser) for number in (1, 2))
    fetched(commands.database.engine, shared, domain=SHOP)
    assert commands.run("export", "--all").stderr == ""
    fetched(commands.database.engine, shared, other, domain=advertiser)

    every = commands.run("export", "--all")

    assert (every.stdout.count("\n"), every.exit_code) == (2, 0)
    assert every.stderr.endswith(f"run: ppcfetch export {advertiser}\n")
    assert commands.run("export", advertiser).stdout.count("\n") == 3
    assert commands.run("export", SHOP).stderr == ""


def test_an_export_is_filtered_and_says_what_it_cannot_tell(commands):
    fetched(commands.database.engine, ad(1), ad(2), ad(3), domain=SHOP)
    commands.database.run(
        "INSERT INTO ad_content (domain, advertiser_id, creative_id, platforms)"
        " SELECT domain, advertiser_id, creative_id, '{search}' FROM ads LIMIT 1"
    )

    found = commands.run("export", SHOP, "--platform", "Search", "--from", "2018-01-01")

    assert found.stdout.count(f"\n{SHOP},") == 1
    assert "This platform is known for 1 of 3 ads." in found.stderr
    unknown = commands.run("export", SHOP, "--platform", "youtube")
    assert (unknown.exit_code, unknown.stdout) == (1, "")
    assert "is not known yet" in str(unknown.exception)
    assert commands.run("export", "--all", "--to", "2018-01-01").stdout.count("\n") == 1
    for wrong, words in {
        "--platform maps": "use search, youtube or shopping",
        "--to yesterday": "'yesterday' is not a day",
        "--from 2026-02-02 --to 2026-02-01": "before it begins",
    }.items():
        refused = commands.run("export", SHOP, *wrong.split())
        assert (refused.exit_code, words in refused.stderr) == (2, True)


@pytest.mark.proof
def test_the_ads_of_a_list_are_one_file(commands: Commands) -> None:
    for number, domain in enumerate((SHOP, "hats.example", "other.example")):
        fetched(commands.database.engine, ad(number), domain=domain)
    commands.database.run(
        "INSERT INTO users (id, email, password_hash) VALUES (7, 'ann@mail.example', '')"
    )
    commands.database.run("INSERT INTO lists (id, user_id, name) VALUES (5, 7, 'Clients')")
    commands.database.run(
        "INSERT INTO list_domains SELECT 5, unnest(CAST(:domains AS text[]))",
        domains=[SHOP, "hats.example", "new.example"],
    )

    written = commands.run("export", "--list", "5").stdout
    unknown = commands.run("export", "--list", "6")

    rows = list(csv.DictReader(io.StringIO(written)))
    assert [row["domain"] for row in rows] == ["hats.example", SHOP]
    assert str(unknown.exception) == "there is no list 6"
    assert commands.run("export", "--list", "5", "--format", "jsonl").stdout.count("\n") == 2
