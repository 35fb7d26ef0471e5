"""Prices and discounts in the text of ads, as they are written around the world.

Start at `amounts`.
"""
