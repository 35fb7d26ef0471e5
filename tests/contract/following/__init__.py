"""Lists, watches, verdicts and news, on real servers."""
