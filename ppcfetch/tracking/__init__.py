"""What has changed in the saved ads, and who wants to know.

`events` stores what a check finds, `phrases` adds the changes in the words of ads, and `news` reads
both for people. People follow domains through `lists`, `watches` and `brands`, and find advertisers
through `suggestions`.
"""
