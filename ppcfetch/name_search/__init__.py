"""Search the ad archive for advertisers and domains by name, with a cache. Start at `request`."""
