"""Pickles calls, so that data which consecutive calls share travels to each worker once.

A pickler writes the content of a large array or string separately, without copying it. Such a part is named by its
digest, so an argument that has changed is sent again.
"""

import hashlib
import pickle
from collections.abc import Callable
from types import SimpleNamespace
from typing import Any

import cloudpickle

from .worker import LENGTH, frame

_MIN_NAMED_BYTES = 64 * 1024


class CallWriter:
    """Builds and sends the batches of one worker, in the format that `worker.py` describes."""

    def __init__(self, write: Callable[[bytes | memoryview], None]) -> None:
        self._write = write
        self._calls: list[list[bytes | str]] = []
        self._named: dict[str, bytes | memoryview] = {}
        self._known: set[str] = set()
        self.size = 0
        """The bytes of the calls that were added since the last batch."""

    def add(self, call: object) -> None:
        """Add a call to the next batch, which is unchanged if pickling fails."""
        parts: list[Any] = []
        cloudpickle.dump(call, SimpleNamespace(write=parts.append))
        self._calls.append([self._add_part(part) for part in parts])

    def _add_part(self, part: bytes | bytearray | pickle.PickleBuffer) -> bytes | str:
        data = part.raw() if isinstance(part, pickle.PickleBuffer) else bytes(part)
        self.size += len(data)
        if len(data) < _MIN_NAMED_BYTES:
            return bytes(data)
        name = hashlib.sha256(data).hexdigest()
        self._named[name] = data
        return name

    def send(self) -> None:
        self._write(frame(pickle.dumps((self._calls, list(self._named)))))
        for name, data in self._named.items():
            if name not in self._known:
                self._write(LENGTH.pack(len(data)))
                self._write(data)
        self._known, self._named, self._calls, self.size = set(self._named), {}, [], 0
