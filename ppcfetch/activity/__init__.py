"""How many ads a domain runs day by day, and when it launches, cuts back, stops and returns.

Start at `counts`. `rules` finds the acts, `recount` gives them their figures, and `change_words`
says how a count has changed.
"""
