"""Links that fail only because of their last characters. The error handler redirects them.

Mail and chat programs often include the punctuation after a link, as in `/domains/shop.example).`
"""

from urllib.parse import quote

from flask import current_app, request
from werkzeug.exceptions import HTTPException

from web.http.return_path import PATH_SAFE, with_query

_STRAY_ENDINGS = "/)]}>.,;:!*'\"” "


def address_without_stray_ending() -> str | None:
    """Return the request's address without a final slash or punctuation.

    Return None if the path has no such ending, or if the rest of it matches no route.
    """
    path = request.path.rstrip(_STRAY_ENDINGS) or "/"
    if path == request.path:
        return None
    try:
        current_app.url_map.bind("").match(path, "GET")
    except HTTPException:
        return None
    return with_query(quote(request.root_path + path, safe=PATH_SAFE))
