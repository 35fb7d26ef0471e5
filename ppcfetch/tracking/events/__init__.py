"""Record what a complete check finds: new and removed ads, advertisers, launches and stops.

Start at `checks`, then read `activity`.
"""
