"""Whether a notification is sent, and what it opens with, as a table of examples."""

import pytest

from ppcfetch.notifications.frequency import Frequency
from ppcfetch.notifications.preparation import prepare_notification
from ppcfetch.notifications.subscriptions import SubscriptionOptions
from tests.contract.notifications.messages_rig import new_ad
from tests.contract.notifications.test_messages import SHOP
from tests.support.stoppages import stop_checks

pytestmark = pytest.mark.proof

OLD = new_ad(1, "Shop Ltd", 200)
RECEIVERS = {
    "weekly mail": (SubscriptionOptions(), None),
    "mail even if nothing": (SubscriptionOptions(even_if_nothing=True), None),
    "mail at once": (SubscriptionOptions(frequency=Frequency.AT_ONCE), None),
    "weekly chat": (SubscriptionOptions(), "https://chat.example/hook#slack"),
    "weekly JSON": (SubscriptionOptions(), "https://program.example/hook"),
}
NEW_ADS = {"new ad": new_ad(2, "Shop Ltd"), "stranger": new_ad(3, "Summit Resale")}
STOPPED, QUIET = "Something has stopped working", "Your week: 1 company"


@pytest.mark.ci_cases("happened14-mail at once-None")
@pytest.mark.parametrize(
    ("happened", "receiver", "subject"),
    [
        # An update always opens the notification, even during an outage.
        ({"stranger"}, "weekly mail", "Summit Resale"),
        ({"stranger", "outage"}, "weekly mail", "Summit Resale"),
        # Without news, a notification is only sent on request.
        (set(), "weekly mail", None),
        (set(), "weekly JSON", None),
        (set(), "mail even if nothing", QUIET),
        ({"test"}, "weekly mail", QUIET),
        # A new ad is no reason for a digest that people read.
        ({"new ad"}, "weekly mail", None),
        ({"new ad"}, "weekly chat", None),
        ({"new ad"}, "mail even if nothing", QUIET),
        ({"new ad"}, "mail at once", "1 new ad"),
        ({"new ad"}, "weekly JSON", "1 new ad"),
        # An outage is reported by itself, but "at once" only once a day.
        ({"outage"}, "weekly mail", STOPPED),
        ({"outage", "new ad"}, "weekly mail", STOPPED),
        ({"outage"}, "mail at once", STOPPED),
        ({"outage", "sent today"}, "mail at once", None),
        ({"outage", "sent today", "test"}, "mail at once", STOPPED),
        # A domain that the user adds has its third parties introduced. An upgrade's is silent.
        ({"old stranger"}, "weekly mail", None),
        ({"old stranger", "added by user"}, "weekly mail", "Summit Resale"),
        ({"stranger", "added by upgrade"}, "weekly mail", None),
    ],
)
def test_what_a_notification_opens_with(reader, happened, receiver, subject):
    engine, run = reader.postgres.engine, reader.postgres.run
    known = [OLD, new_ad(4, "Summit Resale", 100)] if "old stranger" in happened else [OLD]
    reader.checked(SHOP, 20, *known)
    reader.checked(SHOP, 0, *known, *(ad for name, ad in NEW_ADS.items() if name in happened))
    reader.subscribed(*RECEIVERS[receiver])
    if "outage" in happened:
        stop_checks(engine, "key")
    if "sent today" in happened:
        run("UPDATE subscriptions SET sent_at = now() - interval '23 hours'")
    if "added by user" in happened:
        run("UPDATE watches SET created_at = now()")
    if "added by upgrade" in happened:
        run("UPDATE subscriptions SET skipped_domains = :new, skipped_until = now()", new=[SHOP])

    notice = prepare_notification(engine, reader.subscription, is_test="test" in happened).notice

    assert subject in notice.subject if subject else notice is None
