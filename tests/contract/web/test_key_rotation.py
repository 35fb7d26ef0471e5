"""A form that is open while the secret key changes."""

from tests.support.site import SITE, token_in
from web.http.visitor import cookie_name


def test_it_is_accepted_for_as_long_as_the_old_key_is_named(site):
    before = site.signed_in()
    form = {"csrf_token": token_in(before.get("/account").text)}
    session = before.get_cookie(cookie_name(https=False))

    def send(**keys):
        after = site.variant(secret_key="n" * 32, **keys).visitor()
        after.set_cookie(session.key, session.value)
        return after.post("/logout", data=form).status_code

    assert send(previous_secret_key="o" * 32) == 400
    assert send(previous_secret_key=SITE.secret_key) == 303
