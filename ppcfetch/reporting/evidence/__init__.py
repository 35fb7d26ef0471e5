"""Evidence: all that is stored of an ad or an advertiser, as one file to hand over.

Start at `bundle`.
"""
