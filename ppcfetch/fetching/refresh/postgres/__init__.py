"""Fetch rows, and those of the people who wait for them. Start at `fetches`."""
