"""Who gets the next request, at the pace of the real archive."""
