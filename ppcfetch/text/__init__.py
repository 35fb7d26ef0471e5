"""Comparing words and reading amounts, without SQL.

Start at `comparing.terms` for words, and at `prices.amounts` for amounts.
"""
