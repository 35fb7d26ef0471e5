"""What a brand alert must find and tell, without product code."""

from dataclasses import dataclass, field

SUSPECT = ("unknown", "other")
SPELLINGS = (("Alder", "ÁLDER’s"), ("Birch", "\u0412irch"), (None, "Aldermen"), ("Alder", "a1der"))


def word_in(ad):
    """Return the brand word of an ad, and how it spells it."""
    return SPELLINGS[ad.number % len(SPELLINGS)]


@dataclass
class Finding:
    found: int
    named: str | None = None
    said: int | None = None
    """The moment at which its first ad was found."""
    ads: dict[int, tuple[str, int, bool]] = field(default_factory=dict)
    """By number: the word, the moment and whether it is new."""
    review: str | None = None


@dataclass
class Alert:
    made: int = 0
    words: tuple[str, ...] = ()
    day: int = 0
    moment: int = 0
    """At which its words were saved."""
    findings: dict[str, Finding] = field(default_factory=dict)
    """By the name of an advertiser or a domain."""
    checked: set[str] = field(default_factory=set)
    cleared: set[str] = field(default_factory=set)

    def reword(self, words, today, moment):
        if words == self.words:
            return
        self.words, self.day, self.moment = words, today, moment
        for name, one in list(self.findings.items()):
            one.ads = {number: hit for number, hit in one.ads.items() if hit[0] in words}
            one.said = one.said if one.ads else None
            one.named = one.named if one.named in words else None
            if not (one.ads or one.named or one.review):
                del self.findings[name]

    def see_ad(self, ad, moment, *, is_fresh, resumed):
        """Take in an ad, with the moment at which it was lately resumed, or 0."""
        if (word := word_in(ad)[0]) in self.words:
            one = self.findings.setdefault(ad.advertiser, Finding(moment))
            one.said = one.said or moment
            is_new = is_fresh or resumed > self.moment
            _, found, _ = one.ads.setdefault(ad.number, (word, moment, is_new))
            if is_new and resumed > found:
                one.ads[ad.number] = word, moment, True

    def see_name(self, name, moment):
        for word in self.words:
            if word.lower() in name.lower():
                self.findings.setdefault(name, Finding(moment)).named = word

    def shown(self):
        return {name: one for name, one in self.findings.items() if one.ads or one.named}

    def news(self, told):
        """Return the number of ads to tell of, for each finding with news since a moment."""
        news = {}
        for name, one in self.shown().items():
            ads = sum(
                at > told and (is_new or one.said > told) for _, at, is_new in one.ads.values()
            )
            if ads or one.found > told:
                news[name] = ads
        return news
