"""A download is passed on piece by piece, whoever asks for it."""

import pytest

from tests.support.site import ADDRESS, a_fetch, an_ad


@pytest.mark.parametrize("who", ["visitor", "signed_in"])
def test_nothing_measures_a_download_before_it_is_sent(site, who):
    site.store(a_fetch(), ads=[an_ad(number) for number in range(3)])

    response = getattr(site, who)().get(f"{ADDRESS}/ads.jsonl")

    assert response.text.count("\n") == 3
    assert not {"ETag", "Content-Length"} & set(response.headers.keys())
