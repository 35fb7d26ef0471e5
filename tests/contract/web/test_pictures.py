"""Pictures of ads come from our own host."""

import hashlib

import pytest

from tests.support.site import Site, a_fetch, an_ad
from web.http.responses import YEAR_SECONDS

BODY = b"RIFF....WEBPVP8 "


@pytest.mark.proof
def test_a_picture_is_sent_as_it_is_stored_and_kept_for_a_year(site: Site) -> None:
    digest = hashlib.sha256(BODY).digest()
    site.store(a_fetch(), ads=[an_ad(1)], count=1)
    site.say(an_ad(1), BODY)

    picture = site.visitor().get(f"/pictures/{digest.hex()}.webp")

    assert (picture.data, picture.mimetype) == (BODY, "image/webp")
    assert picture.headers["Cache-Control"] == f"public, max-age={YEAR_SECONDS}, immutable"
    assert picture.headers["X-Content-Type-Options"] == "nosniff"


def test_other_addresses_have_no_picture(site: Site) -> None:
    for name in ("00" * 32, "../../etc/passwd", "x", "AB" * 32):
        assert site.visitor().get(f"/pictures/{name}.webp").status_code == 404
