"""A person with a browser without scripts."""

import re
from dataclasses import dataclass, field

import httpx
from bs4 import BeautifulSoup

from tests.e2e.loopback import open_client

PASSWORD = "a plain sentence of words"


@dataclass
class Visitor:
    """A visitor of the site, who can sign in."""

    site: str
    client: httpx.Client = field(init=False)

    def __post_init__(self) -> None:
        """Open the browser."""
        self.client = open_client(base_url=self.site, follow_redirects=True)

    def close(self) -> None:
        """Close the browser."""
        self.client.close()

    def get(self, path: str) -> BeautifulSoup:
        """Open a page, whatever its status."""
        return BeautifulSoup(self.client.get(path).text, "lxml")

    def register(self, email: str) -> None:
        """Create an account, which also signs in."""
        answer = self._send(self.get("/register"), email=email, password=PASSWORD)
        assert answer.is_success, answer.text

    def log_in(self, email: str, password: str) -> None:
        """Sign in to an account."""
        answer = self._send(self.get("/login"), email=email, password=password)
        assert answer.is_success, answer.text

    def refresh(self, domain: str, page: BeautifulSoup | None = None) -> httpx.Response:
        """Press *Check now* on a domain's page, opened now or before."""
        opened = page or self.get(f"/domains/{domain}")
        return self._send(opened, action=f"/domains/{domain}/refresh")

    def stop(self, domain: str) -> httpx.Response:
        """Press *Stop* on a domain's page."""
        return self._send(self.get(f"/domains/{domain}"), action=f"/domains/{domain}/stop")

    def watch(self, domain: str) -> httpx.Response:
        """Press *Watch* on a domain's page."""
        return self._send(self.get(f"/domains/{domain}"), action=f"/domains/{domain}/watch")

    def watch_all(self, domains: list[str]) -> httpx.Response:
        """Add domains on the watchlist."""
        return self._send(self.get("/watch"), action="/watch", domains=" ".join(domains))

    def press(self, path: str, action: str) -> httpx.Response:
        """Send one of the forms of a page, such as `watch`."""
        return self._send(self.get(path), action=f"{path}/{action}")

    def create_key(self) -> str:
        """Create an API key that may request checks."""
        fields = {"name": "program", "may_request": "1"}
        page = self._send(self.get("/account"), action="/account/keys", **fields)
        found = re.search(r"ppcfetch_[\w-]{43}", page.text)
        assert found, page.text
        return found[0]

    def create_list(self, name: str, text: str) -> str:
        """Paste a text, confirm what was understood of it, and return the address of the list."""
        typed = self._send(self.get("/lists/new"), action="/lists/preview", name=name, domains=text)
        preview = BeautifulSoup(typed.text, "lxml")
        domains, rivals = (field.get_text() for field in preview.select("textarea")[:2])
        created = self._send(preview, action="/lists", name=name, domains=domains, rivals=rivals)
        assert created.is_success, created.text
        return created.url.path

    def subscribe(self, list_id: str) -> None:
        """Choose a daily e-mail about a list."""
        fields = {"list": list_id, "time": "daily", "hour": "8", "channel": "mail"}
        response = self._send(self.get("/messages"), action="/messages", **fields)
        assert response.is_success, response.text

    def submit(self, path: str, *, action: str = "", **fields: str) -> None:
        """Open a page and send one of its forms, which must succeed."""
        response = self._send(self.get(path), action=action, address=path, **fields)
        assert response.is_success, response.text

    def _send(
        self, page: BeautifulSoup, *, action: str = "", address: str = "", **fields: str
    ) -> httpx.Response:
        for form in page.find_all("form"):
            if form.get("method") != "post":
                continue
            target = str(form.get("action", address))
            if action and target != action:
                continue
            if not action and target == "/logout":
                continue
            hidden = {
                str(one["name"]): str(one.get("value", ""))
                for one in form.find_all("input")
                if one.get("type") == "hidden"
            }
            return self.client.post(target, data=hidden | fields)
        raise AssertionError(f"no form {action!r} on the page: {page.get_text(' ', strip=True)}")
