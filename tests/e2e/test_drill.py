"""A drill with the original's settings reaches nobody, until one command makes it the real site."""

from contextlib import closing

import pytest

from tests.contract.database_rig import RealRig
from tests.contract.notifications.messages_rig import Reader, new_ad
from tests.contract.notifications.test_receivers import receiver
from tests.contract.operations.test_restore import OF_0_9_0, backup_of
from tests.contract.pages_rig import ad
from tests.e2e.loopback import ask
from tests.support.archives.sources import environment_for
from tests.support.servers.mail import mailbox
from tests.support.servers.raw_server import serving
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

READ, WANTED = "ads-30.example", "ads-40.example"
COPY = "This site is a copy"


def make_everything_due(url, webhook):
    """Leave a notification by mail and by webhook, a mail about an account, and an alarm."""
    with closing(RealRig(url)) as postgres:
        postgres.run("DELETE FROM subscriptions")
        postgres.run("SELECT nextval('users_id_seq')")  # The reader takes the first ID.
        reader = Reader(postgres, port=1)
        reader.checked(READ, 10, ad(1))
        reader.subscribed()
        reader.subscribed(webhook=webhook)
        reader.checked(READ, 0, ad(1), new_ad(2, "Rival"))
        assert reader.comes_due() == 2
        postgres.run("INSERT INTO account_mail (email, is_new) VALUES ('new@mail.example', true)")
        postgres.run("INSERT INTO facts VALUES ('last backup', '2020-01-01')")


@pytest.mark.parametrize(("release", "source"), [("this", "serpapi"), ("0.9.0", "google")])
def test_nothing_leaves_a_drill_until_it_goes_live(deployment, databases, release, source):
    content = OF_0_9_0 if release == "0.9.0" else backup_of(deployment.database)
    (deployment.folder / "ads.backup").write_bytes(content)
    deployment.database = databases.empty()
    assert COPY in deployment.run("restore", "--drill", "ads.backup")[1]
    deployment.run("db", "kind", "real")
    asked = []
    with receiver() as (url, received), mailbox() as box, serving(asked.append) as archive:
        make_everything_due(deployment.database, f"{url}/news")
        deployment.settings |= environment_for(source, archive.address) | {
            "PPCFETCH_WEBHOOK_NETWORKS": "127.0.0.1",
            "PPCFETCH_ALARM_URL": f"{url}/alarms",
            "PPCFETCH_ALARM_MAIL": "night@mail.example",
            "PPCFETCH_MAIL_URL": f"smtp://127.0.0.1:{box.port}",
            "PPCFETCH_MAIL_FROM": "ads@agency.example",
            "PPCFETCH_SITE_URL": "http://127.0.0.1",
        }
        deployment.ask(WANTED)
        workers = [deployment.start_worker(pool) for pool in ("bulk", "interactive")]
        deployment.start_site()
        turns = set()

        def has_tried_to_post_twice():
            query = "SELECT expires_at FROM turns WHERE name = 'alarm news' AND expires_at < now()"
            turns.update(row["expires_at"] for row in deployment.query(query))
            return len(turns) > 1

        wait_until(has_tried_to_post_twice, describe="a whole sweep has passed")

        assert COPY in ask(f"{deployment.site}/login").text
        assert [worker.events("lease.taken") for worker in workers] == [[], []]
        assert (received, box.mails, asked) == ([], [], [])
        assert deployment.query("SELECT 1 FROM spending") == []

        assert deployment.run("db", "go-live")[0] == 0
        wait_until(lambda: received, describe="an alarm has arrived")
        wait_until(lambda: ask(f"{deployment.site}/login").status_code == 503, describe="it closes")
        assert [worker.events("lease.taken") for worker in workers] == [[], []]
        assert {path for path, _ in received} == {"/alarms"}
        assert set(box.recipients) <= {"night@mail.example"}
        assert deployment.run("db", "dismiss-restore", "--keep")[0] == 0
        wait_until(
            lambda: asked and {path for path, _ in received} == {"/news", "/alarms"},
            describe="both webhooks and the source have been reached",
        )
        wait_until(lambda: len(set(box.recipients)) == 3, describe="each kind of mail has arrived")
        wait_until(lambda: COPY not in ask(f"{deployment.site}/login").text, describe="it is real")
