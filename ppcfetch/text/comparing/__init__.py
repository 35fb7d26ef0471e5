"""Text matching, shared by search and brand alerts. Start at `terms`.

These differences are ignored:

- Case, accents, styled letters and trade marks: Alder finds ÁLDER™.
- Hyphens, apostrophes and invisible characters: ZipZap finds Zip-Zap, but not zip zap.
- Spaces and punctuation between the typed words: Copper Kettle finds CopperKettle.
- &, +, and, und, et, y: Pike & Perch finds PikePerch, and T&O finds T and O, but not to.
- ä, ö, ü, ø or å written out: Möwenhof finds Moewenhof.
- Regional forms of letters and digits, and Arabic stretching and vowel signs.
- Word boundaries in Chinese, Japanese, Korean, Thai, Lao, Khmer and Burmese.
"""
