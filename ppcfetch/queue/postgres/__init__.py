"""The queue's PostgreSQL storage, the source of truth for jobs and leases. Start at `jobs`."""
