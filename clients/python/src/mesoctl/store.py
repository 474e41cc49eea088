"""The masters' key-value store, and the leases that elect one process of several."""

import base64
import math
import socket
import threading
import time
import uuid
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any, NamedTuple, Self

from .connection import Connection
from .errors import ConflictError, InvalidError, MesoctlError, OutcomeUnknownError, UnavailableError, WaitTimeoutError


class Entry(NamedTuple):
    """A stored value. `revision` identifies the write that set it."""

    key: str
    value: bytes
    revision: int


class Store:
    """One namespace of the store. Create it with `Client.store`."""

    def __init__(self, connection: Connection, namespace: str) -> None:
        self._connection = connection
        self.namespace = namespace
        """The name that was passed to `Client.store`."""

    def get(self, key: str) -> Entry | None:
        """Return the entry, or None if the key does not exist."""
        return next(self._read(keys=[key]), None)

    def entries(self, prefix: str = "") -> Iterator[Entry]:
        """Yield the entries whose keys start with `prefix`, in order."""
        return self._read(prefix=prefix)

    def write(
        self,
        values: Mapping[str, bytes | None],
        *,
        if_revision: Mapping[str, int] | None = None,
        lease: StoreLease | None = None,
    ) -> int:
        """Set all keys or none, and return the revision. None deletes a key.

        Raises ConflictError if a key is not at its `if_revision` (0 if absent), or another process has the `lease`.
        """
        changes: dict[str, dict[str, object]] = {
            key: {"key": key, **({"delete": True} if value is None else {"value": base64.b64encode(value).decode()})}
            for key, value in values.items()
        }
        for key, revision in (if_revision or {}).items():
            if key not in changes:
                raise InvalidError(f"Cannot check the revision of {key!r} without writing it. Add it to the values.")
            changes[key]["if_revision"] = revision
        response = self._call("STORE_WRITE", changes=[*changes.values()], **({"lease": lease.id} if lease else {}))
        return int(response["store_written"]["revision"])

    def lease(
        self, name: str, *, holder: str | None = None, ttl: float = 10, value: str = "", timeout: float | None = None
    ) -> StoreLease:
        """Wait for a lease. `ttl` is 2 to 60 seconds. A restarted process with the same `holder` need not wait."""
        holder = holder or f"{socket.gethostname()}/{uuid.uuid4().hex}"
        deadline = math.inf if timeout is None else time.monotonic() + timeout
        while True:
            sent_at = time.monotonic(), time.time()
            try:
                taken = self._call("LEASE_TAKE", ttl / 2, name=name, holder=holder, ttl_ms=int(ttl * 1000), value=value)
                return StoreLease(self, name, taken["lease"]["token"], ttl, sent_at)
            except (ConflictError, UnavailableError, OutcomeUnknownError) as error:
                if not self._connection.was_reached:
                    raise
                if time.monotonic() >= deadline:
                    raise WaitTimeoutError(f"Timed out waiting for the lease {name}: {error}") from error
            time.sleep(0.5)

    def _read(self, **query: Any) -> Iterator[Entry]:
        while True:
            page = self._call("STORE_READ", **query)["store_entries"]
            for entry in page.get("entries", []):
                yield Entry(entry["key"], base64.b64decode(entry.get("value", "")), int(entry["revision"]))
            if not page.get("more"):
                return
            query["after"] = page["entries"][-1]["key"]

    def _call(self, kind: str, timeout: float | None = None, /, **fields: object) -> dict[str, Any]:
        return self._connection.call({"type": kind, kind.lower(): {"namespace": self.namespace, **fields}}, timeout)


class StoreLease:
    """A lease that a library thread renews. Create it with `Store.lease`."""

    def __init__(self, store: Store, name: str, token: int, ttl: float, sent_at: tuple[float, float]) -> None:
        self.id = f"{store.namespace}/{name}/{token}"
        """The fencing token, as `NAMESPACE/NAME/TOKEN`."""
        self._store, self._key, self._ttl, self._sent_at = store, {"name": name, "token": token}, ttl, sent_at
        self._lost = threading.Event()
        threading.Thread(target=self._renew, name="mesoctl-lease", daemon=True).start()

    @property
    def is_held(self) -> bool:
        """Turns false, for good, before the lease can expire."""
        # Only the wall clock shows a suspend. The margin allows for clock drift.
        if max(time.monotonic() - self._sent_at[0], time.time() - self._sent_at[1]) >= 0.8 * self._ttl:
            self._lost.set()
        return not self._lost.is_set()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.release()

    def release(self) -> None:
        """Let another process take the lease at once or, if no master responds, when it expires."""
        self._lost.set()
        with suppress(MesoctlError):
            self._store._call("LEASE_RELEASE", 2, **self._key)

    def _renew(self) -> None:
        interval = pause = self._ttl / 5
        while not self._lost.wait(pause) and self.is_held:
            sent_at = time.monotonic(), time.time()
            try:
                self._store._call("LEASE_TAKE", interval, **self._key)
                self._sent_at, pause = sent_at, interval
            except ConflictError:
                self._lost.set()
            except MesoctlError:
                pause = 0.1
