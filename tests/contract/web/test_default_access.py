"""Only the demo is open to strangers, unless a setting says otherwise."""

import re

import pytest

from ppcfetch.settings import Settings
from tests.support.site import ADDRESS, PASSWORD, a_fetch, an_ad, send
from tests.support.source import ROOT
from web import create_app
from web.config import build_site_config

pytestmark = pytest.mark.proof

DEMO = {"archive_url": "http://archive:8100"}
READ, BROWSE, REGISTER = "read a domain's page", "list the domains", "register"


@pytest.fixture
def stranger_may(site, tmp_path):
    """Return a function that starts the site with some settings, and tries what a stranger can."""
    site.store(a_fetch(), ads=[an_ad(1)], count=1)

    def try_everything(settings, stored_ads=None):
        if stored_ads:
            site.run("INSERT INTO facts VALUES ('kind of ads', :kind)", kind=stored_ads)
        chosen = Settings(_env_file=None, data_dir=tmp_path, secret_key="x" * 32, **settings)
        app = create_app(site.services, build_site_config(chosen, "memory://"), follows_origin=True)
        stranger = app.test_client()
        responses = {READ: stranger.get(ADDRESS), BROWSE: stranger.get("/sitemap.xml")}
        allowed = {action for action, response in responses.items() if response.status_code == 200}
        send(stranger, "/register", "/login", email="eve@mail.example", password=PASSWORD)
        if site.run("SELECT id FROM users WHERE email = 'eve@mail.example'"):
            allowed.add(REGISTER)
        return allowed

    return try_everything


@pytest.mark.parametrize("stored_ads", [None, "invented"])
def test_the_demo_is_open(stranger_may, stored_ads):
    assert stranger_may(DEMO, stored_ads) == {READ, BROWSE, REGISTER}


@pytest.mark.quick_cases("searchapi")
@pytest.mark.parametrize("source", ["google", "serpapi", "searchapi"])
def test_a_site_with_a_real_source_is_closed_from_its_first_start(stranger_may, source):
    assert stranger_may({"source": source}) == set()


@pytest.mark.parametrize("address", ["https://relay.example", "http://127.0.0.1:8100"])
def test_an_archive_that_is_named_only_by_its_url_may_relay_real_ads(stranger_may, address):
    assert stranger_may({"archive_url": address}, "invented") == set()


@pytest.mark.parametrize("declared", [{"source": "emulator"}, {"archive_emulated": True}])
def test_an_emulator_that_the_settings_declare_is_open(stranger_may, declared):
    settings = {"archive_url": "http://127.0.0.1:8100"} | declared
    assert stranger_may(settings, "invented") == {READ, BROWSE, REGISTER}


def test_real_ads_that_were_restored_without_their_settings_are_closed(stranger_may):
    assert stranger_may(DEMO, "real") == set()


def test_the_demos_defaults_open_nothing_until_the_kind_of_ads_is_known(site, stranger_may):
    site.run("ALTER TABLE facts RENAME TO unreadable_facts")
    try:
        assert stranger_may(DEMO) == set()
    finally:
        site.run("ALTER TABLE unreadable_facts RENAME TO facts")


@pytest.mark.parametrize("source", [DEMO, {"source": "google"}])
@pytest.mark.parametrize(
    ("settings", "allowed"),
    [
        ({"readers": "everyone"}, {READ}),
        ({"registration": "open"}, {REGISTER}),
        ({"public": True}, {READ, BROWSE}),
        ({"public": True, "readers": "signed-in"}, set()),
    ],
)
def test_a_setting_opens_only_what_it_names(stranger_may, source, settings, allowed):
    assert stranger_may(source | settings, "real") == allowed


def test_a_site_that_follows_the_manual_for_public_sites_is_open(stranger_may):
    manual = (ROOT / "docs/public-site.md").read_text()
    lines = re.findall(r"^PPCFETCH_(\w+)=(.*)$", manual, re.MULTILINE)
    settings = {name.lower(): value for name, value in lines}

    assert stranger_may({"source": "google"} | settings, "real") == {READ, BROWSE, REGISTER}
