"""The alerts and the dashboard for Prometheus, on what `/metrics` says in replayed situations."""

import json
import re
import shutil
import subprocess
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from typing import Any

import pytest
import yaml
from prometheus_client.parser import text_string_to_metric_families
from redis import Redis

from ppcfetch.infrastructure import counts
from ppcfetch.infrastructure.redis.keys import CONSUMER_GROUP, Keys
from ppcfetch.operations.monitoring.shared_counts import share_counts
from ppcfetch.pool import Pool
from ppcfetch.queue.redis.consumers import lock_consumer_name
from tests.contract.database_rig import LEASE
from tests.support.routes import METRICS
from tests.support.servers.embedded import require
from tests.support.site import Site
from tests.support.source import ROOT

DEPLOY = ROOT / "deploy"
RULES = DEPLOY / "prometheus" / "rules.yml"
RULE_LIST = yaml.safe_load(RULES.read_text("utf-8"))["groups"][0]["rules"]
PROMTOOL = shutil.which("promtool")
GROWING = ("_total", "_bucket", "_sum", "_count")

JOB = """
INSERT INTO jobs (kind, pool, subject, requester, task, state, admitted, due_at, finished_at)
VALUES ('walk', :pool, 'shop.example', 'user:1', '{}', :state, true,
    now() - CAST(:age AS interval), CASE WHEN :state = 'dead' THEN now() END)
"""
RECOVERY = "INSERT INTO recoveries VALUES (1, 'request', 'bulk', 'bulk.2')"
ALARM = "INSERT INTO alarms (name, message, began_at) VALUES ('disk_full', 'no room', now())"


class Situation:
    """The site with a worker in each pool, and ways to break it."""

    def __init__(self, site: Site, client: Redis) -> None:
        self.site = site
        self.redis = client
        for pool in Pool:
            lock_consumer_name(client, Keys(), pool=pool, process="p1", lease=LEASE)

    def scrape(self) -> dict[str, float]:
        """Return the value of each series, by its name with labels."""
        share_counts(self.redis, Keys())
        text = self.site.visitor().get("/metrics", headers=METRICS.headers).text
        return {
            series(sample.name, sample.labels): min(sample.value, 1e12)
            for family in text_string_to_metric_families(text)
            for sample in family.samples
        }

    def job(self, pool: str, state: str, age: str) -> None:
        self.site.run(JOB, pool=pool, state=state, age=age)

    def forget_workers(self) -> None:
        self.redis.delete(Keys().consumer("bulk.1"))

    def leave_message(self) -> None:
        stream = Keys().stream(Pool.BULK)
        self.redis.xgroup_create(stream, CONSUMER_GROUP, "0", mkstream=True)
        message = self.redis.xadd(stream, {"job": "1"})
        self.redis.xreadgroup(CONSUMER_GROUP, "gone", {stream: ">"})
        self.redis.xclaim(stream, CONSUMER_GROUP, "gone", 0, [message], idle=3_600_000, justid=True)

    def refuse_writes(self) -> None:
        self.redis.config_set("maxmemory", 1)


def series(name: str, labels: Mapping[str, str]) -> str:
    """Return a series as Prometheus writes it."""
    pairs = ",".join(f'{label}="{value}"' for label, value in labels.items())
    return f"{name}{{{pairs}}}"


def times(count: int, do: Callable[[], None]) -> None:
    for _ in range(count):
        do()


SITUATIONS: dict[str, Callable[[Situation], object]] = {
    "PpcfetchServerBroken": Situation.refuse_writes,
    "PpcfetchAlarm": lambda it: it.site.run(ALARM),
    "PpcfetchPersonWaits": lambda it: it.job("interactive", "queued", "40 s"),
    "PpcfetchStandstill": lambda it: it.job("bulk", "queued", "1 s"),
    "PpcfetchMessagesOverdue": Situation.leave_message,
    "PpcfetchWorkersMissing": Situation.forget_workers,
    "PpcfetchLeasesLost": lambda _: times(9, lambda: counts.count_metric("jobs", "lost", "bulk")),
    "PpcfetchWorkersCrash": lambda it: it.site.run(RECOVERY),
    "PpcfetchJobsDie": lambda it: it.job("bulk", "dead", "1 s"),
    "PpcfetchArchiveRefuses": lambda _: counts.count_metric("archive_requests", "blocked"),
    "PpcfetchArchiveUnreadable": lambda _: counts.count_metric("archive_requests", "unreadable"),
    "PpcfetchPagesSlow": lambda _: counts.observe("http_request_seconds", 0.7),
    "PpcfetchBacklog": lambda it: it.job("bulk", "queued", "25 hours"),
}
"""What happens in the minute before the second scrape, by the alert that it must cause."""


@pytest.fixture
def situation(site: Site, redis_url: str) -> Iterator[Situation]:
    """Let everything work."""
    site.run("DELETE FROM alarms")
    counts.take()
    with Redis.from_url(redis_url) as client:
        yield Situation(site, client)
        client.config_set("maxmemory", 0)
    site.run("DELETE FROM alarms")


def case(before: dict[str, float], after: dict[str, float], alert: str, *, on: bool) -> Any:
    """Return a test for promtool: an hour as before, then an hour as after or on the same way."""

    def values(name: str) -> str:
        begin, end = before.get(name, 0), after[name]
        if name.partition("{")[0].endswith(GROWING):
            return f"{begin}+0x60 {end}+{end - begin}x60"
        return f"{begin}+0x60 {end}+0x60"

    query = f'group by (alertname) (ALERTS{{alertstate="firing",alertname=~"{alert}"}})'
    fired = [{"labels": f'{{alertname="{alert}"}}', "value": 1}] if on else []
    return {
        "interval": "1m",
        "input_series": [{"series": name, "values": values(name)} for name in after],
        "promql_expr_test": [{"expr": query, "eval_time": "75m", "exp_samples": fired}],
    }


def recoveries(values, *, on):
    test = case({}, {}, "PpcfetchWorkersCrash", on=on)
    test["input_series"] = [{"series": "ppcfetch_jobs_recovered_total", "values": values}]
    test["promql_expr_test"][0]["eval_time"] = "200m"
    return test


@pytest.mark.soak
def test_each_alert_fires_in_its_situation_and_none_while_all_is_well(
    situation: Situation, site: Site, redis_url: str, tmp_path: Path
) -> None:
    require("promtool of Debian's prometheus", found=PROMTOOL)
    well = situation.scrape()
    cases = [case(well, well, ".+", on=False), case({}, {}, "PpcfetchNoMetrics", on=True)]
    cases.append(recoveries("0x59 9x4 16x200", on=False))  # one crash of a worker with 16 jobs
    cases.append(recoveries("0x59 1x59 2x59 3x59", on=True))  # a crash every hour
    overdue = {'ppcfetch_messages_overdue{pool="bulk"}': 2}
    read_only = well | overdue | {'ppcfetch_server_works{server="database"}': 0}
    cases.append(case(well, read_only, "PpcfetchMessagesOverdue", on=False))  # no worker's fault
    for alert, happen in SITUATIONS.items():
        happen(situation)
        cases.append(case(well, situation.scrape(), alert, on=True))
        site.clear()
        situation.redis.config_set("maxmemory", 0)
        situation.redis.flushall()
        site.run("DELETE FROM alarms")
        situation = Situation(site, situation.redis)
    file = tmp_path / "tests.yml"
    file.write_text(yaml.safe_dump({"rule_files": [str(RULES)], "tests": cases}), "utf-8")

    result = subprocess.run(
        [str(PROMTOOL), "test", "rules", str(file)], capture_output=True, text=True, check=False
    )

    assert {*SITUATIONS, "PpcfetchNoMetrics"} == {rule["alert"] for rule in RULE_LIST}
    assert result.returncode == 0, result.stdout + result.stderr


def test_alerts_and_dashboard_name_only_metrics_that_exist(situation: Situation) -> None:
    known = {name.partition("{")[0] for name in situation.scrape()}
    dashboard = json.loads((DEPLOY / "grafana" / "dashboard.json").read_text("utf-8"))
    asked = [target["expr"] for panel in dashboard["panels"] for target in panel["targets"]]
    asked += [rule["expr"] for rule in RULE_LIST]

    named = set(re.findall(r"\bppcfetch_\w+", " ".join(asked)))

    assert named
    assert named - known == set()


@pytest.mark.proof
def test_each_alert_leads_to_its_line_in_the_docs() -> None:
    page = (ROOT / "docs" / "alarms.md").read_text("utf-8")

    for rule in RULE_LIST:
        file, _, place = rule["annotations"]["runbook"].partition("#")
        assert file == "docs/alarms.md"
        is_line = f'<a id="{place}"></a>`{rule["alert"]}`' in page
        assert is_line or f"\n## {place.title()}\n" in page
