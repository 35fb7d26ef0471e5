"""Job rows: who may work on what; the truth. Start at `jobs`."""
