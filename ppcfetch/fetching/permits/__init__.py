"""Who gets the next request to the archive while its rate is limited, and when. Start at `rule`."""
