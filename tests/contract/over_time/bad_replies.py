"""Spoil chosen replies of any source about one domain, and let each run send only one request."""

import json
from dataclasses import replace

from fixtures.emulator.faults import Reply
from ppcfetch.infrastructure.redis.keys import Keys

_CURSOR_KEYS = {"2", "serpapi_pagination", "pagination"}


def _without_cursor(reply, _source):
    page = {key: value for key, value in json.loads(reply.body).items() if key not in _CURSOR_KEYS}
    return replace(reply, body=json.dumps(page).encode())


def _error(words, at_google):
    body = json.dumps({"search_metadata": {"status": "Success"}, "error": words}).encode()
    return lambda _reply, source: Reply(200, at_google if source == "google" else body)


BAD_REPLIES = {
    "503": lambda _reply, _source: Reply(503, b'{"error": "Try again."}'),
    "cut_json": lambda reply, _source: replace(reply, body=reply.body[:500]),
    "unknown_error": _error("Oops.", at_google=b'{"1": "Oops."}'),
    "no_cursor": _without_cursor,
    "no_results": _error("Google hasn't returned any results.", at_google=b"{}"),
}
_CACHED = {"unknown_error", "no_cursor", "no_results"}
"""SerpApi takes these for successes, and so repeats them from its cache."""


class Spoiler:
    """Stands before a site's emulator. `faults` names a bad reply by the number of its request."""

    def __init__(self, site, source, domain, faults, *, is_slow=False):
        self._site, self._source, self._domain = site, source, domain
        self._faults, self._is_slow, self._cache = faults, is_slow, {}
        self._answer, site.emulator.answer = site.emulator.answer, self._spoil
        self.for_domain = self.searches = 0

    def _spoil(self, request):
        reply = self._answer(request)
        if "engine=" not in request.url and "SearchCreatives" not in request.url:
            return reply
        self.searches += 1
        if self._is_slow:
            self._use_up_permits()
        if self._domain not in f"{request.url} {request.form}":
            return reply
        self.for_domain += 1
        if fault := self._faults.get(self.for_domain):
            reply = BAD_REPLIES[fault](reply, self._source)
            if self._source == "serpapi" and fault in _CACHED:
                self._cache[request.url.replace("&no_cache=true", "")] = reply
        return self._cache.get(request.url, reply)

    def _use_up_permits(self):
        """Put the rate limit into debt, so deeply that it outlasts a run on a slow machine."""
        worker = self._site.worker
        for egress in worker.settings.egresses:
            worker.redis.general.hset(Keys().pace(egress), "tokens", -5)
