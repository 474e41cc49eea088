"""The program that runs a pool's calls inside a task.

The client sends this file's source, so it may import only the standard library and the packages
that follow it on stdin.

A message is a length and a pickle. The client sends a batch: a count, and a message for each call. The worker replies
to each call with `FAST` or `SLOW` and a message, before it starts the next one. `RETURNED` and a count mean that it
will not start the last calls of the batch.
"""

import faulthandler
import os
import pickle
import struct
import sys
import threading
import time
import traceback
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from typing import IO

LENGTH = struct.Struct("!I")
MAX_MESSAGE_BYTES = 64 * 1024**2
FAST, SLOW, RETURNED = b"F", b"S", b"R"
_FAST_SECONDS = 0.001
_BATCH_SECONDS = 0.05
READY = b"\0mesoctl worker ready\0"
"""Separates the messages on stdout from whatever the interpreter printed while it started."""
LOCK_FILE = ".pool-lock"
"""The file in the sandbox that a worker locks, which keeps the task's command from exiting."""


def frame(payload: bytes, what: str) -> bytes:
    """Return the message for a payload. `what` names the payload if it is too large."""
    if len(payload) > MAX_MESSAGE_BYTES:
        raise ValueError(
            f"Cannot send {what}: {len(payload):,} bytes exceed the limit of 64 MiB. Put large data in a volume."
        )
    return LENGTH.pack(len(payload)) + payload


def _read(stream: IO[bytes]) -> bytes:
    return stream.read(*LENGTH.unpack(stream.read(LENGTH.size)))


def _install(files: dict[str, bytes], directory: str) -> None:
    for name, content in files.items():
        path = os.path.join(directory, name)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "wb") as file:
            file.write(content)
    sys.path.insert(0, directory)


def _execute(call: bytes, dumps: Callable[[object], bytes]) -> bytes:
    """Return the message `(result, None)` or `(pickled exception, traceback)`."""
    try:
        function, args, kwargs = pickle.loads(call)
        return frame(dumps((function(*args, **kwargs), None)), "the result")
    except BaseException as error:
        if isinstance(error, ModuleNotFoundError):
            error.add_note(f"Install it for the workers' {sys.executable}, or pass it in modules=.")
        trace = traceback.format_exc()[-1_000_000:]
        try:
            return frame(dumps((dumps(error), trace)), "the exception")
        except Exception:
            return frame(dumps((b"", trace)), "the traceback")


def _run_batch(batch: deque[bytes], send: Callable[[bytes], None], dumps: Callable[[object], bytes]) -> None:
    def return_rest() -> None:
        """Let other workers run the calls that wait behind a slow one."""
        with lock:
            if batch:
                send(RETURNED + LENGTH.pack(len(batch)))
                batch.clear()

    lock, call = threading.Lock(), batch.popleft()
    if timer := batch and threading.Timer(_BATCH_SECONDS, return_rest):
        timer.start()
    while call:
        started = time.monotonic()
        reply = _execute(call, dumps)
        with suppress(Exception):  # The call may have closed or replaced the stream.
            sys.stderr.flush()
        with lock:
            send((FAST if time.monotonic() - started < _FAST_SECONDS else SLOW) + reply)
            call = batch.popleft() if batch else b""
    if timer:
        timer.cancel()


def main() -> None:
    """Run calls until stdin closes. The client sends the first one only after `READY`."""
    import fcntl  # Clients import this module too, and Windows lacks fcntl.

    sandbox = os.environ["MESOS_SANDBOX"]
    _install(pickle.loads(_read(sys.stdin.buffer)), os.path.join(sandbox, "pool-modules"))
    import cloudpickle

    with open(os.dup(0), "rb") as calls, open(os.dup(1), "wb") as results:
        # Calls and their subprocesses must not read or write the messages.
        os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
        os.dup2(2, 1)
        sys.stdout = sys.stderr
        faulthandler.enable()
        lock = os.open(os.path.join(sandbox, LOCK_FILE), os.O_RDWR | os.O_CREAT, 0o600)
        fcntl.lockf(lock, fcntl.LOCK_SH)

        def send(data: bytes) -> None:
            results.write(data)
            results.flush()

        send(READY)
        while header := calls.read(LENGTH.size):
            _run_batch(deque(_read(calls) for _ in range(*LENGTH.unpack(header))), send, cloudpickle.dumps)
