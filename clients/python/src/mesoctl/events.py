"""The events that a scheduler yields."""

import threading
from collections.abc import Callable
from dataclasses import dataclass
from typing import TypeAlias, cast

from . import mesos
from .errors import ConflictError
from .offers import RemainingResources

_TERMINAL_STATES = {
    f"TASK_{name}"
    for name in ("FINISHED", "FAILED", "KILLED", "ERROR", "LOST", "DROPPED", "GONE", "GONE_BY_OPERATOR", "UNKNOWN")
}


@dataclass(frozen=True)
class Subscribed:
    """The framework has subscribed. A later process takes it over with `framework_id`."""

    framework_id: str


@dataclass(frozen=True)
class Disconnected:
    """The subscription is lost, and all offers with it. The scheduler resubscribes by itself."""

    reason: str


class Offer(RemainingResources):
    """Resources of one agent. Requesting the next event answers it, unless it is held and has no launches.

    Only one thread at a time may `take` from an offer.
    """

    def __init__(self, info: mesos.Offer, send: Callable[[mesos.Call], object], launching: list["Offer"]) -> None:
        super().__init__(info.get("resources", []))
        self.info = info
        self.id = info["id"]["value"]
        self.agent_id = info["agent_id"]["value"]
        self.hostname = info["hostname"]
        self._send, self._launching = send, launching
        self._lock = threading.RLock()
        self._tasks: list[mesos.TaskInfo] = []
        self._is_held = self._is_answered = False

    def __repr__(self) -> str:
        return f"<mesoctl.Offer {self.id} of {self.hostname}>"

    def launch(self, *tasks: mesos.TaskOptions | mesos.TaskInfo) -> None:
        """Add tasks to the answer, and fill in their agent id."""
        agent = {"agent_id": self.info["agent_id"]}
        with self._lock:
            self._require_open()
            if not self._tasks:
                self._launching.append(self)
            self._tasks += [cast(mesos.TaskInfo, {**task, **agent}) for task in tasks]

    def hold(self) -> None:
        """Keep the offer until `launch`, `accept` or `decline`. No other framework can use it meanwhile."""
        self._is_held = True

    def accept(self, *operations: mesos.OfferOperation, refuse_seconds: float | None = None) -> None:
        """Send `operations` and then the launches now. By default, the rest is offered again without delay."""
        with self._lock:
            self._require_open()
            self._is_answered = True
        if self._tasks:
            operations += ({"type": "LAUNCH", "launch": {"task_infos": self._tasks}},)
        if refuse_seconds is None:
            refuse_seconds = 0 if operations else 5
        answer: mesos.CallDecline = {"offer_ids": [self.info["id"]], "filters": {"refuse_seconds": refuse_seconds}}
        if operations:
            self._send({"type": "ACCEPT", "accept": {**answer, "operations": list(operations)}})
        else:
            self._send({"type": "DECLINE", "decline": answer})

    def decline(self, seconds: float = 5) -> None:
        """Refuse the unused resources for this long, or until `revive`. Launches are still sent."""
        self.accept(refuse_seconds=seconds)

    def _require_open(self) -> None:
        if self._is_answered:
            raise ConflictError(
                f"Cannot use offer {self.id}: it has been answered. Call hold() to keep an offer beyond the next event."
            )

    def _launches(self, task_id: str) -> bool:
        return any(task.get("task_id") == {"value": task_id} for task in self._tasks)

    def _answer_if_due(self) -> None:
        with self._lock:
            if not self._is_answered and (self._tasks or not self._is_held):
                self.accept()


@dataclass(frozen=True)
class Update:
    """A task's status, which may arrive twice. Requesting the next event acknowledges it."""

    task_id: str
    state: mesos.TaskState
    status: mesos.TaskStatus

    @property
    def is_terminal(self) -> bool:
        """Whether the task has terminated or is unknown to the cluster. An unreachable task may still return."""
        return self.state in _TERMINAL_STATES


@dataclass(frozen=True)
class Rescind:
    """An offer or an inverse offer is no longer valid."""

    offer_id: str
    is_inverse: bool = False


@dataclass(frozen=True)
class InverseOffer:
    """A request to vacate an agent for maintenance. Answer it with `Scheduler.call`."""

    info: mesos.InverseOffer


@dataclass(frozen=True)
class OperationUpdate:
    """The status of an operation that has an id. Requesting the next event acknowledges it."""

    status: mesos.OperationStatus


@dataclass(frozen=True)
class Message:
    """Data from an executor."""

    agent_id: str
    executor_id: str
    data: bytes


@dataclass(frozen=True)
class Failure:
    """An agent is lost or, with `executor_id`, an executor has exited with a wait `status`."""

    agent_id: str | None
    executor_id: str | None
    status: int | None


SchedulerEvent: TypeAlias = (
    Subscribed | Disconnected | Offer | Update | Rescind | InverseOffer | OperationUpdate | Message | Failure
)
