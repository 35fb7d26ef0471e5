"""Who advertises on a domain: the whole behaviour, without web framework or process.

Ads flow through `queue` and `archive`, `fetching`, `catalogue`, `tracking` and `reporting`. Start
at `fetching`; docs/architecture.md names every folder.
"""

from ppcfetch import moved

moved.install()
