"""Messages about what is new, by mail and webhook. Start at `delivery`."""
