"""What has changed in the saved ads, and which users want to know.

`events` stores the changes that a check finds, `phrases` adds the changes in ad text, and `news`
presents both to users. Users follow domains through `lists`, `watches` and `brands`, and find
advertisers by name through `suggestions`.
"""
