"""How many ads a domain runs day by day, and when it launches, cuts back, stops and returns.

Start at `counts`. `rules` finds the acts, `recount` gives them their figures, `comparison`
gives a period its two numbers, and `change_words` puts those into words.
"""
