"""The earlier name of `ppcfetch.following.news`."""

from functools import partial

from ppcfetch.following import news
from ppcfetch.following.news import GONE, SAMPLE, DomainNews, Window, Wording

read_news = partial(news.read_news, with_first=False)
"""Under this name, nothing is new in a first check."""

__all__ = ["GONE", "SAMPLE", "DomainNews", "Window", "Wording", "read_news"]
