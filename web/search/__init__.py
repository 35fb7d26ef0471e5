"""Searching what is stored, and asking the archive by name. Start at `views`."""
