"""Handling shared by all requests: sessions, permissions, headers, limits, errors and logging.

Most modules have an `install` function, which `web.create_app` calls. Start reading at `visitor`.
"""
