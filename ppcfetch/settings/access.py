"""The defaults of the settings that say what a visitor without an account may do."""

from typing import NamedTuple


class AccessSettings(NamedTuple):
    """Values of PPCFETCH_REGISTRATION, PPCFETCH_READERS and PPCFETCH_PUBLIC."""

    registration: str
    readers: str
    public: bool


def default_access(*, is_demo: bool, public: bool | None) -> AccessSettings:
    """Return the defaults: only the demo is open. `public` is the value of PPCFETCH_PUBLIC."""
    if is_demo:
        return AccessSettings(registration="open", readers="everyone", public=True)
    # A public site invites visitors to browse, so it also lets them read.
    readers = "everyone" if public else "signed-in"
    return AccessSettings(registration="closed", readers=readers, public=False)
