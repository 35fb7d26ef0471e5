"""Make the weights of `ppcfetch.ad_content.ocr.shapes`: `python -m tests.support.shapes`.

Lines are drawn from the names of countries, languages and units in Babel's locales. It takes about
two minutes, RapidOCR's NumPy, and Debian's fonts-croscore, fonts-dejavu-core, fonts-freefont-ttf,
fonts-noto-cjk, fonts-noto-core and fonts-wqy-microhei.
"""

import random
import sys
from functools import cache
from importlib import import_module
from pathlib import Path

from babel import Locale
from PIL import Image, ImageDraw, ImageFont

from fixtures.emulator.previews.fonts import font
from ppcfetch.ad_content.model import RAPID_FOLDER
from ppcfetch.ad_content.ocr.shapes import SYSTEM_NAMES, UNIT, WEIGHTS, ZERO, patterns

EUROPEAN = ["Roboto", "Arimo-Regular", "NotoSans-Regular", "DejaVuSans", "FreeSans"]
EUROPEAN += ["Arimo-Bold", "Tinos-Regular", "Arimo-Regular"]
EAST_ASIAN = ["NotoSansCJK-Regular", "NotoSansCJK-Regular", "NotoSansCJK-Bold", "wqy-microhei"]
SOURCES = {
    "Latin": ("en en en en de fr fr es pt it nl pl cs tr sv hu ro id", EUROPEAN, 5000),
    "Vietnamese": ("vi", EUROPEAN[:4], 1500),
    "Cyrillic": ("ru ru uk bg sr kk", EUROPEAN, 2500),
    "Greek": ("el", EUROPEAN, 1500),
    "Arabic": (
        "ar ar fa ur",
        ["NotoSansArabic-Regular", "NotoNaskhArabic-Regular", "DejaVuSans"],
        800,
    ),
    "Hebrew": ("he", ["NotoSansHebrew-Regular", "Arimo-Regular", "DejaVuSans"], 800),
    "Devanagari": ("hi mr", ["NotoSansDevanagari-Regular", "FreeSans"], 800),
    "Thai": ("th", ["NotoSansThai-Regular", "NotoLoopedThai-Regular", "FreeSerif"], 1000),
    "Korean": ("ko", EAST_ASIAN, 1200),
    "Japanese": ("ja", EAST_ASIAN, 1200),
    "Chinese": ("zh zh_Hant", EAST_ASIAN, 1200),
    **{
        name: (locale, [f"NotoSans{name}-Regular"], 200)
        for name, locale in zip(
            SYSTEM_NAMES[11:],
            ["hy", "bn", "am", "ka", "gu", "kn", "km", "ml", "my", "si", "ta", "te", "lo", "pa"],
            strict=True,
        )
    },
}
"""Locales, fonts, and how many lines are drawn."""
HIRAGANA = "のにをはがでとしますいたおごなるれてからもりくださ"
"""Names have none, but sentences are full of them."""
EPOCHS = 30
FIGURES = ["-", "|", "20%", "3", "24", "1999", "·", "&", "$49.90"]


@cache
def words_of(code):
    locale = Locale.parse(code)
    names = (locale.territories, locale.languages, locale.currencies, locale.scripts)
    words = {word for group in names for name in group.values() for word in name.split()}
    if code == "vi":  # most of its names are foreign
        words |= {
            word
            for unit in locale.unit_display_names.values()
            for word in unit.get("long", "").split()
        }
        words = {word for word in words if not word.isascii() or len(word) <= 3}
    return sorted(word for word in words if word.isalpha() or not word.isascii())


@cache
def face(name, size):
    if name == "Roboto":
        return font(size)
    return ImageFont.truetype(next(Path("/usr/share/fonts").rglob(f"{name}.tt?")), size)


def drawn_line(name, seeded):
    locales, fonts, _ = SOURCES[name]
    words = seeded.sample(words_of(seeded.choice(locales.split())), seeded.randint(2, 5))
    if name == "Japanese":
        words = [
            seeded.choice([word[-4:], seeded.choice(words_of("zh_Hant"))[-3:]])
            + "".join(seeded.sample(HIRAGANA, 2))
            for word in words
        ]
    chosen = seeded.choice(fonts)
    if chosen in EUROPEAN + EAST_ASIAN and seeded.random() < 0.4:
        words.insert(seeded.randrange(len(words)), seeded.choice(FIGURES))
    text = ("" if name in {"Japanese", "Chinese", "Thai"} else " ").join(words)
    text = seeded.choices([text, text.lower(), text.title(), text.upper()], [4, 3, 3, 1])[0]
    size = seeded.choice([12, 14, 14, 20, 20, 28, 28, 40])
    left, top, right, bottom = face(chosen, size).getbbox(text)
    line = Image.new("L", (right - left + 6, bottom - top + 6), "white")
    ImageDraw.Draw(line).text((3 - left, 3 - top), text, 70, face(chosen, size))
    if size >= 20 and seeded.random() < 0.5:  # as if the screenshot had been shrunk
        shrink = seeded.uniform(8, 14) / size
        line = line.resize((int(line.width * shrink), int(line.height * shrink)))
    return line.resize((line.width * 2, line.height * 2), Image.Resampling.LANCZOS)


def main():
    sys.path.append(str(RAPID_FOLDER))
    np, seeded = import_module("numpy"), random.Random(1)
    labels = [number for number, name in enumerate(SYSTEM_NAMES) for _ in range(SOURCES[name][2])]
    lines = np.stack(
        [np.float32(patterns(drawn_line(SYSTEM_NAMES[one], seeded))) for one in labels]
    )
    truth, mean = np.eye(len(SYSTEM_NAMES), dtype="float32")[labels], lines.mean(axis=0)
    lines -= mean
    weights, drift, spread = np.zeros((lines.shape[1], len(SYSTEM_NAMES)), "float32"), 0, 0
    for epoch in range(EPOCHS):  # Adam
        for batch in np.array_split(seeded.sample(range(len(lines)), len(lines)), 80):
            odds = np.exp(lines[batch] @ weights)
            errors = odds / odds.sum(axis=1, keepdims=True) - truth[batch]
            slope = lines[batch].T @ errors / len(batch) + 5e-6 * weights
            drift, spread = 0.9 * drift + 0.1 * slope, 0.99 * spread + 0.01 * slope**2
            weights -= 0.03 * (1 - epoch / EPOCHS) * drift / (np.sqrt(spread) + 1e-7)
    print(f"{np.mean((lines @ weights).argmax(axis=1) == labels):.1%} of the lines are right")  # noqa: T201
    shades = (np.column_stack([weights.T, -mean @ weights]) * UNIT + ZERO).round()
    assert 0 <= shades.min() <= shades.max() <= 255, "lower UNIT"
    Image.fromarray(shades.astype("uint8")).save(WEIGHTS, optimize=True)


if __name__ == "__main__":
    main()
