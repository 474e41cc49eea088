"""Renews the lease of a job or run in the background."""

import logging
import threading
import time
from collections.abc import Callable
from functools import partial
from typing import Literal, Self

from .connection import Connection
from .errors import ConflictError, DeniedError, MesoctlError, NotFoundError
from .generated.api import Api

_RENEWALS_PER_LEASE = 4
_log = logging.getLogger("mesoctl")


class Lease:
    """Keeps a job or run alive until `close`, or until this process exits. Create it with `Client.keep_alive`."""

    def __init__(
        self,
        connection: Connection,
        kind: Literal["job", "run"],
        name: str,
        on_lost: Callable[[MesoctlError], object] | None,
    ) -> None:
        self._connection, self._kind, self._name = connection, kind, name
        self._on_lost = on_lost or partial(_log.warning, "Lost the lease of %s %s: %s", kind, name)
        self._closed = threading.Event()
        self._seconds = 60
        self._renew(timeout=None)
        threading.Thread(target=self._keep, name="mesoctl-lease", daemon=True).start()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Stop renewing. The job or run ends when its lease expires."""
        self._closed.set()

    def _renew(self, timeout: float | None) -> None:
        api = Api(partial(self._connection.request, timeout=timeout))
        response = api.perform_action({"kind": self._kind, "name": self._name, "action": "renew"})
        self._seconds = response.get("lease_seconds", self._seconds)  # Release 0.3.0 omits the field.
        if not self._seconds:
            raise ConflictError(f"Cannot renew {self._kind} {self._name}: it has ended, or has no lease.")

    def _keep(self) -> None:
        interval, sent_at, denials = self._seconds / _RENEWALS_PER_LEASE, time.monotonic(), 0
        while not self._closed.wait(sent_at + interval - time.monotonic()):
            sent_at = time.monotonic()
            try:
                self._renew(timeout=2 * interval)
                denials = 0
            except MesoctlError as error:
                # A token can be replaced while the lease lasts. No lease expires during an outage, or under an
                # earlier release, which finds the request invalid.
                denials += isinstance(error, DeniedError)
                is_lost = isinstance(error, NotFoundError | ConflictError) or denials == _RENEWALS_PER_LEASE
                if is_lost and not self._closed.is_set():
                    self.close()
                    self._on_lost(error)
