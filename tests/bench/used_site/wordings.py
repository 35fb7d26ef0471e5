"""Invented brands and what their ads say: common words, rare product names, prices and offers."""

from itertools import product

from ppcfetch.ad_content.store import derived_columns

_STEMS = """
    Lark Alder Birch Cedar Dun Elm Fern Gold Hazel Iron Jay Kings Linden Maple North Oak Pine Quill
    Rose Silver Thorn Upper Vale Willow Yarrow Amber Black Clover Deer East
"""
_ENDINGS = "wood field brook stone haven ridge gate mere croft dale"
BRANDS = [stem + ending for ending, stem in product(_ENDINGS.split(), _STEMS.split())]

_GOODS = """
    jackets boots tents backpacks sofas mattresses lamps rugs kettles blenders headphones laptops
    monitors cameras bicycles helmets scooters tyres watches rings sunglasses dresses trainers socks
    flights hotels cruises insurance loans mortgages courses textbooks vitamins perfume shampoo
    coffee chocolate wine flowers toys prams desks chairs curtains showers boilers drills ladders
    mowers sheds guitars pianos printers routers phones tablets suitcases wallets towels pillows
""".split()  # noqa: SIM905
_QUALITIES = """
    new warm light durable elegant compact organic handmade modern classic affordable premium quiet
    waterproof foldable wireless recycled certified refurbished comfortable reliable colourful
    summer winter everyday professional family luxury smart sustainable
""".split()  # noqa: SIM905
_HEADLINES = (
    "{Quality} {goods} from {currency}{price}",
    "Save {percent}% on {quality} {goods}",
    "{model} {goods}, now {currency}{price}.99",
    "{brand} {goods} - official shop",
    "{Quality} {goods} by {brand}",
    "Meet the {model}: {quality} {goods}",
    "Compare {quality} {goods} online",
    "Looking for {quality} {goods}?",
    "The {model} range of {goods}",
)
_SENTENCES = (
    "Free delivery and returns on every order.",
    "Order by noon and get your {goods} tomorrow.",
    "Discover the {model} collection in our shops.",
    "Rated excellent by thousands of customers.",
    "Our experts help you choose {quality} {goods}.",
    "Pay later or spread the cost without interest.",
    "Designed to last, with a guarantee of five years.",
    "Join the club for early access to the sale.",
    "Große Auswahl, schnelle Lieferung und faire Preise.",
    "Browse {quality} {goods} for every budget.",
)
_LINKS = ("Sale", "New arrivals", "Find a shop", "Gift cards", "Contact us", "Reviews")
_ACTIONS = ("Shop now", "Learn more", "Get a quote", None)
_SYLLABLES = [one + other for one, other in product("bdfgklmnprstvz", "aeiou")]
_WITH_RIVAL = 0.02


def invent_range(random):
    """Return what a brand sells: kinds of goods, and names of models that hardly another uses."""
    models = ["".join(random.choices(_SYLLABLES, k=4)).title() for _ in range(60)]
    return random.sample(_GOODS, 6), models


def invent_wording(random, brand, sold, rivals):
    """Return the words of an ad as columns of `ad_content`. A few name a rival's brand."""
    goods, quality, domain = random.choice(sold[0]), random.choice(_QUALITIES), domain_of(brand)
    values = {
        "brand": brand,
        "goods": goods,
        "model": random.choice(sold[1]),
        "quality": quality,
        "Quality": quality.title(),
        "currency": "£€$"[len(brand) % 3],
        "price": random.randrange(9, 400, 10),
        "percent": random.randrange(10, 60, 5),
    }
    headline = random.choice(_HEADLINES)
    if random.random() < _WITH_RIVAL:
        headline = f"Better {{goods}} than {random.choice(rivals)}"
    words = {
        "headline": headline.format_map(values),
        "description": " ".join(random.sample(_SENTENCES, 2)).format_map(values),
        "display_url": f"{domain}/{goods}",
        "business": None,
        "call_to_action": random.choice(_ACTIONS),
        "sitelinks": random.sample(_LINKS, random.choice((0, 0, 2, 4))),
        "landing_url": f"https://www.{domain}/{goods}/{quality}?utm_source=google",
        "named_domain": domain,
    }
    return words | derived_columns(words)


def domain_of(brand):
    """Return the domain of a brand."""
    return f"{brand.lower()}.example"
