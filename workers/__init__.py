"""The worker process, which runs queued jobs. Start at `pool`, then read `heartbeat`."""
