"""The executor driver.

A library thread keeps the executor subscribed and queues its events. `_sending` covers subscribing
and sending, so the agent receives the updates in order. `_state` is never held during a request.
"""

import base64
import json
import math
import os
import queue
import re
import threading
import time
import uuid
from collections.abc import Iterator, Mapping
from contextlib import closing, suppress
from dataclasses import dataclass
from http.client import HTTPException
from itertools import accumulate
from typing import Any, Self

from . import mesos
from .errors import ConflictError, InvalidError, UnavailableError
from .settings import Settings, parse_address
from .transport import Response, Stream, Transport

_CALL_SECONDS = 15
# Half of the agent's limit for a request, which leaves room for the tasks in SUBSCRIBE.
_MAX_BYTES = 8 * 2**20
_TERMINAL_STATES = ("TASK_FINISHED", "TASK_FAILED", "TASK_KILLED")
_STATES = ("TASK_STARTING", "TASK_RUNNING", "TASK_KILLING", *_TERMINAL_STATES)
_UNITS = {"ns": 1e-9, "us": 1e-6, "ms": 1e-3, "secs": 1, "mins": 60, "hrs": 3600, "days": 86400, "weeks": 604800}


class Task:
    """A task of this executor. Any thread may report its state. Updates after a terminal one are ignored."""

    def __init__(self, info: mesos.TaskInfo, driver: Executor) -> None:
        self.info = info
        """The task's definition."""
        self.id = info["task_id"]["value"]
        """The id with which the scheduler launched the task."""
        self.data = base64.b64decode(info.get("data", ""))
        """The scheduler's input for the task, which may be empty."""
        self.is_terminal = False
        """Whether a terminal state has been reported."""
        self.kill_grace_seconds = _grace_seconds_of(info)
        """The time that the task has to stop after `Kill`, or None if the executor may choose.

        It comes from the `kill_policy` of the latest KILL that had one, or else from that of the task.
        A shutdown limits it to the executor's grace period.
        """
        self._driver = driver

    def __repr__(self) -> str:
        return f"<mesoctl.Task {self.id}>"

    def running(self) -> None:
        """Report that the task has started."""
        self.update("TASK_RUNNING")

    def finish(self, data: bytes = b"") -> None:
        """Report success, with a result for the scheduler."""
        self.update("TASK_FINISHED", data=data)

    def fail(self, message: str) -> None:
        """Report a failure, with its cause."""
        self.update("TASK_FAILED", message=message)

    def killed(self) -> None:
        """Report that the task has stopped after `Kill`."""
        self.update("TASK_KILLED")

    def update(
        self, state: mesos.TaskState, *, data: bytes = b"", message: str = "", healthy: bool | None = None
    ) -> None:
        """Send an update, now or when the agent returns. Raises InvalidError if `data` has 6 MiB or more."""
        if state not in _STATES:
            raise InvalidError(f"Cannot report {state} for task {self.id}. Use one of {', '.join(_STATES)}.")
        status: mesos.TaskStatus = {"task_id": {"value": self.id}, "state": state, "source": "SOURCE_EXECUTOR"}
        status["uuid"], status["timestamp"] = base64.b64encode(uuid.uuid4().bytes).decode(), time.time()
        # The conversions matter, because a stored value of another type would invalidate every SUBSCRIBE.
        if data:
            status["data"] = base64.b64encode(data).decode()
        if message:
            status["message"] = str(message).encode(errors="replace").decode()
        if healthy is not None:
            status["healthy"] = bool(healthy)
        self._driver._update(self, status)


@dataclass(frozen=True)
class Launch:
    """A task to start. Run it on another thread, so that the loop can receive its `Kill`."""

    task: Task
    """The new task, with its input in `Task.data`."""


@dataclass(frozen=True)
class Kill:
    """A task to stop within its `kill_grace_seconds`, and then to report as `killed`. It may arrive twice."""

    task: Task
    """The same object as in the task's `Launch`."""


@dataclass(frozen=True)
class SchedulerMessage:
    """Data from the scheduler."""

    data: bytes
    """The bytes that the scheduler passed to `Scheduler.message`."""


@dataclass(frozen=True)
class ExecutorSubscription:
    """The contents of the agent's SUBSCRIBED event."""

    executor_info: mesos.ExecutorInfo
    """The executor's definition, as its scheduler has launched it."""
    framework_info: mesos.FrameworkInfo
    """The settings of the executor's framework."""
    agent_info: mesos.AgentInfo
    """The agent's id, host name and attributes."""
    container_id: mesos.ContainerID
    """The id of the executor's container."""

    @property
    def data(self) -> bytes:
        """The scheduler's configuration for the executor, `ExecutorInfo.data`, which may be empty."""
        return base64.b64decode(self.executor_info.get("data", ""))


# A `type` statement would not work with isinstance.
ExecutorEvent = Launch | Kill | SchedulerMessage
"""An event of an `Executor`."""


def executor() -> Executor:
    """Subscribe to the agent that has started this process as a custom executor."""
    return Executor(os.environ)


class Executor(Iterator[ExecutorEvent]):
    """The events of a custom executor, for one thread. Create it with `executor`.

    A shutdown yields `Kill` for each live task, and ends the iteration. If the agent refuses the
    executor, or stays away for its recovery timeout, the iteration raises after those events.
    """

    def __init__(self, env: Mapping[str, str]) -> None:
        try:
            self._address = parse_address(env["MESOS_AGENT_ENDPOINT"])
            self._ids = {key: {"value": env[f"MESOS_{key.upper()}"]} for key in ("framework_id", "executor_id")}
        except KeyError as name:
            raise InvalidError(f"Cannot start the executor: {name} is not set. Launch it from a scheduler.") from None
        token = env.get("MESOS_EXECUTOR_AUTHENTICATION_TOKEN")
        self._headers = {"Authorization": f"Bearer {token}"} if token else {}
        self._recovery_seconds = _read_seconds(env, "MESOS_RECOVERY_TIMEOUT", "0secs")
        self._retry_seconds = min(_read_seconds(env, "MESOS_SUBSCRIPTION_BACKOFF_MAX", "2secs"), 0.5)
        self._grace_seconds = _read_seconds(env, "MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD", "5secs")
        self._transport = Transport(Settings(masters=()))
        self._sending, self._state, self._closed = threading.RLock(), threading.Condition(), threading.Event()
        self._stream: Stream | None = None
        self._subscription: ExecutorSubscription | None = None
        self._live: dict[str, Task] = {}
        self._unacknowledged_tasks: dict[str, object] = {}
        self._unacknowledged_updates: dict[str, object] = {}
        self._is_ending = False
        self._failure: Exception | None = None
        # None ends the events.
        self._queue = queue.SimpleQueue[ExecutorEvent | None]()
        self.ended = False
        """Whether `poll` has reached the end of the events."""
        threading.Thread(target=self._run, name="mesoctl-executor", daemon=True).start()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __next__(self) -> ExecutorEvent:
        if (event := self.poll(None)) is None:
            raise StopIteration
        return event

    def poll(self, timeout: float | None = 0) -> ExecutorEvent | None:
        """Return the next event, or None after `timeout` seconds or once the events have `ended`."""
        with suppress(queue.Empty):
            if not self.ended and (event := self._queue.get(timeout=timeout)):
                return event
            self.ended = True
            if self._failure:
                raise self._failure
        return None

    def subscription(self) -> ExecutorSubscription:
        """Return what the agent sent at the latest subscription, and wait for the first one.

        Raises the error of a failed subscription, or ConflictError if the executor was shut down before it.
        """
        with self._state:
            self._state.wait_for(lambda: self._subscription or self._is_ending or self._closed.is_set())
            if self._subscription is None:
                raise self._failure or ConflictError("Cannot read the subscription: the executor was shut down first.")
            return self._subscription

    def message(self, data: bytes) -> None:
        """Send data to the scheduler. Delivery is not guaranteed, so results belong in updates."""
        message = {"data": base64.b64encode(data).decode()}
        self._require_sendable("a message", message)
        self._send("MESSAGE", message)

    def close(self) -> None:
        """Wait up to the grace period for all acknowledgements and, after a shutdown, for the tasks to end."""

        def is_done() -> bool:
            is_busy = self._unacknowledged_updates or (self._is_ending and self._live)
            return not is_busy or self._failure is not None or self._closed.is_set()

        with self._state:
            self._state.wait_for(is_done, self._grace_seconds)
            self._closed.set()
            self._state.notify_all()
        self._queue.put(None)
        self._disconnect()

    def _require_sendable(self, what: str, body: object) -> None:
        if self._closed.is_set():
            raise ConflictError(f"Cannot send {what} after close().")
        if (size := len(json.dumps(body))) > _MAX_BYTES:
            raise InvalidError(f"Cannot send {what}: its {size} bytes of JSON exceed 8 MiB. Put large data in a file.")

    def _update(self, task: Task, status: mesos.TaskStatus) -> None:
        with self._sending:
            if task.is_terminal:
                return
            with self._state:
                self._require_sendable(f"an update of task {task.id}", status)
                self._unacknowledged_updates[status["uuid"]] = {"status": status}
                if status["state"] in _TERMINAL_STATES:
                    task.is_terminal = True
                    self._live.pop(task.id, None)
            self._send("UPDATE", {"status": status})

    def _post(self, kind: str, body: object) -> Response:
        call = {**self._ids, "type": kind, kind.lower(): body}
        return self._transport.send(
            self._address, "POST", "/api/v1/executor", call, headers=self._headers, timeout=_CALL_SECONDS, stream=True
        )

    def _send(self, kind: str, body: object) -> None:
        """Send a call if subscribed. A failure forces a resubscription, so that no update overtakes a lost one."""
        with self._sending:
            with suppress(UnavailableError):
                if self._stream is None or self._post(kind, body).status == 202:
                    return
            self._disconnect()

    def _disconnect(self) -> None:
        stream, self._stream = self._stream, None
        if stream:
            stream.interrupt()

    def _run(self) -> None:
        """Keep the executor subscribed. This and the following methods run on the thread."""
        lost_at = time.monotonic()
        try:
            while not self._closed.is_set():
                try:
                    self._follow(self._subscribe())
                    lost_at = time.monotonic()
                except UnavailableError as error:
                    if time.monotonic() - lost_at >= self._recovery_seconds:
                        limit = f"the recovery timeout of {self._recovery_seconds:g} s"
                        raise UnavailableError(f"Cannot subscribe to the agent within {limit}: {error}") from error
                self._closed.wait(self._retry_seconds)
        except Exception as error:
            with self._state:
                self._failure = error
                self._receive({"type": "SHUTDOWN"})
        finally:
            self._transport.close()

    def _subscribe(self) -> Stream:
        with self._sending:
            tasks, updates = [*self._unacknowledged_tasks.values()], [*self._unacknowledged_updates.values()]
            count = sum(size <= _MAX_BYTES for size in accumulate(len(json.dumps(update)) for update in updates))
            subscribe = {"unacknowledged_tasks": tasks, "unacknowledged_updates": updates[:count]}
            response = self._post("SUBSCRIBE", subscribe)
            if response.stream is None:
                error = response.error("SUBSCRIBE")
                raise error if response.status in (400, 401, 403) else UnavailableError(error.message)
            self._stream = response.stream
            for update in updates[count:]:
                self._send("UPDATE", update)
            return response.stream

    def _follow(self, stream: Stream) -> None:
        stream.reader.timeout = math.inf
        with closing(stream), suppress(OSError, HTTPException, ValueError):
            for event in () if self._closed.is_set() else stream:
                with self._state:
                    self._receive(event)
        self._stream = None

    def _receive(self, event: Mapping[str, Any]) -> None:
        match event:
            case {"type": "SUBSCRIBED", "subscribed": body}:
                keys = ("executor_info", "framework_info", "agent_info", "container_id")
                self._subscription = ExecutorSubscription(*(body.get(key, {}) for key in keys))
            case {"launch_group": {"task_group": {"tasks": tasks}}}:
                for info in tasks:
                    self._receive({"launch": {"task": info}})
            case {"launch": {"task": info}}:
                task = Task(info, self)
                self._live[task.id] = task
                self._unacknowledged_tasks[task.id] = {key: info[key] for key in info if key != "data"}
                self._queue.put(Launch(task))
            case {"kill": {"task_id": {"value": task_id}} as kill} if task_id in self._live:
                if (seconds := _grace_seconds_of(kill)) is not None:
                    self._live[task_id].kill_grace_seconds = seconds
                self._queue.put(Kill(self._live[task_id]))
            case {"acknowledged": receipt} if self._unacknowledged_updates.pop(receipt["uuid"], None):
                self._unacknowledged_tasks.pop(receipt["task_id"]["value"], None)
            case {"message": {"data": data}}:
                self._queue.put(SchedulerMessage(base64.b64decode(data)))
            case {"type": "SHUTDOWN"} if not self._is_ending:
                self._is_ending = True
                for task in self._live.values():
                    if task.kill_grace_seconds is None or task.kill_grace_seconds > self._grace_seconds:
                        task.kill_grace_seconds = self._grace_seconds
                for last in [*map(Kill, self._live.values()), None]:
                    self._queue.put(last)
            case {"error": {"message": message}}:
                raise ConflictError(f"The agent closed the subscription: {message}")
        self._state.notify_all()


def _grace_seconds_of(message: Mapping[str, Any]) -> float | None:
    period = message.get("kill_policy", {}).get("grace_period")
    return None if period is None else int(period["nanoseconds"]) / 1e9


def _read_seconds(env: Mapping[str, str], name: str, default: str) -> float:
    if match := re.fullmatch(rf"(\d+(?:\.\d+)?)({'|'.join(_UNITS)})", env.get(name, default)):
        return float(match[1]) * _UNITS[match[2]]
    raise InvalidError(f"Cannot start the executor: {name} is {env[name]!r}. Use a duration such as 15mins.")
