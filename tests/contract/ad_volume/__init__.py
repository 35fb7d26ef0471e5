"""Running ads by day, and the acts among them."""
