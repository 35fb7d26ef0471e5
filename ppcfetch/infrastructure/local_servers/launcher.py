"""A wrapper script that switches user, arranges to die with its parent, and execs a program.

`process.start_child` runs it. ``preexec_fn`` could do the same, but can deadlock a process that has
threads. The user is changed first, because that resets the parent-death signal.

Arguments: the parent's PID, user ID and group ID (-1 keeps them), parent-death signal, the program,
and its arguments.
"""

import ctypes
import os
import signal
import sys

_PR_SET_PDEATHSIG = 1


def main(arguments: list[str]) -> None:
    """Exec the program, or exit if the parent has already ended."""
    parent, user, group, death_signal = (int(text) for text in arguments[:4])
    # Python ignores these two signals, and the server would inherit that.
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    signal.signal(signal.SIGXFSZ, signal.SIG_DFL)
    signal.pthread_sigmask(signal.SIG_SETMASK, [])
    os.umask(0o077)
    if user >= 0:
        os.setgroups([])
        os.setgid(group)
        os.setuid(user)
    end_with_parent(parent, death_signal)
    os.execv(arguments[4], arguments[4:])  # noqa: S606 - a fixed program, without a shell


def end_with_parent(parent: int, death_signal: int) -> None:
    """Have Linux send us this signal when the parent ends; exit if it already has."""
    if sys.platform == "linux":
        ctypes.CDLL(None).prctl(_PR_SET_PDEATHSIG, death_signal, 0, 0, 0)
    if os.getppid() != parent:
        sys.exit("the process that started this server has ended")


if __name__ == "__main__":
    main(sys.argv[1:])
