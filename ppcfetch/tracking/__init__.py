"""What has changed in the saved ads, and who wants to know.

Start at `events`, which stores the changes; `phrases` has the rules for changes of words. People
follow domains through `lists`, `watches` and `brands`, and find advertisers through `suggestions`.
"""
