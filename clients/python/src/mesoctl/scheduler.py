"""The scheduler driver.

A library thread keeps the framework subscribed and queues its events, so a slow handler never
looks like a dead leader. One lock covers the task table and the calls, so that neither a KILL nor
a RECONCILE can overtake the launch of its task.
"""

import base64
import getpass
import logging
import math
import queue
import threading
import time
from collections.abc import Iterator, Mapping
from contextlib import closing, suppress
from functools import cached_property
from typing import Any, Self, cast

from . import events, mesos
from .connection import Connection
from .errors import ConflictError, DeniedError, InvalidError, OutcomeUnknownError, UnavailableError
from .events import SchedulerEvent
from .offers import scalars
from .pending_kills import PendingKills
from .running_executors import RunningExecutors
from .store import StoreLease
from .subscription import Subscription

_RESUBSCRIBE_SECONDS = 0.2
_LEASE_CHECK_SECONDS = 0.25
_MIN_RECONCILE_SECONDS = 1.0
_MAX_RECONCILE_SECONDS = 30.0
_ID_KEYS = ("framework_id", "offer_id", "inverse_offer_id", "agent_id", "executor_id")
_log = logging.getLogger("mesoctl")


class Scheduler(Iterator[SchedulerEvent]):
    """The events and calls of a framework. Create it with `Client.scheduler`.

    One thread reads the events, and any thread may send calls. Requesting an event answers the
    previous offer or acknowledges the previous update. So does leaving the `with` block, unless
    by an exception. Iteration raises ConflictError if the framework is removed or taken over,
    or if its lease is lost.
    """

    def __init__(
        self,
        connection: Connection,
        framework: Mapping[str, Any],
        tasks: Mapping[str, str | None],
        lease: StoreLease | None = None,
    ) -> None:
        connection.require_writable("SUBSCRIBE")
        self._connection = connection
        self._framework = _with_defaults(framework, connection)
        self._lease = lease
        self._executors = RunningExecutors(connection)
        self._constraints: mesos.OfferConstraints = {}
        self._suppressed: frozenset[str] = frozenset()
        self._tasks = dict(tasks)
        self._kills = PendingKills()
        self._unconfirmed: set[str] = set()
        self._reconcile_at = math.inf
        self._reconcile_seconds = _MIN_RECONCILE_SECONDS
        self._lock = threading.Condition()
        self._closed = threading.Event()
        self._failure: Exception | None = None
        self._subscription: Subscription | None = None
        self._current: SchedulerEvent | None = None
        self._launching: list[events.Offer] = []
        # None wakes the reader of the queue.
        self._queue = queue.SimpleQueue[tuple[Subscription, SchedulerEvent] | None]()
        threading.Thread(target=self._run, name="mesoctl-scheduler", daemon=True).start()

    @property
    def framework_id(self) -> str | None:
        """The framework's id, or None before its first subscription."""
        return self._framework["id"]["value"] if "id" in self._framework else None

    @property
    def tasks(self) -> dict[str, str | None]:
        """The agent id of each task that has not terminated, as `Client.scheduler` takes them."""
        with self._lock:
            return dict(self._tasks)

    @property
    def closed(self) -> bool:
        """Whether `close` or `teardown` has ended the events."""
        return self._closed.is_set()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, error_type: type[BaseException] | None, *_: object) -> None:
        with closing(self), self._lock:
            if error_type:
                self._current = None
                self._launching.clear()
            self._finish_event()

    def __next__(self) -> SchedulerEvent:
        if (event := self.poll(None)) is None:
            raise StopIteration
        return event

    def poll(self, timeout: float | None = 0) -> SchedulerEvent | None:
        """Return the next event, or None after `timeout` seconds or once it is closed."""
        deadline = math.inf if timeout is None else time.monotonic() + timeout
        self._finish_event()
        while not self.closed:
            if self._failure:
                raise self._failure
            if self._lease and not self._lease.is_held:
                raise ConflictError(f"Cannot continue scheduling: the lease {self._lease.id} is lost. Take it again.")
            self._reconcile_if_due()
            seconds = min(deadline, self._reconcile_at) - time.monotonic()
            seconds = min(seconds, _LEASE_CHECK_SECONDS) if self._lease else seconds
            try:
                item = self._queue.get(timeout=None if seconds == math.inf else max(seconds, 0))
            except queue.Empty:
                if time.monotonic() >= deadline:
                    break
                continue
            if item and self._begin_event(*item):
                return item[1]
        return None

    def kill(self, task_id: str, *, grace_seconds: float | None = None) -> None:
        """Kill a task. Its terminal state arrives as an update.

        The scheduler repeats the kill after a failover, and when an unreachable or lost task runs again.
        `grace_seconds` replaces the grace period of the task's `kill_policy`.
        """
        policy: mesos.KillPolicy | None = None
        if grace_seconds is not None:
            policy = {"grace_period": {"nanoseconds": round(grace_seconds * 1e9)}}
        with self._lock:
            self._send_launch_of(task_id)
            if task_id not in self._tasks:
                # A new leader may drop the KILL without a response, and nothing else would reconcile this task.
                self._tasks[task_id] = None
                self._reconcile_later(task_id)
                self._queue.put(None)
            self._kills.add(task_id, policy)
            self._send_kill(task_id)

    def suppress(self, *roles: str) -> None:
        """Stop the offers for these roles, by default for all. This outlasts failovers."""
        with self._lock:
            self._suppressed |= self._select_roles(roles)
            self._send({"type": "SUPPRESS", "suppress": {"roles": list(roles)}})

    def revive(self, *roles: str) -> None:
        """Resume the offers for these roles, by default for all, including declined resources."""
        with self._lock:
            self._suppressed -= self._select_roles(roles)
            self._send({"type": "REVIVE", "revive": {"roles": list(roles)}})

    def reconcile(self, *task_ids: str) -> None:
        """Request an update for these tasks, by default for all that the master knows."""
        with self._lock:
            for task_id in task_ids:
                self._send_launch_of(task_id)
                self._tasks.setdefault(task_id, None)
            self.call({"type": "RECONCILE", "reconcile": {"tasks": [*map(self._identify, task_ids)]}})

    def claim(self, amounts: Mapping[str, float], **fields: object) -> dict[str, Any]:
        """Make the master collect resources, and return the claim's status. Repeat it every 5 seconds.

        `fields` are further fields of the call, such as `count`, `together` and `role`.
        """
        return dict(self._call_for_role("CLAIM", {"resources": scalars(amounts), **fields})["claim"])

    def release_claim(self, **fields: object) -> None:
        """Remove a claim. `role` and `id` select one of several."""
        self._call_for_role("RELEASE_CLAIM", fields)

    def message(self, agent_id: str, executor_id: str, data: bytes) -> None:
        """Send data to an executor. Delivery is not guaranteed."""
        message: mesos.CallMessage = {
            "agent_id": {"value": agent_id},
            "executor_id": {"value": executor_id},
            "data": base64.b64encode(data).decode(),
        }
        self.call({"type": "MESSAGE", "message": message})

    def call(self, call: mesos.Call) -> None:
        """Send any call but SUBSCRIBE, waiting for a subscription up to the client's timeout.

        Raises OutcomeUnknownError if the response is lost, unless repeating the call is safe.
        """
        kind = call["type"]
        deadline = time.monotonic() + self._connection.settings.timeout
        lost: OutcomeUnknownError | None = None
        with self._lock:
            for task in [call["kill"]] if "kill" in call else call.get("reconcile", {}).get("tasks", []):
                self._send_launch_of(task["task_id"]["value"])
            while not (self.closed or self._failure):
                try:
                    return self._send_once(call)
                except (UnavailableError, OutcomeUnknownError) as error:
                    if isinstance(error, OutcomeUnknownError):
                        lost = error
                    is_repeatable = not lost or kind not in ("ACCEPT", "MESSAGE")
                    if not is_repeatable or not self._lock.wait(deadline - time.monotonic()):
                        raise lost or error from error.__cause__
        # A master refuses the resubscription of a framework that it has removed.
        if not (lost and kind == "TEARDOWN" and isinstance(self._failure, ConflictError)):
            raise lost or self._failure or ConflictError(f"Cannot send {kind} after close().")

    def teardown(self) -> None:
        """Remove the framework, which kills its tasks, and end the events."""
        with self._lock:
            if isinstance(self._current, events.Offer):
                self._current = None
            self._launching.clear()
            self._finish_event()
            self.call({"type": "TEARDOWN"})
            self.close()

    def close(self) -> None:
        """Send the pending launches and end the events. Tasks run on for `failover_timeout`.

        The current update stays unacknowledged, because its handler may not have finished.
        """
        with self._lock:
            try:
                if not isinstance(self._current, events.Offer):
                    self._current = None
                self._finish_event()
            finally:
                self._closed.set()
                if self._subscription:
                    self._subscription.end("the scheduler is closed")
                self._queue.put(None)
                self._lock.notify_all()

    def _call_for_role(self, kind: str, fields: Mapping[str, object]) -> dict[str, Any]:
        if self.framework_id is None:
            raise ConflictError(f"Cannot send {kind}: the framework has no id yet. Wait for Subscribed.")
        body = {"framework_id": self._framework["id"], "role": self._framework["roles"][0], **fields}
        call = {"type": kind, kind.lower(): body}
        return dict(self._connection.send_to_leader("/api/mesoctl/v1", call, repeatable=True).json())

    @cached_property
    def _owner(self) -> dict[str, str]:
        """The `principal` field that the framework's reservations and volumes need, if any."""
        name = self._framework.get("principal") or self._connection.call({"type": "WHOAMI"})["whoami"].get("principal")
        return {"principal": name} if name else {}

    def _select_roles(self, roles: tuple[str, ...]) -> set[str]:
        own = set(self._framework.get("roles", []))
        if unknown := set(roles) - own:
            raise InvalidError(f"The framework has no role {min(unknown)!r}. Use {sorted(own)}.")
        return set(roles) or own

    def _identify(self, task_id: str) -> mesos.CallReconcileTask:
        task: mesos.CallReconcileTask = {"task_id": {"value": task_id}}
        if agent_id := self._tasks.get(task_id):
            task["agent_id"] = {"value": agent_id}
        return task

    def _send_launch_of(self, task_id: str) -> None:
        """Send a queued launch now. The master would report the task as lost if a call overtook it."""
        for offer in self._launching:
            if offer._launches(task_id):
                offer._answer_if_due()

    def _send_kill(self, task_id: str) -> None:
        kill = cast(mesos.CallKill, self._identify(task_id))
        if policy := self._kills.policy_of(task_id):
            kill["kill_policy"] = policy
        self._send({"type": "KILL", "kill": kill})

    def _send(self, call: mesos.Call) -> None:
        """Send a call whose loss the next subscription repairs."""
        with self._lock, suppress(UnavailableError, OutcomeUnknownError):
            if self.closed:
                raise ConflictError(f"Cannot send {call['type']} after close().")
            self._send_once(call)

    def _send_once(self, call: mesos.Call) -> None:
        launched = {task: agent for task, agent in _launches(call) if task not in self._tasks}
        self._tasks |= launched
        for task_id, _ in _launches(call):
            self._kills.forget(task_id)  # The kill was meant for an earlier task with this id.
        if self._subscription is None or self._subscription.ended.is_set():
            raise UnavailableError(f"Cannot send {call['type']}: no leading master is reachable.")
        try:
            self._subscription.send({**call, "framework_id": self._framework["id"]})
        except InvalidError, DeniedError, ConflictError:
            for task_id in launched:
                del self._tasks[task_id]
            if offer_ids := call.get("accept", {}).get("offer_ids"):
                self._send({"type": "DECLINE", "decline": {"offer_ids": offer_ids}})
            raise
        if update := call.get("update_framework"):
            self._framework = {**update["framework_info"], "id": self._framework["id"]}
            self._suppressed = frozenset(update.get("suppressed_roles", []))
            self._constraints = update.get("offer_constraints", {})

    def _begin_event(self, subscription: Subscription, event: SchedulerEvent) -> bool:
        """Record an event, and return whether it is still worth delivering."""
        with self._lock:
            if self.closed:
                return False
            match event:
                case events.Offer() | events.InverseOffer() if subscription.ended.is_set():
                    return False
                case events.Subscribed():
                    self._unconfirmed = {*self._tasks, *self._kills.lost}
                    self._reconcile_at, self._reconcile_seconds = 0, _MIN_RECONCILE_SECONDS
                case events.Failure(str(agent_id), executor_id):
                    self._executors.forget(agent_id, executor_id)
                case events.Update(task_id, _, status) if _precedes_result(status):
                    # Only a later reconciliation would report the loss of the agent.
                    if task_id in self._tasks:
                        self._reconcile_later(task_id)
                    return False
                case events.Update() if not self._record_update(event):
                    return False
            self._current = event
            return True

    def _record_update(self, update: events.Update) -> bool:
        """Return False if the update only confirms the loss of a task that was reconciled for its pending kill."""
        task_id, status = update.task_id, update.status
        was_unconfirmed, was_tracked = task_id in self._unconfirmed, task_id in self._tasks
        self._unconfirmed.discard(task_id)
        if update.is_terminal:
            self._tasks.pop(task_id, None)
        elif "agent_id" in status:
            self._tasks[task_id] = status["agent_id"]["value"]
        if self._kills.on_update(update, was_unconfirmed=was_unconfirmed):
            self._send_kill(task_id)
        return was_tracked or not was_unconfirmed or not update.is_terminal or "uuid" in status

    def _reconcile_later(self, task_id: str) -> None:
        self._unconfirmed.add(task_id)
        self._reconcile_at = min(self._reconcile_at, time.monotonic() + self._reconcile_seconds)

    def _finish_event(self) -> None:
        with self._lock:
            event, self._current = self._current, None
            if self.closed:
                return
            if isinstance(event, events.Offer):
                event._answer_if_due()
            try:
                while self._launching:
                    self._launching.pop(0)._answer_if_due()
            finally:
                if acknowledgement := _acknowledgement(event):
                    self._send(acknowledgement)

    def _reconcile_if_due(self) -> None:
        with self._lock:
            if self.closed or not self._unconfirmed:
                self._reconcile_at = math.inf
            elif time.monotonic() >= self._reconcile_at:
                tasks = [self._identify(task_id) for task_id in sorted(self._unconfirmed)]
                self._send({"type": "RECONCILE", "reconcile": {"tasks": tasks}})
                self._reconcile_at = time.monotonic() + self._reconcile_seconds
                self._reconcile_seconds = min(2 * self._reconcile_seconds, _MAX_RECONCILE_SECONDS)

    def _run(self) -> None:
        """Keep the framework subscribed. This and the following methods run on the thread."""
        try:
            while not self.closed:
                try:
                    self._follow_subscription()
                except UnavailableError as error:
                    if self._subscription is None:
                        raise
                    _log.warning("Cannot resubscribe %s; retrying: %s", self.framework_id, error)
                self._closed.wait(_RESUBSCRIBE_SECONDS)
        except Exception as error:
            with self._lock:
                self._failure = None if self.closed else error
                self._queue.put(None)
                self._lock.notify_all()

    def _check_open(self) -> None:
        if self.closed:
            raise ConnectionError("the scheduler is closed")

    def _follow_subscription(self) -> None:
        with self._lock:
            suppressed = self._suppressed
            subscribe: mesos.CallSubscribe = {
                "framework_info": self._framework,
                "suppressed_roles": sorted(suppressed),
                "offer_constraints": self._constraints,
            }
        headers = {"Mesoctl-Lease": self._lease.id} if self._lease else {}
        with closing(Subscription(self._connection, subscribe, self._check_open, headers)) as subscription:
            for record in subscription:
                if "subscribed" in record:
                    self._activate(subscription, record["subscribed"], suppressed)
                for event in self._decode(record):
                    self._queue.put((subscription, event))
        if subscription is self._subscription:
            self._queue.put((subscription, events.Disconnected(subscription.reason)))

    def _activate(
        self, subscription: Subscription, subscribed: mesos.EventSubscribed, suppressed: frozenset[str]
    ) -> None:
        with self._lock:
            self._check_open()
            self._framework["id"] = subscribed["framework_id"]
            self._subscription = subscription
            # The program may have changed these while SUBSCRIBE was in flight.
            if roles := self._suppressed - suppressed:
                self.suppress(*roles)
            if roles := suppressed - self._suppressed:
                self.revive(*roles)
            self._lock.notify_all()

    def _decode(self, record: Mapping[str, Any]) -> Iterator[SchedulerEvent]:
        kind = record.get("type", "UNKNOWN")
        body = record.get(kind.lower(), {})
        ids = {key: value["value"] for key, value in body.items() if key in _ID_KEYS}
        match kind:
            case "SUBSCRIBED":
                yield events.Subscribed(ids["framework_id"])
            case "OFFERS":
                for offer in body.get("offers", []):
                    yield events.Offer(offer, self._send, self._launching, self._executors, lambda: self._owner)
            case "INVERSE_OFFERS":
                yield from map(events.InverseOffer, body.get("inverse_offers", []))
            case "RESCIND":
                yield events.Rescind(ids["offer_id"])
            case "RESCIND_INVERSE_OFFER":
                yield events.Rescind(ids["inverse_offer_id"], is_inverse=True)
            case "UPDATE":
                status = body["status"]
                yield events.Update(status["task_id"]["value"], status["state"], status)
            case "UPDATE_OPERATION_STATUS":
                yield events.OperationUpdate(body["status"])
            case "MESSAGE":
                yield events.Message(ids["agent_id"], ids["executor_id"], base64.b64decode(body["data"]))
            case "FAILURE":
                yield events.Failure(ids.get("agent_id"), ids.get("executor_id"), body.get("status"))
            case "ERROR":
                raise ConflictError(f"The master closed the subscription: {body['message']}")


def _with_defaults(framework: Mapping[str, Any], connection: Connection) -> mesos.FrameworkInfo:
    info = {"checkpoint": True, "failover_timeout": 3600, **framework}
    if "role" in info:
        info.setdefault("roles", [info.pop("role")])
    if "roles" not in info or "user" not in info:
        account = connection.call({"type": "WHOAMI"})["whoami"]
        info.setdefault("roles", [_choose_allowed("*", account.get("roles", []))])
        if "user" not in info:
            info["user"] = _choose_allowed(_current_user(), account.get("run_as", []))
    if {"type": "MULTI_ROLE"} not in (capabilities := info.get("capabilities", [])):
        info["capabilities"] = [*capabilities, {"type": "MULTI_ROLE"}]
    return cast(mesos.FrameworkInfo, info)


def _choose_allowed(preferred: str, allowed: list[str]) -> str:
    """Return `preferred` if the account allows it, and otherwise its first name that is not a pattern."""
    return preferred if preferred in allowed else next((name for name in allowed if "%" not in name), preferred)


def _current_user() -> str:
    with suppress(KeyError, OSError):  # A container's uid may have no name.
        return getpass.getuser()
    return "nobody"


def _launches(call: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    """Yield the task id and agent id of each launch. The master rejects a task that lacks one."""
    for operation in call.get("accept", {}).get("operations", []):
        group = operation.get("launch_group", {}).get("task_group", {})
        for task in operation.get("launch", {}).get("task_infos") or group.get("tasks", []):
            match task:
                case {"task_id": {"value": task_id}, "agent_id": {"value": agent_id}}:
                    yield task_id, agent_id


def _precedes_result(status: mesos.TaskStatus) -> bool:
    """The master reconciles a task as ended only while its real update, which has the data, is unacknowledged."""
    is_reconciled = status.get("reason") == "REASON_RECONCILIATION" and "uuid" not in status
    return is_reconciled and status["state"] in ("TASK_FINISHED", "TASK_FAILED", "TASK_KILLED")


def _acknowledgement(event: SchedulerEvent | None) -> mesos.Call | None:
    if not isinstance(event, events.Update | events.OperationUpdate) or "uuid" not in event.status:
        return None
    keys = ("agent_id", "task_id", "operation_id", "resource_provider_id", "uuid")
    receipt: Any = {key: value for key, value in event.status.items() if key in keys}
    if isinstance(event, events.Update):
        return {"type": "ACKNOWLEDGE", "acknowledge": receipt}
    receipt["uuid"] = receipt["uuid"]["value"]
    return {"type": "ACKNOWLEDGE_OPERATION_STATUS", "acknowledge_operation_status": receipt}
