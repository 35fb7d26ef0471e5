"""Load the data for the site's pages about one ad, advertiser or check. Start at `ad`."""
