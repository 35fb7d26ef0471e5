"""Who can sign in: users, passwords and sessions. Start at `users`."""
