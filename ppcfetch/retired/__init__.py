"""Names that a release offered and the product no longer uses, kept for other programs.

Only `ppcfetch.moved` imports this package, when a program asks for a name in its old place.
"""
