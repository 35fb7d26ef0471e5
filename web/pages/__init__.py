"""The site's standalone pages, such as the start page (`home`), an ad's page and the sitemap."""

from flask import Blueprint

blueprint = Blueprint("pages", __name__)
"""Search, feeds and the pages of a domain use this blueprint too."""
