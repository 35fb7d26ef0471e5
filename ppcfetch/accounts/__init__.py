"""User accounts: passwords, second factors, sessions and API keys. Start at `users`."""
