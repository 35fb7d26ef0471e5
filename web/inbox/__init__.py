"""The site's inbox, watchlist forms, notification settings and feeds. Start reading at `page`."""
