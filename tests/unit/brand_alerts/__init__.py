"""What counts as a use of a brand word."""
