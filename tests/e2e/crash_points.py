"""The points at which a worker is made to crash, by step of the lease protocol."""

from dataclasses import dataclass, field

ACTIONS = ("kill", "stop", "term")


@dataclass(frozen=True)
class Point:
    """A point before, after or at the commit of a call."""

    name: str
    setting: str = "plain"
    """What makes a worker reach it.

    `asked`: it is asked to stop; `spill`: its budget is small; `exhausted`: the starts are used up;
    `lost`: the answer to a read is lost; `abandoned`, `restarted`: another consumer, or an earlier
    process of the same name, has held the message for long; `no ads`: an advertiser has none;
    `failed chore`: an earlier sweep has stored an error.
    """
    count: int = 1
    """At which of its calls the worker crashes."""
    short: bool = field(default=False, compare=False)


STEPS: dict[str, tuple[Point, ...]] = {
    "publish": (
        Point("before/publisher.publish"),
        Point("after/publisher.publish", short=True),
    ),
    "receive": (
        Point("before/deliveries.receive"),
        Point("after/deliveries.receive", short=True),
        Point("before/name_lock.keep"),
        Point("after/name_lock.keep"),
    ),
    "take_lease": (
        Point("before/jobs.take_lease"),
        # Only a job whose starts are used up needs more than one statement, and so a commit.
        Point("commit/jobs.take_lease", "exhausted"),
        Point("after/jobs.take_lease", short=True),
    ),
    "renew": (
        Point("before/heartbeat_jobs.renew_leases"),
        Point("commit/heartbeat_jobs.renew_leases"),
        Point("after/heartbeat_jobs.renew_leases", short=True),
        Point("before/renewing_acks.renew"),
        Point("after/renewing_acks.renew", short=True),
    ),
    "recover": (
        Point("before/deliveries.pending"),
        Point("after/deliveries.pending", "abandoned"),
        Point("before/jobs.actively_held", "abandoned"),
        Point("after/jobs.actively_held", "abandoned"),
        Point("before/deliveries.claim", "abandoned"),
        Point("after/deliveries.claim", "abandoned", short=True),
        Point("after/deliveries.claim", "restarted"),
        Point("after/deliveries.claim", "lost"),
    ),
    "write": (
        Point("before/rate_limiter.acquire"),
        Point("after/rate_limiter.acquire"),
        Point("before/archive.page", count=2, short=True),
        Point("after/archive.page", count=2),
        Point("before/rate_limiter.succeeded", count=2),
        Point("after/rate_limiter.succeeded", count=2),
        Point("before/pages.write_page", count=2, short=True),
        # The other domain's only page is committed first.
        Point("commit/pages.write_page", count=3, short=True),
        Point("after/pages.write_page", count=2, short=True),
    ),
    "advertiser without ads": (
        Point("before/archive.advertiser", "no ads"),
        Point("after/archive.advertiser", "no ads", short=True),
    ),
    "end of a job": (
        Point("commit/pages.write_page", count=7, short=True),
        Point("before/acks.settle"),
    ),
    "settle": (
        Point("before/acks.settle", short=True),
        Point("after/acks.settle", short=True),
    ),
    "hand back": (
        Point("before/heartbeat_jobs.refund_starts", "asked"),
        Point("commit/heartbeat_jobs.refund_starts", "asked"),
        Point("after/heartbeat_jobs.refund_starts", "asked"),
        Point("before/jobs.settle", "asked"),
        Point("after/jobs.settle", "asked", short=True),
        Point("before/acks.move", "asked"),
        Point("after/acks.move", "asked"),
    ),
    "spill": (
        Point("before/jobs.settle", "spill"),
        Point("before/sweep_store.admit", "spill", short=True),
        Point("after/sweep_store.admit", "spill", short=True),
    ),
    "next lap": (
        # The last page of the longer check starts it again from the top.
        Point("before/pages.write_page", count=6),
        Point("commit/pages.write_page", count=6, short=True),
        Point("after/pages.write_page", count=6, short=True),
    ),
    "dead letter": (
        Point("before/acks.dead_letter", "exhausted", short=True),
        Point("after/acks.dead_letter", "exhausted"),
    ),
    "sweep": (
        Point("before/sweep_store.acquire_lock"),
        Point("commit/sweep_store.acquire_lock"),
        Point("after/sweep_store.acquire_lock"),
        Point("before/sweep_store.list_due_jobs"),
        Point("after/sweep_store.list_due_jobs", short=True),
        Point("before/maintenance.delete_orphans"),
        Point("after/maintenance.delete_orphans"),
        Point("before/sweep_store.prune"),
        Point("after/sweep_store.prune"),
        Point("before/sweep_store.replace_errors", "failed chore"),
        Point("after/sweep_store.replace_errors", "failed chore"),
    ),
    "forget a consumer": (
        Point("before/maintenance.forget_consumers"),
        Point("after/maintenance.forget_consumers"),
    ),
    "data loss": (
        Point("before/sweep_store.epoch"),
        Point("after/sweep_store.epoch"),
        Point("before/maintenance.epoch"),
        Point("after/maintenance.epoch"),
        Point("before/maintenance.ensure_groups"),
        Point("after/maintenance.ensure_groups", short=True),
        Point("before/maintenance.restore"),
        Point("after/maintenance.restore"),
    ),
}
"""The points of each step, in the order in which the protocol is described."""


def points(*, short: bool) -> list[Point]:
    """Return the points of the short or the complete matrix, each once."""
    found = dict.fromkeys(point for step in STEPS.values() for point in step if point.short)
    rest = dict.fromkeys(point for step in STEPS.values() for point in step)
    return list(found if short else rest)
