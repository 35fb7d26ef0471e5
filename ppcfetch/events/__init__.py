"""Record what a complete check finds: new and removed ads, advertisers, launches and stops.

An *event* is one thing that happened to a domain's ads, such as a launch. An event is *news* if it
has a *position*, a serial number in commit order. Events backfilled for the past have none.

Start at `checks`, then read `activity`.
"""
