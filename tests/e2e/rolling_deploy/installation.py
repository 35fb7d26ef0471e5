"""What an operator does with a site behind HAProxy and both pools. A release is a fork server."""

import signal
import socket
from contextlib import ExitStack, contextmanager

from tests.e2e.deployment import Deployment
from tests.support.archives.sources import environment_for
from tests.support.logins import as_login
from tests.support.servers.daemons import daemons, haproxy
from tests.support.servers.embedded import flush
from tests.support.servers.mail import mailbox


class Installation:
    def __init__(self, deployment, proxy, box):
        self.deployment, self.box, self._proxy = deployment, box, proxy
        self.address = f"http://127.0.0.1:{proxy.port}"

    def run(self, *arguments):
        code, output = self.deployment.run(*arguments)
        assert code == 0, output
        return output

    def install(self, release):
        """Run a release's `db upgrade`, as Compose does also when it rolls back."""
        self.deployment.fork_server = release
        return self.run("db", "upgrade")

    def start(self):
        """Start the site and the workers of the release that was installed last."""
        deployment = self.deployment
        return [deployment.start_site(), deployment.start_worker(), deployment.start_worker("bulk")]

    def switch_proxy(self):
        """Send further requests to the site that was started last."""
        port = self.deployment.site.rpartition(":")[2]
        with socket.socket(socket.AF_UNIX) as control:
            control.connect(str(self._proxy.folder / "control"))
            control.sendall(f"set server ours/site addr 127.0.0.1 port {port}\n".encode())
            assert b"port" in control.recv(1000)

    def stop(self, processes):
        for process in processes:
            process.signal(signal.SIGTERM)
        assert [process.wait() for process in processes] == [0] * len(processes)

    def errors(self):
        """Return the errors that any process has logged."""
        events = (event for process in self.deployment.processes for event in process.events())
        return [event for event in events if event.get("level") in {"error", "critical"}]


@contextmanager
def open_installation(databases, redis_url, folder, *, release, emulator):
    """Install a release on empty servers, with restricted logins and a provider that bills."""
    flush(redis_url)
    with ExitStack() as stack:
        url, other_url = databases.empty(), databases.migrated()
        stack.callback(databases.drop, url)
        stack.callback(databases.drop, other_url)
        box = stack.enter_context(mailbox())
        proxy = haproxy(
            stack.enter_context(daemons()),
            *("option http-server-close", "retries 0", "server site 127.0.0.1:1"),
            *("global", "stats socket unix@control level admin"),
            mode="http",
        )
        deployment = Deployment(folder, url, redis_url, fork_server=emulator)
        stack.callback(deployment.stop)
        deployment.start_archive()
        installation = Installation(deployment, proxy, box)
        deployment.settings |= environment_for("searchapi", deployment.archive) | {
            "PPCFETCH_ARCHIVE_EMULATED": "true",
            "PPCFETCH_MAIL_URL": f"smtp://127.0.0.1:{box.port}",
            "PPCFETCH_MAIL_FROM": "ads@agency.example",
            "PPCFETCH_SITE_URL": installation.address,
            "PPCFETCH_ASK_ABOVE_PAGES": "1000",
            "PPCFETCH_PREVIEWS": "10",
            "PPCFETCH_SWEEP_SECONDS": "0.3",
        }
        installation.install(release)
        for part in ("site", "workers"):
            as_login(other_url, part)  # creates the login; its rights here are that release's
            installation.run("db", "grant", f"test_{part}", "--for", part)
        yield installation
