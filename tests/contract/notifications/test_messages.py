"""Messages on the real database, received by a real mail server."""

import json
import re
from contextlib import closing
from datetime import timedelta
from email.message import EmailMessage
from ipaddress import ip_network

import pytest
from sqlalchemy import text as sql

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.audit import AuditAction, OperatorAction
from ppcfetch.infrastructure.redis.connections import connect
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.lists.lists import Lists
from ppcfetch.notifications.frequency import Frequency
from ppcfetch.notifications.subscriptions import SubscriptionOptions, Subscriptions
from ppcfetch.operations.hidden_names import hide_name
from ppcfetch.queue.redis.stream import RedisPublisher
from tests.contract.database_rig import RealRig
from tests.contract.notifications.messages_rig import DAY, SITE, Dying, Reader, new_ad, says
from tests.support.servers.mail import Mailbox
from tests.support.servers.raw_server import Connection, serving

pytestmark = pytest.mark.proof

SHOP = "shop.example"
WAITING = "SELECT due_at - now() AS wait FROM jobs WHERE state = 'queued'"


def body(mail: EmailMessage, kind: str = "plain") -> str:
    part = mail.get_body((kind,))
    assert part is not None
    return str(part.get_content()).replace("\r\n", "\n")


@pytest.mark.quick
def test_the_weekly_message_has_the_right_three_names(reader: Reader, box: Mailbox) -> None:
    own = new_ad(1, "Bluebird Outdoor Ltd", 200)
    quiet = new_ad(2, "Gearfinder & Co", 200, shown=34)
    lamps, quill = new_ad(3, "Harbour Lamps", 100), new_ad(4, "Quill", 100)
    for domain, ads in (("bluebird", [own, quiet]), ("lamps", [lamps]), ("quill", [quill])):
        reader.checked(f"{domain}.example", 9, *ads)
    strange = [new_ad(number, "Summit <b>Resale", 4) for number in range(10, 24)]
    reader.checked("bluebird.example", 1, own, quiet, *strange)
    reader.checked("lamps.example", 1, lamps, new_ad(30, "Meridian Reisen AG"))
    reader.checked("quill.example", 1, quill)
    says(reader.postgres, "Jackets Up to 60% Off", *range(10, 24))
    reader.subscribed()

    assert reader.comes_due() == 1
    assert reader.works() == []

    (mail,) = box.mails
    text, html = body(mail), body(mail, "html")
    names = ["Summit <b>Resale, has run 14", "Reisen AG, has run 1", "Gearfinder & Co was last"]
    assert mail["Subject"].startswith("A new advertiser, Summit <b>Resale, has run 14 ads for blue")
    assert mail["Subject"].endswith(", plus 2 more updates")
    assert [text.count(name) for name in names] == [1, 1, 1]
    assert sorted(names, key=text.index) == names
    assert text.startswith("A new advertiser, ")
    assert "    Jackets Up to 60% Off\n    Only while stocks last!" in text
    assert not any(known in text + html for known in ("Bluebird Outdoor", "Harbour", "Quill"))
    assert "other domain" not in text
    assert "Summit &lt;b&gt;Resale" in html
    assert "<img" not in html
    assert mail["List-Unsubscribe"].strip("<>") in text
    assert mail["List-Unsubscribe-Post"] == "List-Unsubscribe=One-Click"


@pytest.mark.soak
def test_nothing_is_told_twice_and_nothing_is_lost(reader: Reader, box: Mailbox) -> None:
    """Also when nothing was new, the server was down for a day, or a message was given up."""
    first, *later = [new_ad(number, f"Company {number}") for number in range(5)]
    reader.checked(SHOP, 9, first)
    reader.subscribed(days_ago=8)

    reader.comes_due()
    assert reader.works() == []  # nothing is new
    assert box.mails == []

    reader.checked(SHOP, 0, first, *later[:1])
    box.refusal = "451 down"
    reader.comes_due()
    assert "451 down" in reader.works()[0]
    assert "451 down" in str(reader.subscription.problem)
    reader.checked(SHOP, 0, first, *later[:2])
    assert reader.comes_due() == 0  # one message is on its way
    box.refusal = ""
    assert reader.works() == []
    assert reader.comes_due() == 1
    assert reader.works() == []

    reader.checked(SHOP, 0, first, *later[:3])
    reader.comes_due()
    box.refusal = "550 no such person"
    assert reader.works() == []
    assert "550 no such person" in str(reader.subscription.problem)
    assert reader.comes_due() == 0  # it is paused
    reader.subscriptions.resume(reader.person, reader.subscription.id)
    reader.checked(SHOP, 0, first, *later)
    box.refusal = ""
    reader.comes_due()
    assert reader.works() == []

    told = [{name for name in range(5) if f"Company {name}" in body(mail)} for mail in box.mails]
    assert told == [{1}, {2}, {3, 4}]
    assert reader.subscription.problem is None


def test_a_webhook_gets_text_for_chats_and_data_for_programs(reader: Reader) -> None:
    received: list[bytes] = []

    def receive(connection: Connection) -> None:
        received.append(connection.request())
        connection.send(b"HTTP/1.1 204 No Content\r\n\r\n")

    reader.checked(SHOP, 9, new_ad(1, "Company 1"))
    reader.checked(SHOP, 1, new_ad(1, "Company 1"), new_ad(2, "<!channel> Deals"))
    with serving(receive) as server:
        reader.subscribed(webhook=server.address)
        reader.comes_due()
        assert reader.works(networks=[ip_network("127.0.0.0/8")]) == []
        reader.subscriptions.test(1, reader.subscription.id)
        assert reader.works() == []  # now its network is not allowed

    [request] = received
    message = json.loads(request.partition(b"\r\n\r\n")[2])
    [news] = message["domains"]
    assert "‹!channel› Deals, has run 1 ad for " in message["text"]
    assert message["links"][0]["url"].startswith(f"{SITE}/domains/{SHOP}?advertiser=AR")
    assert (news["domain"], news["new_ads"]) == (SHOP, 1)
    assert news["new_advertisers"][0]["name"] == "<!channel> Deals"
    assert "not a public https" in str(reader.subscription.problem)


def test_a_new_address_gets_the_news_that_a_deleted_webhook_has_missed(reader: Reader) -> None:
    received: list[bytes] = []

    def receive(connection: Connection) -> None:
        received.append(connection.request())
        status = b"410 Gone" if received[-1].startswith(b"POST /old") else b"204 No Content"
        connection.send(b"HTTP/1.1 " + status + b"\r\n\r\n")

    def send_due() -> None:
        reader.comes_due()
        assert reader.works(networks=[ip_network("127.0.0.0/8")]) == []

    reader.checked(SHOP, 9, new_ad(1, "Company 1"))
    reader.checked(SHOP, 1, new_ad(1, "Company 1"), new_ad(2, "Summit Resale"))
    with serving(receive) as server:
        old = reader.subscribed(webhook=f"{server.address}/old")
        send_due()
        assert reader.subscription.next_at is None

        reader.subscriptions.change(1, old.id, old.choice, f"{server.address}/new")
        send_due()

    assert received[-1].startswith(b"POST /new")
    assert b"Summit Resale" in received[-1]
    assert (reader.subscription.secret, reader.subscription.problem) == (old.secret, None)


def waiting_messages(reader):
    return reader.postgres.run(
        "SELECT due_at <= clock_timestamp() AS is_due, attempts, checkpoint ->> 'id' AS message_id"
        " FROM jobs WHERE kind = 'message' AND state = 'queued'"
    )


@pytest.mark.quick
def test_a_new_address_is_tried_at_once_and_without_the_old_error(reader):
    received, loopback = [], [ip_network("127.0.0.0/8")]

    def receive(connection):
        received.append(connection.request())
        status = b"503 Down" if received[-1].startswith(b"POST /old") else b"204 No Content"
        connection.send(b"HTTP/1.1 " + status + b"\r\nRetry-After: 3000\r\n\r\n")

    reader.checked(SHOP, 9, new_ad(1, "Company 1"))
    reader.checked(SHOP, 0, new_ad(1, "Company 1"), new_ad(2, "Summit Resale"))
    with serving(receive) as server:
        old = reader.subscribed(webhook=f"{server.address}/old")
        reader.comes_due()
        assert "503" in reader.works(networks=loopback)[0]
        [retry] = waiting_messages(reader)
        reader.subscriptions.change(1, old.id, old.choice, old.address)
        assert (waiting_messages(reader), retry.is_due) == ([retry], False)

        reader.subscriptions.change(1, old.id, old.choice, f"{server.address}/new")

        assert waiting_messages(reader) == [(True, 0, retry.message_id)]
        assert reader.subscription.problem is None
        assert reader.works(networks=loopback) == []
    assert received[-1].startswith(b"POST /new")
    assert b"Summit Resale" in received[-1]


def test_a_new_e_mail_address_is_tried_at_once_and_without_the_old_error(reader, box, commands):
    reader.subscribed(days_ago=8)
    reader.checked(SHOP, 0, new_ad(1, "Company 1"))
    box.refusal = "452 the mailbox is full"
    reader.comes_due()
    assert "452" in reader.works()[0]

    commands.run("user", "address", reader.subscription.address, "new@mail.example")

    assert [(job.is_due, job.attempts) for job in waiting_messages(reader)] == [(True, 0)]
    assert reader.subscription.problem is None


def test_a_retry_gives_one_client_s_channel_no_news_that_was_written_for_another_list(reader):
    received = []

    def receive(connection):
        received.append(connection.request())
        status = b"503 Away" if received[-1].startswith(b"POST /old") else b"204 No Content"
        connection.send(b"HTTP/1.1 " + status + b"\r\n\r\n")

    for number, domain in enumerate((SHOP, "other-client.example"), start=1):
        reader.checked(domain, 9, new_ad(number, "Company"))
        reader.checked(domain, 1, new_ad(number, "Company"), new_ad(10 + number, "Summit Resale"))
    engine, loopback = reader.postgres.engine, [ip_network("127.0.0.0/8")]
    shop_only = SubscriptionOptions(Lists(engine, engine).create(1, "Shop", [DomainName(SHOP)]))
    with serving(receive) as server:
        old = reader.subscribed(webhook=f"{server.address}/old")
        reader.comes_due()
        assert reader.works(networks=loopback) != []

        reader.subscriptions.change(1, old.id, shop_only, f"{server.address}/new")
        assert reader.works(networks=loopback) == []

    refused, delivered = received
    assert (b"other-client" in refused, b"other-client" in delivered) == (True, False)
    assert SHOP.encode() in delivered


@pytest.mark.soak
def test_a_webhook_gets_its_message_after_an_outage_of_a_day(reader: Reader) -> None:
    answers: list[tuple[bytes, bytes]] = []
    outage = DAY

    def receive(connection: Connection) -> None:
        sent = re.search(rb"webhook-id: (\S+)", connection.request(), re.IGNORECASE)
        assert sent is not None
        status = b"503 Away" if outage > timedelta() else b"204 No Content"
        answers.append((sent[1], status))
        connection.send(b"HTTP/1.1 " + status + b"\r\n\r\n")

    reader.checked(SHOP, 9, new_ad(1, "Company 1"))
    reader.checked(SHOP, 1, new_ad(1, "Company 1"), new_ad(2, "Company 2"))
    with serving(receive) as server:
        reader.subscribed(webhook=server.address)
        reader.comes_due()
        while reader.works(networks=[ip_network("127.0.0.0/8")]):
            [job] = reader.postgres.run(WAITING)
            outage -= job.wait

    *refused, accepted = answers
    assert (len(refused) > 20, accepted[1]) == (True, b"204 No Content")
    assert len({message_id for message_id, _ in answers}) == 1
    assert reader.subscription.problem is None


def test_a_message_is_doubled_under_the_same_id_if_the_process_dies_after_sending(
    reader: Reader, box: Mailbox
) -> None:
    reader.checked(SHOP, 9, new_ad(1, "Company"))
    reader.subscribed(SubscriptionOptions(even_if_nothing=True))
    reader.comes_due()

    assert reader.works(Dying.of(reader)) == ["the process has died"]
    assert reader.works() == []
    assert reader.works() == []

    first, second = box.mails
    assert first["Message-ID"] == second["Message-ID"]
    assert body(first) == body(second)
    assert body(first).startswith("The domain you follow was not checked.")


def test_an_event_that_is_committed_after_a_later_one_is_told_once(reader, box) -> None:
    slow, fast = new_ad(1, "Slow", 100), new_ad(2, "Fast", 100)
    reader.checked(SHOP, 9, slow, fast)
    reader.subscribed()
    insert = (
        "INSERT INTO events (domain, kind, fetch_id, day, advertiser_id)"
        " VALUES (:domain, 'advertiser_quiet', 1, current_date, :advertiser)"
    )
    with reader.postgres.engine.begin() as ending:
        ending.execute(sql(insert), {"domain": SHOP, "advertiser": slow.advertiser_id})
        reader.postgres.run(insert, domain=SHOP, advertiser=fast.advertiser_id)
        reader.comes_due()
        assert reader.works() == []
    for _ in range(2):
        reader.comes_due()
        assert reader.works() == []

    told = [re.findall("Slow|Fast", body(mail)) for mail in box.mails]
    assert told == [["Fast"], ["Slow"]]


def test_at_once_means_after_a_check_whose_ads_have_been_read(
    reader: Reader, box: Mailbox, postgres: RealRig
) -> None:
    reader.checked(SHOP, 9, new_ad(1, "Company 1"))
    reader.subscribed(SubscriptionOptions(frequency=Frequency.AT_ONCE))
    assert reader.comes_due() == 0  # no check since then

    reader.checked(SHOP, 0, new_ad(1, "Company 1"), new_ad(2, "Company 2"))
    postgres.run(
        "INSERT INTO jobs (kind, pool, subject, requester, task) VALUES"
        " ('previews', 'bulk', :shop, 'x', '{}')",
        shop=SHOP,
    )
    assert reader.comes_due() == 0
    postgres.run("DELETE FROM jobs WHERE kind = 'previews'")
    assert reader.comes_due() == 1
    assert reader.works() == []
    assert reader.comes_due() == 0
    assert len(box.mails) == 1


@pytest.mark.parametrize("ending", ["pause", "delete", "stop"])
def test_nothing_is_sent_after_the_person_has_stopped_it(
    ending: str, reader: Reader, box: Mailbox
) -> None:
    subscription = reader.subscribed(SubscriptionOptions(even_if_nothing=True))
    reader.checked(SHOP, 1, new_ad(1, "Company"))
    reader.comes_due()

    if ending == "stop":
        reader.subscriptions.stop(subscription.stop_token)
    else:
        getattr(reader.subscriptions, ending)(1, subscription.id)

    assert reader.works() == []
    assert reader.comes_due() == 0
    assert box.mails == []


@pytest.mark.quick
def test_a_test_message_waits_for_the_next_sweep_while_redis_is_away(
    reader: Reader, box: Mailbox, tmp_path
) -> None:
    with closing(connect(f"unix://{tmp_path}/none", block=timedelta(seconds=1))) as redis:
        publisher = RedisPublisher(redis.general, Keys())
        Subscriptions(reader.postgres.engine, publisher, window=8).test(1, reader.subscribed().id)

    assert reader.works() == []
    assert len(box.mails) == 1


def test_a_test_message_changes_nothing_and_says_at_once_what_is_wrong(
    reader: Reader, box: Mailbox
) -> None:
    before = reader.subscribed(days_ago=0.5)
    reader.checked(SHOP, 9, new_ad(1, "Company 1"))
    reader.checked(SHOP, 2, new_ad(1, "Company 1"), new_ad(2, "Company 2", 3))

    reader.subscriptions.test(1, before.id)
    box.refusal = "451 down"
    assert reader.works() == []
    assert "451 down" in str(reader.subscription.problem)
    box.refusal = ""
    reader.subscriptions.test(1, before.id)
    assert reader.works() == []

    (mail,) = box.mails
    assert "Company 2" in body(mail)
    assert reader.subscription.problem is None
    assert reader.subscription.notified_until - before.notified_until < DAY / 100


def test_a_test_message_says_so_first_in_an_e_mail_a_chat_and_a_payload(reader, box):
    received = []

    def receive(connection):
        received.append(json.loads(connection.request().partition(b"\r\n\r\n")[2]))
        connection.send(b"HTTP/1.1 204 No Content\r\n\r\n")

    reader.checked(SHOP, 9, new_ad(1, "Company 1"))
    reader.checked(SHOP, 2, new_ad(1, "Company 1"), new_ad(2, "Company 2", 3))
    with serving(receive) as server:
        for webhook in (None, f"{server.address}#slack", server.address):
            reader.subscriptions.test(1, reader.subscribed(webhook=webhook).id)
        reader.comes_due()  # Waits for the tests.
        reader.works(networks=[ip_network("127.0.0.0/8")])
        reader.comes_due()
        reader.works(networks=[ip_network("127.0.0.0/8")])

    test_mail, real_mail = box.mails
    assert test_mail["Subject"].startswith("[Test] ")
    assert body(test_mail).startswith("[Test] ")
    assert "[Test]" in test_mail.get_body(("html",)).get_content().partition("<body")[2]
    assert "Test" not in real_mail["Subject"] + body(real_mail)
    assert ["Test" in message["text"][:7] for message in received] == [True, True, False, False]
    assert [message.get("is_test") for message in received] == [None, True, None, False]


def test_a_name_that_is_hidden_during_an_outage_is_not_sent_after_it(reader, box):
    person = new_ad(1, "Pat Doe")
    reader.subscribed(days_ago=8)
    reader.checked(SHOP, 0, person)
    box.refusal = "451 down"
    reader.comes_due()
    assert "451 down" in reader.works()[0]

    action = OperatorAction("root", AuditAction.HIDE_NAME)
    hide_name(reader.postgres.engine, person.advertiser_id, action, hidden=True)
    box.refusal = ""
    reader.works()

    (mail,) = box.mails
    assert f"{person.advertiser_id}," in body(mail)
    assert "Doe" not in body(mail)


def test_a_hidden_name_leaves_the_notes_of_all_who_follow_its_advertiser(reader, box):
    person = new_ad(1, "Pat Doe")
    reader.checked(SHOP, 9, person, watched=False)
    reader.postgres.lists.create(reader.person, "People", [DomainName(person.advertiser_id)])
    reader.postgres.run("UPDATE lists SET refresh_every = '1 day'")
    reader.subscribed(SubscriptionOptions(even_if_nothing=True))
    box.refusal = "451 down"
    reader.comes_due()
    reader.works()
    assert reader.postgres.run("SELECT FROM jobs WHERE CAST(checkpoint AS text) ~ 'Doe'")

    action = OperatorAction("root", AuditAction.HIDE_NAME)
    hide_name(reader.postgres.engine, person.advertiser_id, action, hidden=True)
    box.refusal = ""
    reader.works()

    (mail,) = box.mails
    assert "Doe" not in body(mail)
