"""The worker process, which runs queued jobs. Start at `pool`, then read `heartbeat`.

`ppcfetch.queue` defines the terms: job, run, step, lease, start, delivery, suspect and sweep.
"""
