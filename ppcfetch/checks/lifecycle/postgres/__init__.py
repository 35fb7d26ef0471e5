"""PostgreSQL storage for checks, their requesters and their costs. Start at `checks`."""
