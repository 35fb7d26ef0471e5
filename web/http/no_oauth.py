"""Tell an AI assistant that tries OAuth that it needs an API key instead.

Ada mistypes her key, so `/mcp` answers 401. Her assistant then assumes OAuth, and posts JSON to
OAuth's default address for new clients, `/register`. That is our sign-up form, and the assistant
would show her the HTML of its error page.
"""

from http import HTTPStatus

from flask import Flask, Response, jsonify, request

from web.http.visitor import keep_private


def install(app: Flask) -> None:
    """Answer JSON that is sent to the sign-up form. Call this before forms are validated."""

    @app.before_request
    def refuse_oauth_client() -> Response | None:
        if request.endpoint != "accounts.send_register" or not request.is_json:
            return None
        keep_private()
        response = jsonify(  # Clients show an error only if it has the format of RFC 7591.
            error="invalid_client_metadata",
            error_description="This site has no OAuth. The API key is missing or not valid."
            " Create one on your account page, and send it as 'Authorization: Bearer KEY'.",
        )
        response.status_code = HTTPStatus.BAD_REQUEST
        return response
