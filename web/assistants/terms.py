"""Explain the site's terms to a model that has read nothing but one answer.

An answer says "12 running ads", and the model may never have seen the server's instructions. So the
answer ends with what "running" means, and with the other terms that it uses.
"""

import re

_QUOTATION_PATTERN = re.compile("«[^«»]*»")
_EXPLANATIONS = {
    r"\bcheck": "A check is one reading of a domain's ads from Google's public ad archive.",
    r"\brunning (?:Google )?ad|\b(?:runs?|ran)\b.* Google ad|\bGoogle ads? ran": (
        "An ad counts as running until three days after it was last shown."
    ),
    r"\bactive ad|\bads? active": "Active means shown in the 30 days before the last check.",
    # This finds the heading of `list_ads`. Elsewhere, "new ads" are those that a check has added.
    r"(?m)^\S+: (?:at least )?[\d,]+ new ad": (
        "A new ad was first shown in the 7 days before the last check."
    ),
    r"\bwordings? (?:is|are)\b": "A wording is a text that one or more ads share.",
    r"\bedited later": (
        "“Edited later” means that at least one of the ads had other words before. The dates are"
        " those of the ads, so the quoted words may not have been shown before the edit."
    ),
    r"\bpreview": "A preview is an ad's text or picture, which is downloaded after a check.",
    r"\bwhose account": (
        "“Whose account” says whether an advertiser is the domain's owner, a partner such as an"
        " agency, or somebody else. “Not reviewed” means that this is unknown."
    ),
    r"\bmain offers": (
        "Main offers are the most advertised prices, discounts, trials and perks. They leave out"
        " advertisers that are known not to work for the domain, but may include one that is not"
        " reviewed, such as a voucher site."
    ),
    r"\b(?:client|rival)s?\b": (
        "A client is a domain that the user works for, and a rival competes with a client."
    ),
    r"\bfollowed domain": "The user follows a domain by watching it or one of its lists.",
    r"\b(?:\d|one) search": "A search is one paid request to the archive, for up to 100 ads.",
    r"\breference \d": (
        "A reference is the number of a check, with which the site's operator can look into it."
    ),
}
"""Each explanation, by a regular expression that finds its term."""


def explain_terms(text: str) -> str:
    """Return a line that explains the terms which a text uses outside its quotations, or ""."""
    own_words = _QUOTATION_PATTERN.sub("", text)
    explanations = []
    for pattern, explanation in _EXPLANATIONS.items():
        if re.search(pattern, own_words, re.IGNORECASE):
            explanations.append(explanation)
    if not explanations:
        return ""
    return f"Terms: {' '.join(explanations)}"
