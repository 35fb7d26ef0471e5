"""How many ads a domain runs day by day, and when it launches, cuts back, stops and returns.

Start at `counts`, then read `rules`.
"""
