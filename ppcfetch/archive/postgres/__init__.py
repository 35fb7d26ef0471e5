"""Archive state that must survive a loss of Redis, such as blocks and quotas. Start at `blocks`."""
