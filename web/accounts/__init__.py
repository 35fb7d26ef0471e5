"""Accounts: signing in, registering, passwords, API keys and leaving. Start at `views`."""
