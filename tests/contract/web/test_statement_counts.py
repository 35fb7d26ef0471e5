"""Each main page sends a limited number of SQL statements, however many rivals a list has.

The limits guard speed without a clock. Lower a limit when its page needs fewer statements.
"""

from datetime import timedelta
from traceback import walk_stack

from bs4 import BeautifulSoup
from sqlalchemy import Engine, event

from ppcfetch.brand_alerts.maintenance import update_alerts
from ppcfetch.events.activity import count_queued
from tests.contract.pages_rig import ad, fetched
from tests.support.past import ago
from tests.support.rivals import (
    SHOPS,
    recent_week,
    store_rival_list,
    store_rivals,
    watch_shops,
)
from tests.support.site import ADA
from web.domain_page.cache import PageCache
from web.http.origin import update_config

LAUNCHER = SHOPS[3]
# Each page has its address, its limit, and what it must show.
PAGES_OF_A_VISITOR = {
    "the start page": ("/", 24, ("#busiest", "#latest")),
    "a domain": (f"/domains/{LAUNCHER}", 29, (".levels", "#payers", "#latest", "#ads")),
}
PAGES_OF_A_USER = {
    "a domain, signed in": (f"/domains/{LAUNCHER}", 40, (".levels", "#payers", "#latest", "#ads")),
    "the inbox": ("/", 64, ("#list-4", "#trends", "#watched")),
    "a search": ("/search?q=sofa", 25, (".ads", "#archive")),
}
PAGES_OF_A_LIST = {
    "a list": ("/lists/{list}", 80, (".timelines", ".move", ".offers del", "#payers", "#saved")),
    "its report": (
        "/lists/{list}/report",
        80,
        ("#comparison", "#changes", "#offers", "#mentions"),
    ),
    "a week's file": ("/lists/{list}/domains.csv?{week}", 37, ("cut a price",)),
    "a week in the API": ("/api/v1/lists/{list}?{week}", 37, ("cut a price",)),
}
MORE_FOR_20_RIVALS = {"its report": 1}
"""A report shows only its first rivals in detail, and selects the others' changes separately."""


def store_agency(site):
    """Store lists of 4 and of 20 rivals. Both have every kind of rival.

    Two rivals change prices, and one launches ads and names the client. The others have one unread
    ad each, which is quick to store.
    """
    owner = {"advertiser_id": f"AR{91:020}", "advertiser_name": "Shopd Ltd"}
    reseller = {"advertiser_id": f"AR{92:020}", "advertiser_name": "Summit Resale"}
    launch = [ad(n, first_shown=ago(8), last_shown=ago(0), **owner) for n in range(25)]
    steady = ad(25, first_shown=ago(400), last_shown=ago(0), **owner)
    resold = ad(26, first_shown=ago(6), last_shown=ago(0), **reseller)
    fetched(site.engine, *launch, steady, resold, domain=LAUNCHER)
    site.say(launch[0], domain=LAUNCHER, headline="Big Sale: 40% Off")
    site.say(steady, domain=LAUNCHER, headline="Cheaper Than Shopa")
    store_rivals(site, 2, products_each=8)
    for number, domain in enumerate(SHOPS[4:21], 100):
        payer = {"advertiser_id": f"AR{number:020}", "advertiser_name": f"{domain[:5]} Ltd"}
        fetched(
            site.engine, ad(number, first_shown=ago(9), last_shown=ago(0), **payer), domain=domain
        )
    count_queued(site.engine, timedelta(minutes=1))
    for rivals in (4, 20):
        store_rival_list(site, rivals)
    watch_shops(site, 4)
    site.run(
        "INSERT INTO saved_ads (list_id, domain, advertiser_id, creative_id, user_id)"
        " SELECT id, :domain, :advertiser, :creative, user_id FROM lists",
        domain=LAUNCHER,
        advertiser=steady.advertiser_id,
        creative=steady.creative_id,
    )
    site.run("UPDATE ad_content SET search = to_tsvector('simple', headline)")
    update_alerts(site.engine, timedelta(minutes=1), searches_names=False)


def count_statements(site, browser, address, parts, *, headers=None):
    """Open a page of which nothing is cached, check its parts, and count its statements."""
    site.app.extensions["ppcfetch.pages"] = PageCache(site.services.catalogue)
    sent = []

    def note(_connection, _cursor, statement, *_rest):
        # The site reads its configuration every few seconds, during whichever request comes next.
        if all(frame.f_code is not update_config.__code__ for frame, _line in walk_stack(None)):
            sent.append(statement)

    event.listen(Engine, "before_cursor_execute", note)
    try:
        response = browser.get(address, headers=headers)
    finally:
        event.remove(Engine, "before_cursor_execute", note)

    assert response.status_code == 200, address
    if response.mimetype == "text/html":
        page = BeautifulSoup(response.text, "lxml")
        missing = [part for part in parts if not page.select_one(part)]
    else:
        missing = [part for part in parts if part not in response.text]
    assert missing == [], address
    return len(sent)


def test_the_statements_of_each_main_page(site):
    store_agency(site)
    visitor, ada = site.visitor(), site.signed_in()
    key = site.services.keys.create(ADA.id, "counting", may_request=False)

    over = {}
    for browser, pages in ((visitor, PAGES_OF_A_VISITOR), (ada, PAGES_OF_A_USER)):
        for name, (address, limit, parts) in pages.items():
            count = count_statements(site, browser, address, parts)
            if count > limit:
                over[name] = f"{count} statements; the limit is {limit}"
    for name, (template, limit, parts) in PAGES_OF_A_LIST.items():
        headers = {"Authorization": f"Bearer {key}"} if template.startswith("/api/") else {}
        short, long = (template.format(list=rivals, week=recent_week()) for rivals in (4, 20))
        few = count_statements(site, ada, short, parts, headers=headers)
        many = count_statements(site, ada, long, parts, headers=headers)
        if few > limit or many > few + MORE_FOR_20_RIVALS.get(name, 0):
            over[name] = f"{few} statements for 4 rivals, {many} for 20; the limit is {limit}"
    assert over == {}
