"""Text matching and price parsing for ads, without SQL.

Start at `comparing.terms` for matching, and at `prices.amounts` for prices.
"""
