"""What is new for a person: the inbox, the watchlist, messages and feeds. Start at `page`."""
