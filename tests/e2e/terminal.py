"""A person who runs a program at a real terminal."""

import os
import signal
import subprocess
import sys
import termios
from contextlib import contextmanager, suppress
from dataclasses import dataclass

from tests.support.waiting import wait_until

CTRL_C = "\x03"
# A session's leader gets the first terminal that it opens, and with it the signal of Ctrl-C.
WITH_TERMINAL = """
import os, signal, sys
signal.signal(signal.SIGINT, signal.default_int_handler)
os.close(os.open(os.ttyname(0), os.O_RDWR))
os.execvp(sys.argv[1], sys.argv[1:])
"""


@dataclass
class Terminal:
    keyboard: int
    popen: subprocess.Popen
    screen: str = ""
    answered: int = 0

    def read(self):
        with suppress(OSError):  # Nothing new, or the program has ended.
            while chunk := os.read(self.keyboard, 4096):
                self.screen += chunk.decode(errors="replace")
        return self.screen

    def answer(self, question, typed, *, timeout=300):
        """Wait for a question, and for a hidden one until the terminal no longer echoes."""

        def is_asked():
            assert self.popen.poll() is None, self.read()
            _, found, rest = self.read()[self.answered :].partition(question)
            echoes = termios.tcgetattr(self.keyboard)[3] & termios.ECHO
            return found and ":" in rest and not ("(hidden" in rest and echoes)

        wait_until(is_asked, describe=f"{question!r} is asked", timeout=timeout)
        self.answered = len(self.screen)
        self.press(typed if typed == CTRL_C else f"{typed}\n")

    def press(self, keys):
        os.write(self.keyboard, keys.encode())

    def wait_for(self, words):
        def is_shown():
            has_ended = self.popen.poll() is not None
            assert words in self.read() or not has_ended, self.screen
            return words in self.screen

        wait_until(is_shown, describe=f"{words!r} is shown", timeout=300)

    def end(self):
        wait_until(lambda: self.read() and self.popen.poll() is not None, describe="it has ended")
        self.read()
        return self.popen.returncode


@contextmanager
def terminal(*command, **options):
    keyboard, device = os.openpty()
    os.set_blocking(keyboard, False)
    streams = {"stdin": device, "stdout": device, "stderr": device}
    program = [sys.executable, "-c", WITH_TERMINAL, *command]
    with subprocess.Popen(program, start_new_session=True, **streams, **options) as popen:
        os.close(device)
        try:
            yield Terminal(keyboard, popen)
        finally:
            if popen.poll() is None:  # Closing hangs up on the leader alone, and make then waits.
                os.killpg(popen.pid, signal.SIGHUP)
            os.close(keyboard)
