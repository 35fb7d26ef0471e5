"""A starting worker's first look needs the same evidence of a death as any later look."""

import subprocess
import sys
from contextlib import closing
from datetime import timedelta

import pytest

from ppcfetch.infrastructure.redis.connections import connect
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.pool import Pool
from ppcfetch.queue.redis.consumers import ensure_group
from ppcfetch.queue.redis.signs_of_life import RedisSignsOfLife
from ppcfetch.queue.redis.stream import RedisDeliveries, RedisPublisher
from ppcfetch.settings import Settings
from ppcfetch.wiring.startup_scan import run_startup_scan
from tests.contract.database_rig import ANNA, LEASE
from tests.contract.queue.postgres.test_presence import Process, absences, expire

POOL = Pool.INTERACTIVE


@pytest.fixture
def redis(redis_url):
    with closing(connect(redis_url, block=timedelta(0))) as clients:
        yield clients


@pytest.fixture
def holder(postgres):
    process = Process(postgres, ANNA)
    yield process
    process.die()


@pytest.fixture
def job(postgres, redis, holder):
    """Return the ID of a job that `holder` has received and leased."""
    job_id = postgres.queued("a.example")
    ensure_group(redis.general, Keys().stream(POOL))
    RedisPublisher(redis.general, Keys()).publish([(job_id, POOL)])
    stream = RedisDeliveries(redis, Keys(), pool=POOL, consumer=ANNA.consumer, lease=LEASE)
    assert stream.receive(1, timedelta(0))
    holder.lease(job_id)
    return job_id


@pytest.fixture
def look(postgres, redis_url):
    urls = {"database_url": postgres.url, "redis_url": redis_url}
    return lambda pool=POOL, **changes: run_startup_scan(Settings(**urls | changes), pool)


@pytest.mark.proof
def test_it_finds_the_lease_of_a_dead_worker_and_leaves_it_running(postgres, holder, job, look):
    assert look() is None

    holder.die()

    assert look().leases == set(absences(postgres, job))
    assert look(Pool.BULK) is None
    assert postgres.jobs.actively_held([job]) == {job}


@pytest.mark.proof
@pytest.mark.usefixtures("job")
def test_a_worker_with_a_sign_of_life_does_not_seem_dead(redis, holder, look):
    holder.die()
    RedisSignsOfLife(redis.general, Keys()).mark_alive(ANNA.key, timedelta(hours=1))

    assert look() is None


def test_an_expired_lease_is_not_waited_for(postgres, holder, job, look):
    holder.die()
    expire(postgres, absences(postgres, job))

    assert look() is None


@pytest.mark.proof
@pytest.mark.usefixtures("job")
def test_a_missing_server_is_no_evidence_and_no_error(holder, look, tmp_path):
    holder.die()

    assert look(redis_url=f"unix://{tmp_path}/none") is None
    assert look(database_url=f"postgresql:///none?host={tmp_path}") is None


@pytest.mark.soak
def test_it_needs_none_of_the_handlers_code():
    program = "import sys, ppcfetch.cli.worker, ppcfetch.wiring.startup_scan; print(*sys.modules)"

    loaded = subprocess.check_output([sys.executable, "-c", program], text=True).split()

    assert not {"httpx", "ppcfetch.catalogue", "ppcfetch.operations", "workers"} & {*loaded}
