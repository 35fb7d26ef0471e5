"""A job in line that cannot go on holds back nobody else."""

from ppcfetch.pool import Pool
from tests.contract.permits.mix import Ask, Mix


def test_one_message_that_is_lost_does_not_stop_its_pool(open_site):
    asks = [Ask(0, person, "look-up", f"of-{person}.example", 1450) for person in (2, 3)]
    site = open_site(Mix(asks)).start()
    site.run(lambda: False, limit=12)
    before, stream, lost = len(site.sent), site.streams[Pool.INTERACTIVE], []
    put = stream.put
    stream.put = lambda job: put(job) if lost else lost.append(job)

    site.run(lambda: False, limit=42)

    assert len(lost) == 1
    assert len(site.sent) - before >= 5
