"""What ads say and look like, on PostgreSQL."""
