"""Repair URLs that fail because of trailing punctuation, so that the error handler can redirect.

Mail and chat programs often include the punctuation after a link, as in `/domains/shop.example).`
"""

from urllib.parse import quote

from flask import current_app, request
from werkzeug.exceptions import HTTPException

from web.http.return_path import PATH_SAFE, with_query

_STRAY_ENDINGS = "/)]}>.,;:!*'\"” "


def url_without_stray_ending() -> str | None:
    """Return the request's URL without any trailing slash or punctuation.

    Return None if the path has no such ending, or if the trimmed path matches no route.
    """
    path = request.path.rstrip(_STRAY_ENDINGS) or "/"
    if path == request.path:
        return None
    try:
        current_app.url_map.bind("").match(path, "GET")
    except HTTPException:
        return None
    return with_query(quote(request.root_path + path, safe=PATH_SAFE))
