"""The site's search for stored domains, advertisers and ads. Start at `query`."""
