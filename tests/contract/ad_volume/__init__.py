"""Running ads by day, and the volume changes among them."""
