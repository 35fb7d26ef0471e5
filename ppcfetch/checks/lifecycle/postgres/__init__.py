"""PostgreSQL storage for checks and their requesters. Start at `checks`."""
