"""Write a row of news as a sentence. No SQL.

Start at `descriptions`.
"""
