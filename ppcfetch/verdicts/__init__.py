"""Decide how an advertiser is related to a domain that it advertises. Start reading at `rule`.

The result is a *verdict*. For oak.example, Oak Ltd is the *own account*, its agency is a *partner*,
and an impostor is *somebody else*. An advertiser without a verdict is *not reviewed*.
"""

from ppcfetch.verdicts.rule import Verdict
from ppcfetch.verdicts.store import Verdicts

__all__ = ["Verdict", "Verdicts"]
