"""The invented shops, user and list with which the demo starts."""

DEMO_RIVALS = ("cobblecrow.example", "fernhide.example", "stout-welt.example")
"""Competing shops in the emulator. Whatever the date, one of them has recently changed a price."""
DEMO_CLIENT = "tarnside.example"
"""The shop that the demo's user works for, which competes with `DEMO_RIVALS`."""
DEMO_EMAIL = "demo@ppcfetch.example"
DEMO_LIST = "Tarnside Boots"
EXAMPLE_DOMAINS = (
    DEMO_RIVALS[0],
    DEMO_CLIENT,
    DEMO_RIVALS[2],
    "xn--bcherstube-9db.example",
    "quiet-orchard.example",
)
"""Example domains that the demo checks on its first start. One of them has no ads.

They have few ads, because checking a large domain would delay the demo's first news."""
