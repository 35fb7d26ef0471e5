"""Processes that run jobs. Start at `pool`, then read `heartbeat`."""
