"""The characters that stand for a currency, such as $ and €, for prices and for the search.

`unicodedata` knows only the signs that are older than its Python. An ad with the Saudi riyal's sign
would then have a price on one machine, and none on another.
"""

OMANI_RIAL_SIGN = "\u20c4"

_UNICODE_CURRENCY_BLOCK = range(0x20A0, 0x20D0)
"""Unicode puts each new sign here, so the code points that are still free count too."""
_SIGNS_OUTSIDE_THE_BLOCK = (
    "$¢£¤¥"
    "\u058f\u060b\u07fe\u07ff\ufdfc"  # dram, afghani, the two signs of N'Ko, rial
    "\u09f2\u09f3\u09fb\u0af1\u0bf9\ua838"  # rupee and taka, in the scripts of South Asia
    "\u0e3f\u17db"  # baht, riel
    "\ufe69\uff04\uffe0\uffe1\uffe5\uffe6"  # small and full-width forms
)

CURRENCY_SIGNS = frozenset(_SIGNS_OUTSIDE_THE_BLOCK) | frozenset(map(chr, _UNICODE_CURRENCY_BLOCK))
