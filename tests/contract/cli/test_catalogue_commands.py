"""`ppcfetch cancel --imports` and `ppcfetch unlist`."""

import pytest

from ppcfetch.lists.cancelling import BATCH


@pytest.mark.proof
def test_a_repeated_import_of_several_batches_is_called_off(commands):
    domains = "".join(f"shop-{number}.example\n" for number in range(BATCH + 2)).encode()
    for _ in range(2):
        commands.run("import", "-", content=domains)
    commands.run("fetch", "shop-7.example")

    assert commands.json("cancel", "--imports") == {"cancelled": BATCH + 1, "kept": 1}

    with_message, *_ = commands.json("jobs", "--state", "cancelled")
    assert "cancelled" in commands.run("explain", str(with_message["job"])).output
    assert commands.json("import", "-", content=domains)["asked"] == BATCH + 1


@pytest.mark.parametrize("arguments", [(), ("--imports", "7")])
def test_cancel_needs_either_jobs_or_imports(commands, arguments):
    assert commands.run("cancel", *arguments).exit_code == 2


@pytest.mark.proof
def test_unlisting_says_what_it_does_not_hide(commands):
    assert "Nothing else is hidden" in commands.run("unlist", "https://www.Oak.example/a").output
    assert "no longer unlisted" in commands.run("unlist", "oak.example", "--undo").output
    assert "was not unlisted" in commands.run("unlist", "oak.example", "--undo").output


def test_the_unlisted_domains_are_shown_by_name(commands):
    assert commands.run("unlist", "--show").output == "No domain is unlisted.\n"

    for domain in ("oak.example", "elm.example"):
        commands.run("unlist", domain)

    assert commands.run("unlist", "--show").output == "elm.example\noak.example\n"
    assert commands.json("unlist", "--show") == {"domains": ["elm.example", "oak.example"]}


@pytest.mark.proof
@pytest.mark.parametrize("arguments", [(), ("--show", "oak.example"), ("--show", "--undo")])
def test_unlist_needs_either_a_domain_or_show(commands, arguments):
    assert commands.run("unlist", *arguments).exit_code == 2
