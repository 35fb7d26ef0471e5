"""Run OCR in a subprocess, which exists only while there are pictures to read.

An OCR engine returns all its memory only when its process exits. Run as a program, this file is
that subprocess: it reads pickled pictures from standard input and writes back transcripts. It
imports nothing that needs the database, whose libraries would take 30 MiB.
"""

import os
import pickle
import signal
import subprocess
import sys
import time
from contextlib import suppress
from pathlib import Path
from typing import IO, Any

from ppcfetch.ad_content.ocr.engine import Transcript
from ppcfetch.errors import PpcFetchError
from ppcfetch.infrastructure.memory import limit_free_memory, release_memory

_IDLE_SECONDS = 20.0
"""Starting takes a second or two, so the process waits for pictures that are still arriving."""


class ReaderProcess:
    """A proxy for a `PictureReader` in a subprocess. Only one thread may use it."""

    def __init__(
        self, *, idle_seconds: float = _IDLE_SECONDS, rapid_models: Path | None = None
    ) -> None:
        """Start the process, so that a broken engine fails before a picture is blamed for it.

        Raises: PpcFetchError.
        """
        self._idle_seconds = idle_seconds
        self._arguments = [str(rapid_models)] if rapid_models else []
        self._process: subprocess.Popen[bytes] | None = None
        self._used_at = 0.0
        self._exchange(b"")

    def transcribe(self, body: bytes) -> Transcript:
        """Return the text in a picture. Raises: PpcFetchError if the subprocess dies."""
        transcript: Transcript = self._exchange(body)
        return transcript

    def close_if_idle(self) -> None:
        """End the process if it has had no picture for a while."""
        if time.monotonic() - self._used_at >= self._idle_seconds:
            self.close()

    def close(self) -> None:
        """End the process. The next picture starts another."""
        process, self._process = self._process, None
        if process is not None:
            process.kill()
            with suppress(BrokenPipeError), process:  # closes the pipes, and waits for it
                pass

    def _exchange(self, body: bytes) -> Any:
        """Send a picture and return its transcript. An empty `body` is a ping, returning None."""
        if self._process is None or self._process.poll() is not None:
            self.close()
            command = [sys.executable, "-m", __name__, *self._arguments]
            self._process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        process = self._process
        assert process.stdin and process.stdout  # noqa: S101, PT018 - both are pipes
        try:
            _send(process.stdin, body)
            return pickle.load(process.stdout)  # noqa: S301 - from our own process
        except EOFError, BrokenPipeError, pickle.UnpicklingError:
            code = process.wait()
            self.close()
            raise PpcFetchError(f"the OCR engine ended with code {code}") from None
        finally:
            self._used_at = time.monotonic()


def _send(pipe: IO[bytes], value: object) -> None:
    pickle.dump(value, pipe)
    pipe.flush()


def _serve(rapid_models: Path | None = None) -> None:
    # Ctrl-C and systemd signal both processes. This one goes on until its input ends.
    for signal_number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(signal_number, signal.SIG_IGN)
    result_pipe = os.fdopen(os.dup(sys.stdout.fileno()), "wb")
    os.dup2(sys.stderr.fileno(), sys.stdout.fileno())  # keep the engine's prints out of the pipe

    from ppcfetch.ad_content.screenshots import PictureReader  # noqa: PLC0415 - only in this process

    limit_free_memory()
    with PictureReader(rapid_models=rapid_models) as reader, suppress(EOFError, BrokenPipeError):
        while True:
            body = pickle.load(sys.stdin.buffer)  # noqa: S301 - from our own process
            transcript = None  # the answer to the empty request that tests the start-up
            if body:
                transcript = reader.transcribe(body)
            _send(result_pipe, transcript)
            release_memory()


if __name__ == "__main__":
    _serve(*map(Path, sys.argv[1:]))
