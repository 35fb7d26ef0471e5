"""Pages about one ad, one advertiser or one check. Start at `ad`."""
