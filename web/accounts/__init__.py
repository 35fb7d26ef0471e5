"""Accounts: signing in, registering, passwords, API keys and leaving."""
