"""Export evidence: a ZIP file of everything stored about an ad or an advertiser.

For example, a brand's owner can hand a lawyer all ads of an impostor. Start reading at `bundle`.
"""
