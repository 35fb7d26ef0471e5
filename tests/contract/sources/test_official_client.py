"""SerpApi's own client reads the emulator, so that it does not only share the product's beliefs."""

import pytest
import serpapi
from requests.adapters import HTTPAdapter

from tests.support.archives.sources import KEY, set_plan

LISTING = {"engine": "google_ads_transparency_center", "text": "ads-150.example", "num": 100}


class ToEmulator(HTTPAdapter):
    """Sends every request to the emulator: the links to next pages name SerpApi's own host."""

    def __init__(self, url):
        super().__init__()
        self.url = url

    def send(self, request, *arguments, **options):
        request.url = self.url + request.path_url
        return super().send(request, *arguments, **options)


@pytest.fixture
def client(server):
    client = serpapi.Client(api_key=KEY)
    client.BASE_DOMAIN = server.url
    with client.session as session:
        session.trust_env = False
        for scheme in ("http://", "https://"):
            session.mount(scheme, ToEmulator(server.url))
        yield client


def test_it_reads_a_list_its_second_page_and_the_account(server, client):
    set_plan(server, per_month=250)

    pages = list(client.search(**LISTING).yield_pages())
    account = client.account()

    assert [len(page["ad_creatives"]) for page in pages] == [100, 50]
    assert len({ad["ad_creative_id"] for page in pages for ad in page["ad_creatives"]}) == 150
    assert (account["searches_per_month"], account["total_searches_left"]) == (250, 248)


@pytest.mark.parametrize(
    ("plan", "more", "status", "words"),
    [
        ({"left": 0}, {}, 429, "run out of searches"),
        ({"key": "another"}, {}, 401, "Invalid API key"),
        ({}, {"num": 101}, 400, "num"),
    ],
)
def test_it_reads_an_error(server, client, *, plan, more, status, words):
    set_plan(server, **plan)

    with pytest.raises(serpapi.HTTPError) as refusal:
        client.search(**LISTING | more)

    assert refusal.value.status_code == status
    assert words in refusal.value.error
