"""Evidence outlives the ad in the archive, retention, and the person who marked its advertiser."""

from datetime import timedelta

import pytest

from ppcfetch.accounts.users import EmailAddress
from ppcfetch.ad_content.transcribe import transcribe_next
from ppcfetch.archive.content import AdContent, Words
from ppcfetch.brand_alerts.editing import AlertEditor
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotFound, PreviewGone, PreviewUnreadable
from ppcfetch.evidence.kept import MAX_KEPT_PICTURES
from ppcfetch.operations.alarms import Alarms, build_alarm_causes
from ppcfetch.operations.idleness import skippable_alarms
from ppcfetch.verdicts import Verdict
from tests.contract.ad_content.content_rig import DOMAIN, image, picture, script, text_ad
from tests.contract.database_rig import KEEPING, LEASE
from tests.contract.evidence.test_download import ADVERTISER, answer
from tests.contract.operations.test_retention_of_content import prune
from tests.support.evidence import rows_in
from tests.support.site import ADA, BOB, OPERATOR, send

pytestmark = pytest.mark.proof


def mark(site):
    form = {"advertiser": ADVERTISER, "verdict": "other"}
    send(site.signed_in(), f"/domains/{DOMAIN}/verdicts", "/account", **form)


def shows(content, version, shown):
    answer(content, script(1, version), shown)
    content.walked(text_ad(1, script(1, version)))
    content.read_all()


@pytest.mark.soak
def test_later_attempts_and_pruned_checks_change_no_content_and_no_time(
    content, postgres, download
):
    content.walked(text_ad(1))
    content.read_all()
    postgres.passes(KEEPING.checks + timedelta(days=1))
    [before] = rows_in(download())
    lasting = ("headline", "picture", "captured_at", "first_found_at")

    for version, shown in enumerate((PreviewUnreadable("?"), AdContent(), PreviewGone("gone")), 2):
        shows(content, version, shown)
    prune(postgres, room_for=1)

    [after] = rows_in(download())
    assert len(postgres.run("SELECT FROM fetches")) == 3
    assert [after[name] for name in lasting] == [before[name] for name in lasting]
    assert after["preview"] == "gone"
    assert "" < after["captured_at"] < after["preview_tried_at"]
    assert "" < after["first_found_at"] < after["last_found_at"]


def test_all_pictures_of_somebody_else_stay_until_the_verdict_goes(
    site, content, postgres, download
):
    shows(content, 1, AdContent(Words("Brand sale"), picture(11)))
    shows(content, 2, AdContent(Words("Sale", sitelinks=("Brand",)), picture(12)))
    shows(content, 3, AdContent(Words("Sale"), picture(12)))
    content.walked(text_ad(2), domain=ADVERTISER)
    content.walked(text_ad(3), text_ad(4, advertiser_id=f"AR{9:020}"), domain="other.example")
    content.read_all()
    mark(site)

    assert prune(postgres, room_for=0.1) == 0  # room for the one that is no evidence
    assert prune(postgres, room_for=0) == 1

    files = download()
    second, first = rows_in(files, "earlier.csv")
    assert (first["headline"], files[first["picture"]]) == ("Brand sale", picture(11).body)
    assert (second["sitelinks"], second["words_from"]) == ("Brand", "script")
    assert "" < first["captured_at"] <= first["replaced_at"]
    site.services.delete_user(EmailAddress.parse(ADA.email))
    assert prune(postgres, room_for=0) == 0
    site.services.verdicts.remove(DomainName(DOMAIN), ADVERTISER)
    assert prune(postgres, room_for=0) == 4


def test_one_account_keeps_a_limited_number_of_pictures(site, content, postgres):
    shows(content, 1, AdContent(Words("Brand sale"), picture(11)))
    site.run(
        "WITH added AS (INSERT INTO pictures (hash, body, width, height)"
        "  SELECT sha256(int8send(n)), 'x', 1, 1 FROM generate_series(1, :count) n RETURNING hash)"
        " INSERT INTO earlier_pictures SELECT :id, 'CR1', hash, NULL, now() FROM added",
        count=MAX_KEPT_PICTURES + 2,
        id=ADVERTISER,
    )
    page, verdicts = f"/advertisers/{ADVERTISER}/evidence", site.services.verdicts
    mark(site)
    assert "your verdicts already keep 10,000" in site.signed_in().get(page).text
    assert "unless you mark it" in site.signed_in(BOB).get(page).text

    verdicts.set(DomainName(DOMAIN), ADVERTISER, Verdict.OTHER, OPERATOR.id)
    assert prune(postgres, room_for=0) == 0
    assert "its pictures are kept" in site.signed_in().get(page).text
    verdicts.remove(DomainName(DOMAIN), ADVERTISER, OPERATOR.id)
    assert prune(postgres, room_for=0) == 3
    assert site.run("SELECT 1 FROM pictures WHERE hash = :first", first=picture(11).hash)


@pytest.mark.quick
def test_exact_words_stay_when_the_archive_turns_them_into_a_picture(content, postgres, download):
    shows(content, 1, AdContent(Words("Sale", sitelinks=("Brand",))))
    content.walked(text_ad(1, image(1)))
    content.read_all()

    transcribe_next(postgres.engine, lambda _picture: Words("Sale"))

    assert [row["sitelinks"] for row in rows_in(download(), "earlier.csv")] == ["Brand"]


@pytest.mark.soak
def test_a_copy_under_a_second_target_is_no_new_capture(content, postgres, download):
    content.walked(text_ad(1, image(1)), text_ad(2), domain=ADVERTISER)
    content.read_all()
    postgres.passes(timedelta(days=9))
    before = [row["captured_at"] for row in rows_in(download())]

    content.walked(text_ad(1, image(1)), text_ad(2))
    content.read_all()
    transcribe_next(postgres.engine, lambda _picture: Words("Sale", display_url="sh0p.example"))

    files = download()
    assert [row["captured_at"] for row in rows_in(files)] == before
    assert "earlier.csv" not in files


def test_evidence_beyond_the_limit_raises_an_alarm(site, content, postgres, commands):
    content.walked(text_ad(1))
    site.say(text_ad(1), bytes(2**20 + 1), domain=DOMAIN)

    def problem(limit):
        found = build_alarm_causes(
            postgres.engine, commands.redis.general, lease=LEASE, egresses=[], pictures_mb=limit
        )
        return found["evidence_large"]()

    assert problem(1) is None
    mark(site)
    assert "evidence_large" not in skippable_alarms(postgres.engine)
    assert problem(2) is None
    assert f"{ADVERTISER}, marked as somebody else for {DOMAIN}" in problem(1).message


@pytest.mark.soak
def test_a_worker_that_found_little_evidence_keeps_the_alarm_of_another(
    site, content, postgres, commands
):
    def alarms_of_a_worker():
        engine, name = postgres.engine, "evidence_large"
        found = build_alarm_causes(
            engine, commands.redis.general, lease=LEASE, egresses=[], pictures_mb=1
        )
        return Alarms(engine, {name: found[name]}, grace_period=LEASE * 0)

    content.walked(text_ad(1))
    site.say(text_ad(1), bytes(2**20 + 1), domain=DOMAIN)
    first, second = alarms_of_a_worker(), alarms_of_a_worker()
    first.watch()
    mark(site)

    second.watch()
    first.watch()

    assert [alarm.name for alarm in first.stored()] == ["evidence_large"]


def test_an_operator_removes_verdicts_that_no_page_shows(site, content, postgres, commands):
    shows(content, 1, AdContent(Words("Brand sale"), picture(11)))
    mark(site)
    [(ada,)] = site.run("SELECT set_by FROM verdicts")
    for brand, verdict in (("brand.example", Verdict.OTHER), ("ally.example", Verdict.PARTNER)):
        AlertEditor(site.engine).save(ada, DomainName(brand), "Brand", {ADVERTISER: verdict})
    site.services.delete_user(EmailAddress.parse(ADA.email))
    assert prune(postgres, room_for=0) == 0

    assert commands.json("unmark", ADVERTISER, "--reason", "disk")["removed"] == 2

    assert prune(postgres, room_for=0) == 1
    assert site.run("SELECT verdict FROM verdicts") == [("partner",)]
    assert len(site.run("SELECT 1 FROM audit WHERE right(reason, 4) = 'disk'")) == 2
    assert isinstance(commands.run("unmark", ADVERTISER).exception, NotFound)


@pytest.mark.ci_cases("False")
@pytest.mark.parametrize("has_verdict", [False, True])
def test_unmarking_also_frees_the_pictures_that_a_look_alike_domain_keeps(
    site, content, postgres, commands, *, has_verdict
):
    shows(content, 1, AdContent(Words("Brand sale"), picture(11)))
    site.signed_in()
    [(ada,)] = site.run("SELECT id FROM users WHERE email = :email", email=ADA.email)
    said = {ADVERTISER: Verdict.OTHER} if has_verdict else {}
    AlertEditor(site.engine).save(ada, DomainName("brand.example"), "Brand", said)
    site.run(
        "INSERT INTO brand_findings (alert_id, target, named, found_at, review)"
        " SELECT id, unnest(ARRAY[:paid, 'brand-help.example']), 'Brand', now(), 'other'"
        " FROM brand_alerts",
        paid=str(DOMAIN),
    )
    assert prune(postgres, room_for=0) == 0

    assert f"no longer marked: {DOMAIN}." in commands.run("unmark", ADVERTISER).output

    assert prune(postgres, room_for=0) == 1
    marked = site.run("SELECT target FROM brand_findings WHERE review = 'other'")
    assert marked == [("brand-help.example",)]
    assert site.run("SELECT reason FROM audit ORDER BY id")[-1][0].startswith(f"{DOMAIN}: other")


def test_hiding_a_name_keeps_the_countries(site, content, commands, download):
    name = text_ad(1).advertiser_name
    shows(content, 1, AdContent(Words("Sale", business=name)))
    shows(content, 2, AdContent(Words("Offer", business=name)))
    site.say_where(
        text_ad(1), '{"payer": "Jo Doe", "countries": {"DE": {"last_day": "2026-03-04"}}}'
    )
    assert rows_in(download())[0]["payer"] == "Jo Doe"

    assert commands.run("hide", ADVERTISER).exit_code == 0

    everything = b"".join(download().values()).decode()
    assert name not in everything
    assert "Jo Doe" not in everything + str(site.run("SELECT details FROM ad_details"))
    assert "Germany until 4 Mar 2026" in everything
