"""Replays of three queue outages that ppcfetch is built to prevent, for `ppcfetch incident`.

Each replay runs a deliberately naive queue and then ppcfetch's queue on temporary servers, and
returns the measurements of both.
"""
