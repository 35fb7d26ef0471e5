"""Events on the real database."""
