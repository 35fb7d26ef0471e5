"""The retired Jinja environment of `web.rendering.shortcuts`."""

from flask.templating import Environment


class QuickEnvironment(Environment):
    """Flask's own environment, which the site now uses."""
