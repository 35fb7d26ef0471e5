"""Real processes of the previous release and of this one, on the same database."""
