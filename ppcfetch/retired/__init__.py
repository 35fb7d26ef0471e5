"""Names that a release offered and the product no longer uses, kept for other programs.

Only `ppcfetch.moved` imports this package. It always reads the tables in `old_names`, and imports
the other modules when a program asks for a name in its old place.
"""
