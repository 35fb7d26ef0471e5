"""An AI assistant that calls the site's tools through Flask's test client."""

import re

ACCEPT = {"Accept": "application/json, text/event-stream"}


def message(method, **params):
    return {"jsonrpc": "2.0", "id": 1, "method": method, "params": params}


def tool_call(tool, **arguments):
    return message("tools/call", name=tool, arguments=arguments)


class Assistant:
    """Sends single messages of the older protocol, for which a stateless server needs no more."""

    def __init__(self, site, key):
        self.browser = site.visitor()
        self.headers = ACCEPT | {"Authorization": f"Bearer {key}"}

    @classmethod
    def of(cls, site, user, *, may_request=False):
        return cls(site, site.services.keys.create(user.id, "assistant", may_request=may_request))

    def send(self, body):
        response = self.browser.post("/mcp", json=body, headers=self.headers)
        assert response.status_code == 200, response.text
        return response.json

    def ask(self, tool, **arguments):
        """Return a tool's answer."""
        return self._call(tool, arguments, is_error=False)

    def refusal(self, tool, **arguments):
        """Return the error with which a tool answers."""
        return self._call(tool, arguments, is_error=True)

    def ask_for_all(self, tool, **arguments):
        """Return all parts of an answer, by following what each says about the next."""
        answers = [self.ask(tool, **arguments)]
        while more := re.search(r"(?m)^Left out: .* start=(\d+)\.$", answers[-1]):
            assert int(more[1]) > arguments.get("start", 0)
            arguments["start"] = int(more[1])
            answers.append(self.ask(tool, **arguments))
        return answers

    def _call(self, tool, arguments, *, is_error):
        result = self.send(tool_call(tool, **arguments))["result"]
        [content] = result["content"]
        assert result["isError"] is is_error, content["text"]
        assert len(content["text"]) <= 8_000
        return content["text"]
