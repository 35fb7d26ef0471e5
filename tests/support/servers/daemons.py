"""Other people's servers as child processes on loopback, each with a folder of its own."""

import os
import shutil
import signal
import socket
from contextlib import ExitStack, contextmanager, suppress

import psutil

from ppcfetch.infrastructure.local_servers.process import start_child
from ppcfetch.infrastructure.local_servers.system_user import new_account
from ppcfetch.wiring.local_stack import free_port
from tests.support.programs import require
from tests.support.servers.embedded import short_folder
from tests.support.waiting import wait_until


def find(name):
    """Return the path of a program; Debian keeps some where only root looks."""
    return shutil.which(name) or shutil.which(name, path="/usr/sbin")


def program(name):
    require(name, found=find(name))
    return find(name)


class Daemon:
    """One server, which never runs as root."""

    def __init__(self, folder):
        self.folder = folder
        self.port = free_port()
        self.log = folder / "log"
        self._account = new_account()
        self._process = None
        folder.mkdir()
        os.chown(folder, self._account.uid, self._account.gid)

    def write(self, name, text):
        file = self.folder / name
        file.write_text(text)
        os.chown(file, self._account.uid, self._account.gid)
        return file

    def run(self, *command):
        """Run a command to its end as the server's user."""
        assert self._spawn(command, {}).wait() == 0, self.log.read_text()

    def start(self, *command, **environment):
        self._launch = command, environment
        return self.start_again()

    def start_again(self):
        self._process = self._spawn(*self._launch)
        wait_until(self._listens, describe=f"{self.folder.name} listens")
        return self

    def freeze(self):
        """Stop all its processes; the kernel still accepts connections and data for them."""
        roots = self._roots()
        _signal(roots, signal.SIGSTOP)
        children = []
        for root in roots:
            with suppress(psutil.NoSuchProcess):
                children += root.children(recursive=True)
        _signal(children, signal.SIGSTOP)
        return roots + children

    def kill(self):
        _signal(self.freeze(), signal.SIGKILL)
        if self._process:
            self._process.wait()
        self._free_shared_memory()

    def print_log(self):
        """Print the end of its log, which pytest shows after a failure."""
        with suppress(FileNotFoundError):
            print(f"--- {self.folder.name}\n{self.log.read_text()[-2500:]}")  # noqa: T201 - for pytest

    def _roots(self):
        """Return the child, and the PostgreSQL that Patroni has detached from itself."""
        is_alive = self._process and self._process.poll() is None
        roots = [psutil.Process(self._process.pid)] if is_alive else []
        with suppress(psutil.Error, IndexError):
            server = psutil.Process(int(self._lock_file()[0]))
            if str(self.folder / "data") in server.cmdline():
                roots.append(server)
        return roots

    def _lock_file(self):
        with suppress(FileNotFoundError):
            return (self.folder / "data/postmaster.pid").read_text().splitlines()
        return []

    def _free_shared_memory(self):
        """Remove the segment that a killed PostgreSQL leaves in the kernel."""
        for line in self._lock_file()[6:7]:
            (self.folder / "data/postmaster.pid").unlink()
            if line.strip() and find("ipcrm"):
                self._spawn([find("ipcrm"), "-m", line.split()[1]], {}).wait()

    def _spawn(self, command, environment):
        with self.log.open("ab") as log:
            return start_child(
                [str(word) for word in command],
                log=log,
                environment={"LC_ALL": "C.UTF-8", "PATH": "/usr/bin:/bin", **environment},
                death_signal=signal.SIGTERM,
                folder=self.folder,
                account=self._account,
            )

    def _listens(self):
        assert self._process.poll() is None, self.log.read_text()
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0


def _signal(processes, number):
    for process in processes:
        with suppress(psutil.NoSuchProcess):
            process.send_signal(number)


@contextmanager
def daemons():
    """Yield a function that prepares a daemon by name; kill them all at the end."""
    with short_folder() as folder, ExitStack() as stack:

        def prepare(name):
            daemon = Daemon(folder / name)
            stack.callback(daemon.print_log)
            stack.callback(daemon.kill)
            return daemon

        yield prepare


def haproxy(prepare, *lines, mode="tcp"):
    """Start HAProxy with these checks and servers."""
    proxy = prepare("haproxy")
    configuration = [
        "global",
        "maxconn 200",
        "listen ours",
        f"bind 127.0.0.1:{proxy.port}",
        f"mode {mode}",
        "timeout connect 3s",
        "timeout client 30m",
        "timeout server 30m",
        "default-server inter 1s fall 3 rise 1 on-marked-down shutdown-sessions",
        *lines,
        "",
    ]
    return proxy.start(program("haproxy"), "-f", proxy.write("conf", "\n".join(configuration)))
