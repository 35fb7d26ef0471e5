"""Screenshots without the cost of drawing and reading them, but with the mistakes of OCR.

A picture is eight pixels that spell its number in the archive. Its reader looks the words up.
"""

from io import BytesIO
from random import Random

from PIL import Image

from fixtures.emulator.faults import Reply
from fixtures.emulator.previews.sketch import number_of, sketch_of
from ppcfetch.archive.content import Words
from tests.support.archives.emulated import InProcess

MISREAD = {
    "l": ("I", "1"), "I": ("l",), "i": ("l",), "o": ("0",), "O": ("0",), "m": ("rn",), "e": ("c",),
    "a": ("o",), "S": ("5",), "t": ("f",), "ä": ("a",), "ö": ("o",), "ü": ("u",), " ": ("",),
    "0": ("O", "8"), "1": ("l", "7"), "3": ("8",), "5": ("6", "S"), "6": ("5",), "8": ("3",),
    "9": ("8",), ".": (",", ""), ",": (".",), "|": ("I", "l"), "-": ("–",), "®": ("@", "°"),
    "£": ("E",), "€": ("E",), "$": ("S",),
}  # fmt: skip
CHANCE = 0.005
"""That one of these characters is misread. About every third picture then has a mistake."""
ON_A_SLOW_DAY = 5
"""How many pictures of a whole market are read on a day on which OCR falls behind."""
_SCORED_EDITION = 93
"""A company file of a later edition renumbers a market's pictures, but must change no mistake."""


class NumberedPictures(InProcess):
    """The emulator, with such pictures in place of its screenshots."""

    def answer(self, request):
        _, is_picture, number = request.url.partition("/archive/simgad/")
        if not is_picture:
            return super().answer(request)
        file = BytesIO()
        Image.frombytes("L", (8, 1), int(number).to_bytes(8)).save(file, "PNG")
        return Reply(200, file.getvalue(), "image/png")

    def read(self, picture):
        """Return the words of a stored picture. The same picture has the same mistakes."""
        with Image.open(BytesIO(picture)) as image:
            number = int.from_bytes(image.convert("L").tobytes())
        archive, sketch = self.calls.archive, sketch_of(number)
        before = archive.directory.named[: sketch.company]
        added = sum(company.edition > _SCORED_EDITION for company in before)
        seed = number_of(sketch._replace(company=sketch.company - added))
        wording = archive.wording(sketch)
        return read_wording(wording, Random(f"{seed} {wording.headline}"))


def read_wording(wording, random):
    return Words(
        headline=misread(wording.headline, random),
        description=misread(wording.description, random),
        display_url=f"www.{wording.display_url}",
        business=wording.business,
        sitelinks=tuple(misread(link, random) for link in wording.links),
    )


def misread(text, random):
    return "".join(
        random.choice(MISREAD[sign]) if sign in MISREAD and random.random() < CHANCE else sign
        for sign in text
    )
