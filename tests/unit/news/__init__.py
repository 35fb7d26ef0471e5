"""The sentences of the news."""
