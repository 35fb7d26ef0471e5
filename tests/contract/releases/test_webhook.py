"""Programs get the same webhook as from release 0.5.0 for the same week. Keys may be added.

`0.5.0.webhook.json` is what that release posted. Sentences and links are for people and may change.
"""

import json
import re
from datetime import datetime
from http.server import HTTPServer
from ipaddress import ip_network
from pathlib import Path
from threading import Thread

from ppcfetch.news_kinds import Kind
from tests.contract.notifications.messages_rig import Reader, new_ad, says
from tests.contract.over_time.year.installation import Receiver
from tests.support.stored_events import store_event

RELEASED = Path(__file__).with_name("0.5.0.webhook.json")

_SOMEBODY_ELSE = """
INSERT INTO verdicts (domain, advertiser_id, verdict, set_by)
SELECT domain, advertiser_id, 'other', 1 FROM domain_advertisers WHERE advertiser_id = :id
"""
_FINDING = """
WITH alert AS (
    INSERT INTO brand_alerts (user_id, domain, words, searches, scan_after)
    VALUES (1, 'boots.example', '{Boots}', '{}', NULL) RETURNING id
)
INSERT INTO brand_findings (alert_id, target, named, found_at)
SELECT id, 'boots-outlet.example', 'Boots', now() FROM alert
"""


def a_week_passes(reader, webhook):
    """Somebody else starts an ad, advertisers come, return and go, a price falls, and ads go."""
    postgres, own = reader.postgres, new_ad(1, "Owner", 200)
    reseller, old_price = new_ad(2, "Summit Resale", 200), new_ad(3, "Owner", 200)
    leaving, away = new_ad(4, "Gull Media", 200, shown=35), new_ad(5, "Tern Ads", 200, shown=90)
    reader.checked("boots.example", 9, own, reseller, leaving, away)
    reader.checked("socks.example", 9, own, old_price)
    reader.checked("clogs.example", 9, *(new_ad(one, "Clogs", 90, shown=9) for one in (20, 21)))
    postgres.run(_SOMEBODY_ELSE, id=reseller.advertiser_id)
    reader.subscribed(webhook=webhook)

    new = new_ad(6, "Summit Resale"), new_ad(7, "Voucher Fox", 3), new_ad(5, "Tern Ads", 200)
    reader.checked("boots.example", 0, own, reseller, leaving, *new)
    reader.checked("socks.example", 0, own, old_price, new_ad(8, "Owner"), new_ad(9, "Owner"))
    reader.checked("clogs.example", 1)
    reader.checked("clogs.example", 0)
    reader.checked("laces.example", 0, new_ad(10, "Wren Trading", 200))
    for number, headline in {3: "Socks for £27", 8: "Socks for £21", 9: "Free Returns"}.items():
        says(postgres, headline, number)
    for kind, ads in (
        (Kind.WORDING_CHANGED, {"creative_ids": ["CR0008"], "old_creative_id": "CR0003"}),
        (Kind.WORDING_NEW, {"creative_ids": ["CR0009"]}),
    ):
        store_event(postgres.engine, "socks.example", kind, advertiser_id=own.advertiser_id, **ads)
    postgres.run(_FINDING)


def posted(postgres):
    with HTTPServer(("127.0.0.1", 0), Receiver) as server:
        server.received = []
        Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        reader = Reader(postgres, server.server_port)
        try:
            a_week_passes(reader, f"http://127.0.0.1:{server.server_port}/hook")
            reader.comes_due()
            assert reader.works(networks=[ip_network("127.0.0.1/32")]) == []
        finally:
            server.shutdown()
    [(_path, body)] = server.received
    return body


def values_in(found, path=""):
    """Return each value of a JSON document by its path, and the length of each list."""
    if isinstance(found, str) and re.fullmatch(r"[\d-]{10}T.*", found):
        return {path: type(datetime.fromisoformat(found))}
    if not isinstance(found, (dict, list)):
        return {path: type(found) if path.startswith(("/text", "/links")) else found}
    values = {path: len(found)} if isinstance(found, list) else {}
    for key, part in enumerate(found) if isinstance(found, list) else found.items():
        values |= values_in(part, f"{path}/{key}")
    return values


def test_a_webhook_has_all_that_the_release_posted(postgres):
    released, now = values_in(json.loads(RELEASED.read_bytes())), values_in(posted(postgres))

    assert {path: now.get(path, "missing") for path in released} == released
