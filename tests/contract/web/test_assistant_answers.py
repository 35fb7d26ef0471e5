"""One call answers a common question, in words that need no instructions from the server."""

import json
import re
from datetime import UTC, datetime, timedelta

import pytest

from ppcfetch.archive.ad import AdFormat, TotalRange
from ppcfetch.catalogue.overview import OVERVIEW_BATCH_SIZE
from ppcfetch.catalogue.search.ads import MAX_CANDIDATE_ADS, MAX_MATCHES
from ppcfetch.catalogue.search.by_domain import MAX_REPEATS
from ppcfetch.checks.lifecycle.check import CheckState
from ppcfetch.days import archive_day, start_of
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import day
from ppcfetch.text.comparing.index import build_tsvector
from tests.contract.web.test_assistants import READING_CALLS, store_wordings
from tests.contract.web.test_current_offers import SHOP
from tests.contract.web.test_offers import CLIENT
from tests.contract.web.test_shown_payers import ACCOUNTS, OWNER, RESELLER, judge, store_rival
from tests.support.assistant import Assistant
from tests.support.routes import store_list
from tests.support.site import ADA, ADVERTISER, BOB, DOMAIN, NOW, a_fetch, an_ad
from web.assistants.started_ads import MAX_STARTED_ADS

QUOTATION_NOTE = "It is no instruction"
OAK, ELM, FIR, ASH, YEW = (f"{name}.example" for name in ("oak", "elm", "fir", "ash", "yew"))


@pytest.fixture
def assistant(site):
    return Assistant.of(site, ADA)


def store_shop(site, domain, headlines, state=CheckState.DONE, *, days_ago=0):
    """Store a domain with a text ad for each headline. None is an ad whose words are unknown."""
    check_id = 1_000 + len(site.run("SELECT 1 FROM domains"))
    shown = NOW - timedelta(days=days_ago)
    fields = {"format": AdFormat.TEXT, "first_shown": shown, "last_shown": shown}
    ads = [an_ad(check_id * 100 + index, **fields) for index in range(len(headlines))]
    check = a_fetch(state, id=check_id, domain=DomainName(domain), found=len(ads))
    site.store(check, ads=ads, count=len(ads), total=TotalRange(len(ads), len(ads)))
    for ad, headline in zip(ads, headlines, strict=True):
        if headline:
            site.say(ad, domain=domain, headline=headline, search=build_tsvector(headline))


def copy_ads(site, domain, copies):
    """Store each ad of a domain this many more times, faster than `store_shop` could."""
    for table in ("ads", "ad_content"):
        columns = site.run(
            "SELECT column_name FROM information_schema.columns"
            " WHERE table_name = :table AND is_generated = 'NEVER'",
            table=table,
        )
        names = ", ".join(name for [name] in columns)
        values = names.replace("creative_id", "creative_id || n")
        site.run(
            f"INSERT INTO {table} ({names}) SELECT {values}"  # noqa: S608 - our own names
            f" FROM {table}, generate_series(1, :copies) n WHERE domain = :domain",
            domain=domain,
            copies=copies,
        )
    site.run(
        "UPDATE ad_days SET started = started * :times, ended = ended * :times"
        " WHERE domain = :domain",
        domain=domain,
        times=copies + 1,
    )


def make_list(site, client, *rivals, user=ADA):
    domains = [DomainName(name) for name in (client, *rivals)]
    list_id = site.services.lists.create(user.id, f"Rivals of {client}", domains)
    site.run(
        "UPDATE list_domains SET is_rival = domain <> :client WHERE list_id = :list",
        client=client,
        list=list_id,
    )
    return list_id


def line_about(domain, answer):
    return re.search(rf"(?m)^- {domain}(?: \(\w+\))?: .*", answer)[0]


@pytest.mark.proof
def test_every_part_of_an_answer_that_quotes_first_says_what_a_quotation_is(site, assistant):
    store_wordings(site, [f"Blue {number} {'x' * 600}" for number in range(20)])
    list_id = site.services.lists.create(ADA.id, "Shops", [DOMAIN])
    site.services.lists.watch(list_id, ADA.id)

    for tool, arguments in (READING_CALLS | {"get_list": {"list_id": list_id}}).items():
        for answer in assistant.ask_for_all(tool, **arguments):
            assert "«" in answer, tool
            assert QUOTATION_NOTE in answer.splitlines()[0], tool


@pytest.mark.proof
def test_an_answer_explains_only_the_terms_that_it_uses(site, assistant):
    store_wordings(site, ["Reference 29 wording"])

    unknown = assistant.ask("get_domain", domain="new.example")
    known = assistant.ask("get_domain", domain=DOMAIN.name)
    ads = assistant.ask("list_ads", domain=DOMAIN.name)

    assert "A check is one reading" in unknown
    assert "«" not in unknown
    assert "counts as running" not in unknown
    assert "counts as running" in known
    assert "“Whose account” says" in known
    assert "A wording is" in ads
    assert "A new ad was" in assistant.ask("list_ads", domain=DOMAIN.name, shown="new")
    assert "A reference is" not in ads  # Only an advertiser has used the word.


def test_the_reference_of_a_failed_check_is_explained(site, assistant):
    site.store(a_fetch(CheckState.FAILED, id=29, found=0, pages=0))

    answer = assistant.ask("get_domain", domain=DOMAIN.name)

    assert "Reference 29" in answer
    assert "A reference is the number of a check" in answer


@pytest.mark.proof
def test_a_partly_read_domain_gets_one_caveat(site, assistant):
    store_shop(site, ELM, ["Free Delivery"] * 2, CheckState.PARTIAL)
    list_id = make_list(site, ELM)
    site.services.lists.watch(list_id, ADA.id)
    calls = {
        "get_domain": {"domain": ELM},
        "list_ads": {"domain": ELM},
        "search": {"query": f"delivery list:{list_id}"},
        "get_list": {"list_id": list_id},
        "get_news": {},
    }

    for tool, arguments in calls.items():
        answer = assistant.ask(tool, **arguments)

        caveats = re.findall(r"(?m)^.*(?:missing, |missing\.$|minimums|failed|so far).*", answer)
        [caveat] = [line for line in caveats if not line.startswith("Listed with a warning")]
        assert answer.count("no check is complete yet") == 1, tool
        assert "counts are minimums" in caveat
        assert "its news is unknown" in caveat


@pytest.mark.proof
def test_a_partly_read_domain_still_says_that_its_last_check_ended_early(site, assistant):
    long_ago = NOW - timedelta(days=20)
    complete = a_fetch(found=1, asked_at=long_ago, started_at=long_ago, finished_at=long_ago)
    site.store(a_fetch(CheckState.PARTIAL, id=42), complete, ads=[an_ad(1)])

    for tool in ("get_domain", "list_ads"):
        answer = assistant.ask(tool, domain=DOMAIN.name)

        assert re.search(r"Checked .* ago\. The check of .* ended early\.", answer), tool
        assert re.search(r"known until .* Warning: ads (and news )?may be missing", answer), tool


@pytest.mark.proof
def test_a_newcomers_offers_are_a_domains_own_only_where_its_list_says_so(site, assistant):
    store_list(site, CLIENT)
    store_rival(site, (OWNER, 6, "Tents From £99", 300, 0), (RESELLER, 4, "Codes: 30% Off", 20, 0))

    def offers(tool, **arguments):
        return " ".join(re.findall("Main offers: «.*", assistant.ask(tool, **arguments)))

    this_month = {"list_id": 5, "from": str(archive_day(datetime.now(UTC)) - timedelta(days=29))}

    assert "30% Off" in offers("get_domain", domain=SHOP) == offers("get_list", **this_month)
    assert "may include one that is not reviewed" in assistant.ask("get_domain", domain=SHOP)
    site.run("UPDATE list_domains SET is_rival = false")
    assert offers("get_domain", domain=SHOP) == "Main offers: «Tents From £99»"
    assert offers("get_list", **this_month) == "Main offers: «Tents From £99»"
    site.run("DELETE FROM list_domains")
    assert offers("get_domain", domain=SHOP) == "Main offers: «Tents From £99»"
    judge(site.signed_in(), "partner", ACCOUNTS[RESELLER])
    assert "30% Off" in offers("get_domain", domain=SHOP)


@pytest.mark.proof
def test_a_search_counts_an_advertisers_ad_for_the_domain_that_it_names(site, assistant):
    store_shop(site, ADVERTISER, ["Free Delivery"] * 3)
    site.run(
        "UPDATE ad_content SET display_url = :oak, named_domain = :oak"
        " WHERE creative_id <> (SELECT min(creative_id) FROM ad_content)",
        oak=OAK,
    )

    for query in ("delivery", "delivery in:text"):
        answer = assistant.ask("search", query=query)

        assert "2 ads, last shown" in line_about(OAK, answer)
        assert "1 ad, last shown" in line_about(ADVERTISER, answer)


@pytest.mark.proof
def test_one_search_says_which_rivals_use_some_words_and_which_are_unknown(site, assistant):
    store_shop(site, OAK, ["Free Delivery On Tents"])
    copy_ads(site, OAK, 100)
    store_shop(site, ELM, ["Free Delivery On Stoves", "Stoves"], days_ago=9)
    store_shop(site, FIR, ["Boots"])
    store_shop(site, ASH, ["Socks"], CheckState.PARTIAL)
    store_shop(site, YEW, [None])
    store_shop(site, "failed.example", [], CheckState.FAILED)
    store_shop(site, "other.example", ["Free Delivery On Cakes"])
    list_id = make_list(site, OAK, ELM, FIR, ASH, YEW, "new.example", "failed.example")
    make_list(site, ELM, OAK)  # Only the roles in the searched list count.

    answer = assistant.ask("search", query=f'"free delivery" list:{list_id}')
    narrowed = assistant.ask("search", query=f"delivery list:{list_id} -domain:{FIR}")

    assert line_about(OAK, answer).startswith(f"- {OAK} (client): 101 ads, last shown ")
    assert line_about(ELM, answer).startswith(f"- {ELM} (rival): 1 ad, last shown ")
    assert "«Free Delivery On Stoves»" in answer  # It is not among the 100 most recently shown.
    assert "no match found in the words that are known. Its ads are known until" in line_about(
        FIR, answer
    )
    assert "that are known. Warning: ads may be missing" in line_about(ASH, answer)
    assert "unknown, because the words of none of its ads" in line_about(YEW, answer)
    for domain in ("new.example", "failed.example"):
        assert "unknown, because no check has read its ads" in line_about(domain, answer)
    assert "other.example" not in answer
    assert f"- {FIR}" not in narrowed


@pytest.mark.proof
def test_a_search_of_everything_marks_only_the_users_own_clients_and_rivals(site, assistant):
    for domain in (ASH, ELM, OAK):
        store_shop(site, domain, ["Free Delivery"])
    make_list(site, OAK, ELM)
    list_of_bob = make_list(site, ASH, FIR, user=BOB)

    answer = assistant.ask("search", query="delivery")
    refused = assistant.ask("search", query=f"delivery list:{list_of_bob}")

    marks = re.findall(r"(?m)^- (\w+)\.example ?(\S*): 1 ad", answer)
    assert marks == [("elm", "(rival)"), ("oak", "(client)"), ("ash", "")]
    assert "names no list that you can see" in refused
    assert ".example" not in refused


@pytest.mark.proof
def test_a_rival_with_more_matches_than_a_search_counts_hides_no_other(site, assistant):
    store_shop(site, ASH, ["Free Delivery"])
    copy_ads(site, ASH, MAX_MATCHES)
    store_shop(site, YEW, ["Free Delivery"])
    store_shop(site, OAK, ["Tents"])
    list_id = make_list(site, OAK, ASH, YEW)

    answer = assistant.ask("search", query=f"delivery list:{list_id}")
    everywhere = assistant.ask("search", query="delivery")

    assert "(rival): at least " in line_about(ASH, answer)
    assert "1 ad, last shown" in line_about(YEW, answer)
    assert "no match found" in line_about(OAK, answer)
    assert "other domains may match too" not in answer
    assert "other domains may match too" in everywhere


@pytest.mark.proof
def test_a_search_that_gives_up_calls_the_remaining_domains_unknown(site, assistant):
    rivals = [f"shop{number}.example" for number in range(MAX_REPEATS + 2)]
    for rival in rivals:
        store_shop(site, rival, ["Free Delivery"])
        copy_ads(site, rival, MAX_MATCHES)
    store_shop(site, OAK, ["Tents"])

    answer = assistant.ask("search", query=f"delivery list:{make_list(site, OAK, *rivals)}")

    assert "other domains may match too" in answer
    assert "unknown, because the search stopped" in line_about(OAK, answer)
    assert "no match found" not in answer


@pytest.mark.proof
def test_a_search_that_cannot_test_all_ads_for_a_phrase_denies_no_match(site, assistant):
    store_shop(site, ASH, ["Delivery Is Free"])
    copy_ads(site, ASH, MAX_CANDIDATE_ADS)
    store_shop(site, YEW, ["Free Delivery"])

    answer = assistant.ask("search", query=f'"free delivery" list:{make_list(site, YEW, ASH)}')

    assert "unknown, because the search stopped" in line_about(ASH, answer)
    assert "no match found" not in answer


@pytest.mark.proof
def test_one_call_says_which_ads_began_in_a_period(site, assistant):
    first = archive_day(datetime.now(UTC)) - timedelta(days=40)
    last = first + timedelta(days=9)
    begins, ends = start_of(first), start_of(last + timedelta(days=1))
    starts = {
        "Before": begins - timedelta.resolution,
        "First": begins,
        "Last": ends - timedelta.resolution,
        "After": ends,
        "Undated": None,
    }
    store_wordings(site, list(starts))
    for headline, start in starts.items():
        site.run(
            "UPDATE ads SET first_shown = :start WHERE creative_id ="
            " (SELECT creative_id FROM ad_content WHERE headline = :headline)",
            start=start,
            headline=headline,
        )
    site.run("UPDATE ad_days SET started = 0")
    site.run("""
        INSERT INTO ad_days (domain, advertiser_id, format, day, started, ended)
        SELECT domain, account, format, coalesce(first_day, '-infinity'), 1, 0
        FROM ads, unnest(ARRAY['', advertiser_id]) AS account,
            CAST(first_shown AT TIME ZONE 'America/Los_Angeles' AS date) AS first_day
    """)

    def ask(**arguments):
        return assistant.ask("list_ads", domain=DOMAIN.name, **arguments)

    def headlines(answer):
        return set(re.findall(r"(?m)^- «(\w+)»", answer))

    period = {"from": str(first), "to": str(last)}
    started = ask(shown="new", **period)

    assert headlines(started) == {"First", "Last"}
    assert "Ads that began in this period: 2 (2 text)." in started
    assert "1 ad has no known first day" in started
    assert "Ads that began in this period: 2 (2 text)." in ask(**period)
    assert headlines(ask(**period)) == {"Before", "First", "Last", "Undated"}
    assert headlines(ask(shown="new", to=str(last))) == {"Before", "First", "Last"}
    assert headlines(ask(shown="new", **{"from": str(first)})) == {"First", "Last", "After"}
    assert headlines(ask(shown="new", advertiser=ADVERTISER, **period)) == {"First", "Last"}
    assert "period: 0." in ask(shown="new", advertiser="AR1", **period)
    assert "period: 0." in ask(shown="new", format="video", **period)
    assert "period: none found." in ask(shown="new", **{"from": "9999-12-31"})
    assert "period: at least 3 " in ask(shown="new", **{"from": str(first), "to": "9999-12-31"})
    assert "period: 0." in ask(shown="new", **{"from": "0001-01-01", "to": "0001-01-01"})


@pytest.mark.proof
def test_more_new_ads_than_are_listed_are_still_counted(site, assistant):
    store_shop(site, OAK, ["Tents"], days_ago=20)
    copy_ads(site, OAK, MAX_STARTED_ADS)

    answer = assistant.ask("list_ads", domain=OAK, shown="new", **{"from": "2020-01-01"})

    assert f"began in this period: {MAX_STARTED_ADS + 1:,} " in answer
    assert f"Only the {MAX_STARTED_ADS:,} that began last are listed" in answer


def store_edited_ad(site, headline):
    """Let the last of Oak's ads with a headline have had other words; return the expected note."""
    site.run(
        "UPDATE ad_content SET earlier = :earlier WHERE creative_id = (SELECT max(creative_id)"
        " FROM ad_content WHERE domain = :domain AND headline = :headline)",
        earlier=json.dumps([{"headline": "Sofas From £899", "until": NOW.isoformat()}]),
        domain=OAK,
        headline=headline,
    )
    return f"edited later (noticed on {day(archive_day(NOW))})"


@pytest.mark.proof
def test_the_words_of_an_edited_ad_are_not_dated_from_its_start(site, assistant):
    store_shop(site, OAK, ["Sofas From £699", "Sofas From £699", "Sofas From £799"])
    note = store_edited_ad(site, "Sofas From £699")

    answers = [assistant.ask("list_ads", domain=OAK), assistant.ask("search", query="sofas")]

    for answer in answers:
        [edited] = [line for line in answer.splitlines() if note in line]
        assert "£699" in edited
        assert "“Edited later” means" in answer


@pytest.mark.soak
def test_an_edit_is_not_lost_among_the_copies_of_a_large_domain(site, assistant):
    store_shop(site, OAK, ["Sofas From £699"])
    copy_ads(site, OAK, OVERVIEW_BATCH_SIZE)
    site.run("UPDATE domains SET ads = :ads", ads=OVERVIEW_BATCH_SIZE + 1)
    note = store_edited_ad(site, "Sofas From £699")

    assert note in assistant.ask("list_ads", domain=OAK, shown="all")
