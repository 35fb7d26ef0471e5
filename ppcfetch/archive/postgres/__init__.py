"""What the rate limit keeps in PostgreSQL, because Redis may lose everything. Start at `blocks`."""
