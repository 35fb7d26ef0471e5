"""Account pages: sign-in, registration, passwords, API keys and deletion. Start at `views`."""
