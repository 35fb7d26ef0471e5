"""The earlier name of `ppcfetch.following.news_words`."""

from ppcfetch.following.news_words import WEEKDAY, Line, headline, is_warning, lines, said, since

__all__ = ["WEEKDAY", "Line", "headline", "is_warning", "lines", "said", "since"]
