"""The program that runs a pool's calls inside a task.

The client sends this file's source, so it may import only the standard library and the packages
that follow it on stdin.

A message is a length and that many bytes. The client sends batches. Each begins with a message that has every call as
the parts of its pickle, and the names that stand for large parts. A message follows for each name that the previous
batch did not have.

The worker replies to each call with `FAST` or `SLOW` and a message, before it starts the next one. `RETURNED` and a
count mean that it will not start the last calls of the batch.
"""

import faulthandler
import io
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
from typing import IO, Any

LENGTH = struct.Struct("!Q")
FAST, SLOW, RETURNED = b"F", b"S", b"R"
_FAST_SECONDS = 0.001
_BATCH_SECONDS = 0.05
READY = b"\0mesoctl worker ready\0"
"""Separates the messages on stdout from whatever the interpreter printed while it started."""
LOCK_FILE = ".pool-lock"
"""The file in the sandbox that a worker locks, which keeps the task of a run without a lease from exiting."""


def frame(payload: bytes) -> bytes:
    """Return the message for a payload."""
    return LENGTH.pack(len(payload)) + payload


def _read(stream: IO[bytes]) -> bytes:
    return stream.read(*LENGTH.unpack(stream.read(LENGTH.size)))


def _read_batch(stream: IO[bytes], named: dict[str, bytes]) -> deque[list[bytes]]:
    calls, names = pickle.loads(_read(stream))
    for name in named.keys() - names:
        del named[name]
    named.update({name: _read(stream) for name in names if name not in named})
    return deque([named[part] if isinstance(part, str) else part for part in call] for call in calls)


class _PartReader(io.RawIOBase):
    """Reads parts in turn. Joining them would need their memory again."""

    def __init__(self, parts: list[bytes]) -> None:
        self._parts = deque(map(io.BytesIO, parts))

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        while self._parts:
            if count := self._parts[0].readinto(buffer):
                return count
            self._parts.popleft()
        return 0


def _install(files: dict[str, bytes], directory: str) -> None:
    for name, content in files.items():
        path = os.path.join(directory, name)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "wb") as file:
            file.write(content)
    sys.path.insert(0, directory)


def _execute(call: list[bytes], dumps: Callable[[object], bytes]) -> bytes:
    """Return the pickle of `(result, None)` or `(pickled exception, traceback)`."""
    try:
        function, args, kwargs = pickle.load(io.BufferedReader(_PartReader(call)))
        return dumps((function(*args, **kwargs), None))
    except BaseException as error:
        if isinstance(error, ModuleNotFoundError):
            error.add_note(f"Install it for the workers' {sys.executable}, or pass it in modules=.")
        if isinstance(error, FileNotFoundError) and not os.path.isabs(str(error.filename)):
            with suppress(OSError):  # The call may have deleted its directory.
                error.add_note(f"The call ran in {os.getcwd()} on its agent. Pass an absolute path, or workdir=.")
        trace = traceback.format_exc()[-1_000_000:]
        try:
            return dumps((dumps(error), trace))
        except Exception:
            return dumps((b"", trace))


def _run_batch(batch: deque[list[bytes]], send: Callable[..., None], dumps: Callable[[object], bytes]) -> None:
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
            send((FAST if time.monotonic() - started < _FAST_SECONDS else SLOW) + LENGTH.pack(len(reply)), reply)
            call = batch.popleft() if batch else []
    if timer:
        timer.cancel()


def main() -> None:
    """Run calls until stdin closes. The client sends the first one only after `READY`."""
    import fcntl  # Clients import this module too, and Windows lacks fcntl.

    sandbox = os.environ["MESOS_SANDBOX"]
    files, workdir = pickle.loads(_read(sys.stdin.buffer))
    _install(files, os.path.join(sandbox, "pool-modules"))
    import cloudpickle

    if workdir:
        os.chdir(workdir)
    with open(os.dup(0), "rb") as calls, open(os.dup(1), "wb") as results:
        # Calls and their subprocesses must not read or write the messages.
        os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
        os.dup2(2, 1)
        sys.stdout = sys.stderr
        faulthandler.enable()
        lock = os.open(os.path.join(sandbox, LOCK_FILE), os.O_RDWR | os.O_CREAT, 0o600)
        fcntl.lockf(lock, fcntl.LOCK_SH)

        def send(*data: bytes) -> None:
            results.writelines(data)
            results.flush()

        send(READY)
        named: dict[str, bytes] = {}
        while calls.peek(1):
            _run_batch(_read_batch(calls, named), send, cloudpickle.dumps)
