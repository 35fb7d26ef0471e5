"""Finding domains, advertisers and ads by what people type. Start at `query`."""
