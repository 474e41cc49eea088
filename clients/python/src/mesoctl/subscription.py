"""One subscription of a framework: its event stream, and the calls that carry its stream id."""

import math
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from http.client import HTTPException
from typing import Any

from . import mesos
from .connection import Connection, outcome_unknown
from .errors import OutcomeUnknownError, UnavailableError
from .transport import TransportError

_PATH = "/api/v1/scheduler"
_CALL_SECONDS = 15
_OVERDUE_SECONDS = 1
_MISSED_HEARTBEATS = 5


class Subscription:
    """One thread iterates over the events, while others send one call at a time."""

    def __init__(
        self,
        connection: Connection,
        subscribe: mesos.CallSubscribe,
        check: Callable[[], None],
        headers: Mapping[str, str],
    ) -> None:
        call: mesos.Call = {"type": "SUBSCRIBE", "subscribe": subscribe}
        if framework_id := subscribe["framework_info"].get("id"):
            call["framework_id"] = framework_id
        response = connection.send_to_leader(_PATH, call, repeatable=True, headers=headers, check=check, stream=True)
        if response.stream is None:
            raise response.error("SUBSCRIBE")
        self.ended = threading.Event()
        self.reason = ""
        self._connection = connection
        self._address = response.address
        self._stream = response.stream
        self._headers = {**headers, "Mesos-Stream-Id": response.headers.get("Mesos-Stream-Id", "")}
        self._master_id: str | None = None
        self._heartbeat_seconds = 15.0
        self._call_sent_at = math.inf
        self._next_probe_at = 0.0

    def __iter__(self) -> Iterator[mesos.Event]:
        try:
            for event in self._stream:
                if subscribed := event.get("subscribed"):
                    self._master_id = subscribed.get("master_info", {}).get("id")
                    self._heartbeat_seconds = subscribed.get("heartbeat_interval_seconds", 15)
                    self._stream.reader.timeout = _MISSED_HEARTBEATS * self._heartbeat_seconds
                    self._stream.reader.check = self._check_leader
                yield event
        except (OSError, HTTPException, ValueError) as error:
            self.end(f"lost the event stream of {self._address}: {error}")
        self._connection.try_last(self._address)

    def close(self) -> None:
        """Release the stream. Only the iterating thread may call this."""
        self.end(f"{self._address} closed the event stream")
        self._stream.close()

    def end(self, reason: str) -> None:
        """Interrupt the iteration and the call in progress."""
        self.reason = self.reason or reason
        self.ended.set()
        self._stream.interrupt()

    def send(self, call: Mapping[str, Any]) -> None:
        """Send a call. UnavailableError and OutcomeUnknownError end the subscription."""
        self._call_sent_at = time.monotonic()
        try:
            response = self._connection.transport.send(
                self._address, "POST", _PATH, call, headers=self._headers, timeout=_CALL_SECONDS, check=self._check_open
            )
            if response.status >= 300:
                # 403 means that the master has lost the stream, except for the call that it authorizes at once.
                if response.status == 403 and call["type"] != "UPDATE_FRAMEWORK":
                    raise UnavailableError(response.error(call["type"]).message)
                # 400 also rejects the id of a stream whose end is about to arrive.
                if response.status == 400 and self.ended.wait(_OVERDUE_SECONDS):
                    raise UnavailableError(self.reason)
                raise response.error(call["type"])
        except (UnavailableError, OutcomeUnknownError) as error:
            self.end(error.message)
            if isinstance(error, TransportError) and error.was_sent:
                raise outcome_unknown(call["type"], error) from error
            raise
        finally:
            self._call_sent_at = math.inf

    def _check_open(self) -> None:
        if self.ended.is_set():
            raise ConnectionError(self.reason)

    def _check_leader(self) -> None:
        """A frozen leader keeps its connections open, so ask the others while it is overdue."""
        now = time.monotonic()
        heartbeat_at = self._stream.reader.waiting_since + self._heartbeat_seconds
        overdue = now - min(self._call_sent_at, heartbeat_at)
        if self._master_id and overdue >= _OVERDUE_SECONDS and now >= self._next_probe_at:
            self._next_probe_at = now + overdue / 4
            if self._connection.has_new_leader(self._address, self._master_id):
                raise ConnectionError("it is no longer the leader")
