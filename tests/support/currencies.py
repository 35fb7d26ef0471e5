"""Write the currency symbols that prices are recognised by, from Babel's copy of the CLDR.

Loading all locales takes 100 MiB, which no running process should pay for a few hundred symbols.
"""

from contextlib import suppress
from datetime import date

from babel import Locale, UnknownLocaleError
from babel.core import get_global
from babel.languages import get_official_languages
from babel.numbers import get_currency_symbol, get_territory_currencies

from ppcfetch.text.prices.amounts import SYMBOLS_FILE

IN_USE_SINCE = date(2021, 10, 25)
"""The archive's records begin on this day."""


def symbols():
    """Return the file's content: each code, and each symbol that is used where it is tender."""
    found = set()
    for territory in get_global("territory_currencies"):
        for code in get_territory_currencies(territory, IN_USE_SINCE, date.max):
            found.add(code)
            for language in get_official_languages(territory, de_facto=True)[:2]:
                with suppress(UnknownLocaleError):
                    found.add(get_currency_symbol(code, Locale.parse(f"{language}_{territory}")))
    visible = {symbol.strip("\u200b\u200f") for symbol in found}
    return "".join(f"{symbol}\n" for symbol in sorted(visible) if symbol)


if __name__ == "__main__":
    SYMBOLS_FILE.write_text(symbols(), encoding="utf-8")
